"""Installs what the tests need. What Debian does not install goes to target/engines."""

import os
import shutil
import subprocess
from pathlib import Path

from lab import ROOT, check, run

FOLDER = ROOT / "target/engines"
# Debian starts a server as soon as it is installed, unless policy-rc.d forbids that.
INSTALL_WITHOUT_STARTING = """
set -e
. .ci/common
policy=/usr/sbin/policy-rc.d
if [ ! -e $policy ]; then
  trap 'as_root rm -f $policy' EXIT
  printf '#!/bin/sh\\nexit 101\\n' | as_root install -m 755 /dev/stdin $policy
fi
install_packages "$@"
"""

os.environ["PATH"] += f":/usr/sbin:/sbin:{FOLDER}/conda/bin"


def debian(*wanted: str) -> None:
    """Installs the packages that are missing. PROGRAM:PACKAGE also accepts a program from another source."""
    command = ["bash", "-c", INSTALL_WITHOUT_STARTING, "install", *wanted]
    subprocess.run(command, cwd=ROOT, check=True)


def unpacked(package: str) -> Path:
    """The files of one Debian package, without the packages that it depends on."""
    folder = FOLDER / package
    if not folder.exists():
        partial = FOLDER / f"{package}.partial"
        shutil.rmtree(partial, ignore_errors=True)
        partial.mkdir(parents=True)
        run("bash", "-c", ". .ci/common; as_root apt-get update -q", cwd=ROOT)
        run("apt-get", "download", package, cwd=partial)
        run("dpkg-deb", "--extract", *partial.glob("*.deb"), partial)
        partial.rename(folder)
    return folder


def conda(**package_of_program: str) -> None:
    missing = [p for name, p in package_of_program.items() if not shutil.which(name)]
    if missing:
        check(
            shutil.which("micromamba"),
            f"micromamba is missing, which installs {missing} from conda-forge; install it",
        )
        prefix = FOLDER / "conda"
        verb = "install" if prefix.exists() else "create"
        run("micromamba", verb, "-y", "-p", prefix, "-c", "conda-forge", *missing)


def node_example(name: str) -> Path:
    """A copy of an example, with its packages from npm."""
    folder = FOLDER / name
    shutil.copytree(ROOT / "examples" / name, folder, dirs_exist_ok=True, symlinks=True)
    run("npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", cwd=folder)
    return folder


def image(binary: Path) -> Path:
    FOLDER.mkdir(parents=True, exist_ok=True)
    run("bash", ROOT / ".ci/image", binary, FOLDER / "image.tar")
    return FOLDER / "image.tar"
