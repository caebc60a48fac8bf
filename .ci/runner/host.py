"""What the steps of one job share: folders, variables, caches and artifacts."""

import os
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import TextIO

from .storage import Artifacts, Caches

ARCHITECTURES = {"x86_64": "X64", "aarch64": "ARM64"}


class Host:
    """`home` belongs to one job. `service` has what GitHub keeps: the repository, caches and artifacts."""

    def __init__(
        self, home: Path, service: Path, github: dict[str, str], log: TextIO
    ) -> None:
        self.workspace, self.temp = home / "work/squall/squall", home / "work/_temp"
        for folder in self.workspace, self.temp:
            folder.mkdir(parents=True, exist_ok=True)
        self.repository = service / "repository"
        self.caches = Caches(service / "caches")
        self.artifacts = Artifacts(service / "artifacts" / github["run_id"])
        self.log = log
        self.github = github | {"run_attempt": "1", "workspace": str(self.workspace)}
        self.runner = {
            "os": "Linux",
            "arch": ARCHITECTURES[os.uname().machine],
            "temp": str(self.temp),
        }
        self.env = {
            "CI": "true",
            "GITHUB_ACTIONS": "true",
            "HOME": str(home),
            "PATH": os.environ["PATH"],
            **{f"GITHUB_{k.upper()}": v for k, v in self.github.items()},
            **{f"RUNNER_{k.upper()}": v for k, v in self.runner.items()},
        }
        # Scripts get the token only through an expression.
        self.github["token"] = "no-token"
        self.is_later_night = False
        # The folders of composite actions that were downloaded, by OWNER/NAME.
        self.downloaded: dict[str, Path] = {}
        self.after_success: list[Callable[[], None]] = []

    def say(self, text: str) -> None:
        print(text, file=self.log, flush=True)

    def execute(self, command: list[str], folder: Path, env: dict[str, str]) -> int:
        return subprocess.call(
            command,
            cwd=folder,
            env=self.env | env,
            stdin=subprocess.DEVNULL,
            stdout=self.log,
            stderr=self.log,
        )
