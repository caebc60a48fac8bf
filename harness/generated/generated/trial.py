"""Runs both twins through the binary, and compares their colours with the known answers."""

import json
import os
import shlex
import shutil
import subprocess
import threading
from dataclasses import dataclass, field
from pathlib import Path

from .build import Programs
from .forms import file_name
from .pair import Pair
from .project import Project
from .secrets import has_secret, leaks

#: The seeds of a sound twin's hunt. A broken twin gets more if its bug needs a fault, or the hunt has found nothing.
SEEDS, MORE_SEEDS = 4, 60
#: A run that served less than this share of its operations has had no fair chance to meet a bug.
SERVED_SHARE = 0.1
#: The fewest nearby runs that can show a fix if one of them has passed with the bug.
NEARBY = 8
DEADLINE_SECONDS = 900


@dataclass
class Done:
    code: int
    output: str


@dataclass
class Outcome:
    """`sound` is right, unknown or wrong. `broken` is right, named, dormant or wrong."""

    sound: str = ""
    broken: str = ""
    codes: list[int] = field(default_factory=list)
    cpu_seconds: float = 0
    #: Whether squall has written the export that was asked of it.
    exported: bool | None = None

    @property
    def wrong(self) -> list[str]:
        return [twin for twin in ("sound", "broken") if getattr(self, twin) == "wrong"]


class Trial:
    def __init__(
        self, squall: Path, programs: Programs, pair: Pair, folder: Path
    ) -> None:
        self.squall, self.programs, self.pair, self.folder = (
            squall,
            programs,
            pair,
            folder,
        )
        self.outcome = Outcome()

    def run(self, twins: tuple[str, ...] = ("sound", "broken")) -> Outcome:
        shutil.rmtree(self.folder, ignore_errors=True)
        is_replay = self.pair.dice["trial"] == "replay"
        if is_replay:
            self.replay(twins)
        for twin in twins:
            if not is_replay:
                colour = self.sound() if twin == "sound" else self.broken()
                setattr(self.outcome, twin, colour)
            folder = "replay" if is_replay else twin
            if self.has_leaked(folder) or self.has_panicked(folder):
                setattr(self.outcome, twin, "wrong")
        return self.outcome

    def has_panicked(self, twin: str) -> bool:
        """Whether squall has reported a bug of its own. A hunt can pass although a few of its runs broke so."""
        transcript = (self.folder / twin / "transcript.txt").read_bytes()
        return b"internal error at " in transcript

    def has_leaked(self, twin: str) -> bool:
        """Whether a planted secret is in squall's output or in a folder that it has made."""
        dice, folder = self.pair.dice, self.folder / twin
        if dice["secret"] != "yes":
            return False
        runs = sorted(str(it.parent) for it in folder.rglob("history.jsonl.zst"))
        failed = [Path(it) for it in runs if has_failed(Path(it) / "results.json")]
        is_repeatable = dice["provider"] == "simulated" and dice["trial"] != "replay"
        if failed and is_repeatable and dice["handed-on"] == "yes":
            self.hand_on(twin, min(failed))
        runs = sorted(str(it.parent) for it in folder.rglob("history.jsonl.zst"))
        # The run log is compressed, so squall unpacks it.
        exports = ([str(self.squall), "export", it, "--to", "jsonl"] for it in runs)
        logs = (subprocess.run(it, capture_output=True, check=True) for it in exports)
        found = [run for run, log in zip(runs, logs) if has_secret(log.stdout)]
        found += map(str, leaks(it for it in folder.iterdir() if it.name != "bin"))
        with open(folder / "transcript.txt", "a") as transcript:
            transcript.writelines(f"the secret is in {it}\n" for it in found)
        return bool(found) or has_secret((folder / "transcript.txt").read_bytes())

    def hand_on(self, twin: str, run: Path) -> None:
        """Exports and traces a failure. Without these files the search for secrets proves less, so that is counted."""
        node = "n1" if self.pair.dice["form"] == "plain" else "db"
        self.call(twin, ["explain", str(run), "--time-limit", "2s", "--export", "bug"])
        self.call(twin, ["replay", str(run), "--trace", node])
        self.outcome.exported = (self.folder / twin / "bug/README.md").exists()

    def sound(self) -> str:
        done = self.start("sound", self.pair.sound, SEEDS)
        # `prefix` notices the loss of any write that is older than `may_lose` allows.
        is_called_blind = (
            self.pair.dice["workload"] == "prefix"
            and self.pair.dice["sync"] == "lazy"
            and "would not notice lost data" in done.output
        )
        return "wrong" if is_called_blind else colour_of_sound(done.code)

    def broken(self) -> str:
        twist, is_hunt = self.pair.twist, self.pair.dice["trial"] == "hunt"
        done = self.start("broken", self.pair.broken, SEEDS)
        if (
            done.code == 0
            and not twist.is_named(done.output)
            and is_hunt
            and twist.bug
            and not twist.is_shallow
            and self.pair.dice["way"] != "crash"
        ):
            done = self.start("broken", self.pair.broken, MORE_SEEDS, SEEDS)
        if done.code == 1 and twist.is_innocent:
            return "wrong"
        if done.code != 0:
            return "right" if done.code in (1, 2, 254, 255) else "wrong"
        if twist.is_named(done.output):
            return "named"
        return (
            "dormant"
            if twist.may_sleep and not is_hunt and self.was_spared()
            else "wrong"
        )

    def was_spared(self) -> bool:
        """Whether the system served, and still its bug never struck: the faults went elsewhere."""
        logs = [
            it
            for it in (self.folder / "broken").glob("*/**/nodes/**/*.log")
            if it.is_file()
        ]
        if not logs or any(b"sabotage strikes" in log.read_bytes() for log in logs):
            return False
        for results in (self.folder / "broken").glob("*/*/*/*/results.json"):
            counts = json.loads(results.read_text())["operations"]
            if counts["ok"] < SERVED_SHARE * counts["offered"]:
                return False
        return True

    def replay(self, twins: tuple[str, ...]) -> None:
        """Measures a failure of the broken twin. Then the sound one has the fix, and the other has lost its check."""
        assert self.pair.unchecked
        folder, outcome = self.folder / "replay", self.outcome
        first = self.start("replay", self.pair.broken, SEEDS).code
        run = os.path.relpath((folder / "store/latest").resolve(), folder)
        replay = ["replay", run, "--nearby", str(NEARBY)]
        if first != 1 or self.call("replay", replay).code != 1:
            outcome.sound, outcome.broken = (
                "unknown",
                "wrong" if first in (0, 1) else "right",
            )
            return
        twist, written = self.pair.twist, self.pair.broken
        for twin in twins:
            project = self.pair.sound if twin == "sound" else self.pair.unchecked
            for name in written.files.keys() - project.files.keys():
                (folder / name).unlink()
            self.programs.write(folder, self.pair, written := project)
            if twin == "sound" or not twist.hides_in_the_test:
                with open(folder / "bug.conf", "a") as file:
                    file.write("edited=yes\n")
            done = self.call("replay", replay)
            if twin == "sound":
                outcome.sound = colour_of_sound(done.code)
            elif done.code != 0:
                outcome.broken = "right"
            elif twist.hides_in_the_test and twist.is_named(done.output):
                outcome.broken = "named"
            else:
                outcome.broken = "wrong"

    def start(self, twin: str, project: Project, seeds: int, tried: int = 0) -> Done:
        dice = self.pair.dice
        self.programs.write(self.folder / twin, self.pair, project)
        if twin == "broken" and self.pair.twist.resumes:
            self.programs.write(self.folder / twin, self.pair, self.pair.sound)
            self.call(twin, ["run", "campaign.yaml"])
            self.programs.write(self.folder / twin, self.pair, project)
            return self.call(twin, ["run", "campaign.yaml", "--resume"])
        if project.campaign:
            return self.call(twin, ["run", "campaign.yaml"])
        seed = str(int(dice["seed"]) + tried)
        given = [file_name(dice), *project.flags, "--seed", seed]
        if dice["trial"] != "hunt":
            return self.call(twin, ["run", *given, "--provider", dice["provider"]])
        # The longer hunt ends at its first finding, unless the twist is about going on.
        may_go_on = not tried or "keep-going" in self.pair.twist.limits
        going = ["--keep-going"] if dice["keep-going"] == "yes" and may_go_on else []
        shrinking = [] if dice["shrinks"] == "yes" else ["--no-shrink"]
        # One run at a time makes the order of seeds repeat.
        hunt = ["hunt", *given, "--parallel", "1", *shrinking]
        if self.pair.twist.accepts:
            self.programs.write(self.folder / twin, self.pair, self.pair.sound)
            accept = ["--update-known", "--keep-going", "--store", "accepted"]
            self.call(twin, [*hunt, "--seeds", str(seeds), *accept])
            self.programs.write(self.folder / twin, self.pair, project)
        split = "whole" if tried else dice["split"]
        if split == "resumed":
            # Otherwise the findings from before `--resume` do not count.
            going = ["--keep-going"]
        return self.hunt(twin, [*hunt, *going], seeds, split)

    def hunt(self, twin: str, hunt: list[str], seeds: int, split: str) -> Done:
        """A hunt in one or several commands. The last must have the colour of the whole."""
        whole, half = ([*hunt, "--seeds", str(it)] for it in (seeds, seeds // 2))
        known = hunt[hunt.index("--known") :][:2] if "--known" in hunt else []
        if split == "workers":
            worker = [*half, "--share", "place", "--store", "parts"]
            commands = [worker, worker, ["hunt", "--merge", "place", *known]]
        elif split == "shards":
            if known and self.pair.dice["known-only-to-merge"] == "yes":
                half = [it for it in half if it not in (*known, "--keep-going")]
                half.append("--keep-going")
            shards = [[*half, "--shard", f"{it}/2", "--store", "parts"] for it in "12"]
            commands = [*shards, ["hunt", "--merge", "parts", *known]]
        elif split == "resumed":
            commands = [half, [*whole, "--resume"]]
        elif split == "nights":
            commands = [[*whole, "--store", "first"], [*whole, "--from", "first"]]
        else:
            commands = [whole]
        done = [self.call(twin, it) for it in commands]
        return Done(done[-1].code, "".join(it.output for it in done))

    def call(self, twin: str, arguments: list[str]) -> Done:
        """Runs squall in the twin's folder, and appends the command and its output to `transcript.txt` there."""
        folder = self.folder / twin
        env = {
            name: value
            for name, value in os.environ.items()
            if not name.startswith("SQUALL_")
        }
        env["XDG_CACHE_HOME"] = str(self.programs.folder / f"cache-{os.getuid()}")
        images = (
            {"SQUALL_IMAGES": "image.tar"} if (folder / "image.tar").exists() else {}
        )
        with subprocess.Popen(
            [self.squall, *arguments],
            cwd=folder,
            env={**env, **images},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        ) as process:
            assert process.stdout
            deadline = threading.Timer(DEADLINE_SECONDS, process.kill)
            deadline.start()
            output = process.stdout.read().decode(errors="replace")
            _, status, usage = os.wait4(process.pid, 0)
            deadline.cancel()
            code = process.returncode = os.waitstatus_to_exitcode(status)
        self.outcome.codes.append(code)
        self.outcome.cpu_seconds += usage.ru_utime + usage.ru_stime
        command = shlex.join(
            [*(f"{k}={v}" for k, v in images.items()), "squall", *arguments]
        )
        with open(folder / "transcript.txt", "a") as transcript:
            transcript.write(f"$ {command}\n{output}exit code {code}\n\n")
        return Done(code, output)


def has_failed(results: Path) -> bool:
    """A run that was stopped may have no results."""
    return results.exists() and json.loads(results.read_text())["outcome"] == "fail"


def colour_of_sound(code: int) -> str:
    return {0: "right", 2: "unknown"}.get(code, "wrong")
