"""Tests squall on real engines: python3 .ci/engines TEST BINARY

A test runs as root in namespaces of its own, so its servers reach no network and end with it. It first installs what it
needs from Debian and conda-forge. The folder of a test that failed is kept.
"""

import argparse
import os
import shutil
import signal
import sys
import tempfile
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import bucket
import containers
import kubernetes
import packages
import slurm
from lab import Failure, Lab, run

TESTS: dict[str, tuple[Callable[[], None], Callable[[Lab], None]]] = {
    "containers": (containers.install, containers.test),
    "bucket": (bucket.install, bucket.test),
    "slurm": (slurm.install, slurm.test),
    "kubernetes": (kubernetes.install, kubernetes.test),
}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python3 .ci/engines",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("test", nargs="?", choices=TESTS)
    add("binary", nargs="?", type=Path)
    add("--list", action="store_true", help="only print the names of the tests")
    add("--image", type=Path, help="for kubernetes, an archive that .ci/image built")
    add("--keep", action="store_true", help="keep the folder of a test that passed")
    add("--isolated", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if not arguments.list:
        if not arguments.binary:
            parser.error("name a test and a binary, such as: slurm target/dist/squall")
        if not (arguments.binary.is_file() and os.access(arguments.binary, os.X_OK)):
            parser.error(f"`{arguments.binary}` is no program; .ci/release builds one")
    return arguments


def start_again_isolated(image: Path | None) -> None:
    sudo = ["sudo", "env", f"PATH={os.environ['PATH']}"] if os.geteuid() else []
    unshare = ["unshare", "--net", "--uts", "--pid", "--mount-proc", "--kill-child"]
    # Process 1 must collect the orphans of the servers, which a shell does and Python does not.
    init = ["bash", "-c", '"$@"; exit', "init"]
    command = [*sudo, *unshare, *init, sys.executable, "-B", *sys.argv, "--isolated"]
    os.execvp(command[0], command + ([f"--image={image}"] if image else []))


def run_isolated(arguments: argparse.Namespace) -> None:
    run("ip", "link", "set", "lo", "up")
    # containerd and runc have paths below /run that no option changes.
    run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    # Not in /tmp, because nodes have their own.
    folder = Path(tempfile.mkdtemp(prefix="squall-engines-", dir="/var/tmp"))
    folder.chmod(0o755)
    print(f"files and logs are in {folder}", flush=True)
    with ExitStack() as cleanup:
        lab = Lab(folder, arguments.binary, arguments.image, cleanup)
        TESTS[arguments.test][1](lab)
    if not arguments.keep:
        shutil.rmtree(folder)
    print(f"{arguments.test}: passed")


def main() -> None:
    arguments = parse_arguments()
    if arguments.list:
        print(*TESTS, sep="\n")
    elif arguments.isolated:
        run_isolated(arguments)
    else:
        packages.debian("ip:iproute2")
        TESTS[arguments.test][0]()
        needs_image = arguments.test == "kubernetes" and not arguments.image
        start_again_isolated(packages.image(arguments.binary) if needs_image else None)


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"error: {failure}")
