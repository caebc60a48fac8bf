"""What all tests share: a folder, commands, servers and checks."""

import json
import os
import shlex
import shutil
import subprocess
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import Any, TypeVar

ROOT = Path(__file__).resolve().parents[2]
# The user who runs squall.
USER = 1000
AS_USER = ("setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups")
START = time.monotonic()

Json = Any
Word = str | Path
Done = subprocess.CompletedProcess[str]
Server = subprocess.Popen[bytes]
T = TypeVar("T")


class Failure(Exception):
    """A check did not hold, or a command that a test needs failed."""


def check(holds: object, complaint: str) -> None:
    if not holds:
        raise Failure(complaint)


def say(text: str) -> None:
    print(f"{time.monotonic() - START:5.0f} s  {text}", flush=True)


def run(
    *command: Word,
    codes: tuple[int, ...] | None = (0,),
    cwd: Path | None = None,
    env: Mapping[str, str] | None = None,
    stdin: str = "",
) -> Done:
    """Runs a command, which must end with one of these exit codes unless they are None."""
    done = subprocess.run(
        command,
        input=stdin,
        cwd=cwd,
        env=env,
        capture_output=True,
        text=True,
        errors="replace",
        timeout=1200,
        check=False,
    )
    check(
        codes is None or done.returncode in codes,
        f"`{shlex.join(map(str, command))}` ended with {done.returncode} instead of one"
        f" of {codes}:\n{done.stdout[-1500:]}\n{done.stderr[-3000:]}",
    )
    return done


def succeeds(*command: Word, env: Mapping[str, str] | None = None) -> bool:
    return run(*command, codes=None, env=env).returncode == 0


def first_line(*command: Word) -> str:
    return run(*command).stdout.splitlines()[0]


def wait_for(what: str, probe: Callable[[], T | None], seconds: float = 120) -> T:
    deadline = time.monotonic() + seconds
    while not (result := probe()):
        check(
            time.monotonic() < deadline, f"waited {seconds} s for {what}; see the logs"
        )
        time.sleep(0.5)
    return result


def write_json(path: Path, value: Json) -> Path:
    path.write_text(json.dumps(value, indent=1))
    return path


def stop(server: Server) -> None:
    server.terminate()
    try:
        server.wait(10)
    except subprocess.TimeoutExpired:
        server.kill()
        server.wait()


class Lab:
    """The folder of one test, and the processes that end with it."""

    def __init__(
        self, folder: Path, binary: Path, image: Path | None, cleanup: ExitStack
    ) -> None:
        self.folder, self.image, self.cleanup = folder, image, cleanup
        self.logs = self.directory("logs")
        self.squall = self.program(binary, "squall")
        # Nothing is inherited, so that no key, proxy or cluster of the machine's owner reaches a test.
        self.env = {
            "PATH": f"{self.squall.parent}:/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin",
            "HOME": str(self.directory("home", USER)),
        }

    def directory(self, name: str, owner: int = 0) -> Path:
        path = self.folder / name
        path.mkdir(parents=True, exist_ok=True)
        os.chown(path, owner, owner)
        return path

    def program(self, source: Word, name: str) -> Path:
        """Copies a program to where every user can run it, which may not be so in a home folder."""
        path = self.directory("bin") / name
        shutil.copyfile(shutil.which(source) or source, path)
        path.chmod(0o755)
        return path

    def log(self, name: str) -> Path:
        return self.logs / f"{name}.log"

    def start(
        self,
        name: str,
        *command: Word,
        cwd: Path | None = None,
        env: Mapping[str, str] | None = None,
    ) -> Server:
        # The server's own PATH lacks the programs of conda-forge.
        program = shutil.which(command[0]) or command[0]
        with self.log(name).open("ab") as log:
            server = subprocess.Popen(
                [program, *command[1:]],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                cwd=cwd or self.folder,
                env={**self.env, **(env or {})},
            )
        self.cleanup.callback(stop, server)
        return server


def protect_cgroups() -> None:
    """Makes the machine's cgroups read-only in this mount namespace, for engines that would rearrange them."""
    for line in Path("/proc/self/mounts").read_text().splitlines():
        _, point, kind, *_ = line.split()
        if kind in ("cgroup", "cgroup2"):
            run("mount", "--options-mode=prepend", "-o", "remount,bind,ro", point)
