"""A user's project, the job that `squall init` writes for it, and the report of its hunt."""

import json
import time
from collections.abc import Callable
from pathlib import Path

from lab import AS_USER, USER, Json, Lab, Word, check, run, wait_for, write_json

BUG = "ack-before-commit"
WORKLOAD_OF_BUG = {BUG: "register", "watch-skips": "watch"}


def create(lab: Lab, name: str, *bugs: str) -> Path:
    """A project that tests Raft KV with each of these bugs, or without any. Its runs are short, for small machines."""
    folder = lab.directory(name, USER)
    campaign = {
        "name": name,
        "targets": [{"raftkv": {"bug": bug}} for bug in bugs] or [{"raftkv": {}}],
        "workloads": [WORKLOAD_OF_BUG[bug] for bug in bugs] or ["register"],
        "faults": ["partition"],
        "nodes": 3,
        "rate": 50,
        "warm_up": "500ms",
        "time_limit": "2s",
        "timing": {"on": "500ms", "off": "300ms"},
    }
    write_json(folder / "squall.yaml", campaign)
    return folder


def job(lab: Lab, folder: Path, engine: str, edits: dict[str, str]) -> Path:
    """The file that `squall init --job` writes, with the edits that its comments ask for."""
    run(*AS_USER, "squall", "init", "--job", engine, cwd=folder, env=lab.env)
    (path,) = folder.glob("squall-job.*")
    text = path.read_text()
    for old, new in edits.items():
        check(old in text, f"{path} lacks `{old}`; edit it as its template now asks")
        text = text.replace(old, new)
    path.write_text(text)
    return path


def report(hunt: Path) -> Json:
    return json.loads((hunt / "findings.json").read_text())


def merge(
    lab: Lab, folder: Path, place: Word, *flags: str, env: dict[str, str]
) -> tuple[int, Json]:
    """The exit code and the report of a merge. Before the first worker has written, the report is empty."""
    command = ("squall", "hunt", "--merge", place, "--format", "json", *flags)
    said = run(*AS_USER, *command, codes=None, cwd=folder, env=lab.env | env)
    with lab.log("merges").open("a") as log:
        log.write(f"{said.stderr}exit code {said.returncode}\n\n")
    hunt = json.loads(said.stdout or "{}").get("store")
    return said.returncode, report(folder / hunt) if hunt else {
        "workers": [],
        "findings": [],
    }


def runs(merged: Json) -> int:
    return sum(merged[count] for count in ("passed", "failed", "unknown", "broke"))


def states(merged: Json) -> list[str]:
    return sorted(worker["state"] for worker in merged["workers"])


def wait_for_runs(merged: Callable[[], Json], workers: int) -> None:
    """Waits until each worker has reported a run, and still runs."""

    def busy() -> bool:
        time.sleep(3)
        return workers == sum(
            w["state"] == "running" and w["runs"] > 0 for w in merged()["workers"]
        )

    wait_for(f"a merge that shows {workers} workers at work", busy)


def check_explained_once(
    merged: Json, verified: tuple[str, ...] = ("identical",)
) -> None:
    check(merged["findings"], "the merge has no finding, although a bug is planted")
    for finding in merged["findings"]:
        signature = finding["signature"]
        by = [w["id"] for w in merged["workers"] if signature in w["explained"]]
        check(len(by) == 1, f"{signature} was explained by {by}, not by one worker")
        for field in ("story", "smallest"):
            check(finding.get(field), f"{signature} has no `{field}` in the merge")
        result = (finding.get("verification") or {}).get("result")
        check(result in verified, f"the merge's run of {signature} is {result}")
