"""Compares squall's power losses with those of ext4 and XFS, on seeded sequences of file calls.

Run it as root under `unshare -m`. It fails if squall keeps a name, a length or data that one of
the file systems loses, or loses what both keep, unless docs/faults/disk.md names the difference.
"""

import argparse
import ctypes
import hashlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path

from disk_sequences import Contradiction, Sequence, State

HERE = Path(__file__).parent
LIBC = ctypes.CDLL(None, use_errno=True)
NODES = 10
# The options of mkfs and of mount. They take away what ext4 saves only by luck: a change of the
# time of modification, which small inodes count in seconds, and early write-back of replaced files.
SYSTEMS = {
    "ext4": (["-I", "128", "-b", "4096"], "noauto_da_alloc"),
    "xfs": ([], ""),
}
# A file system that has kept more than squall gets so many more tries, in case a timer has helped it.
RETRIES = 3
# What disk-calls.c has printed, by seed.
Lines = dict[int, list[str]]


def by_seed(text: str) -> Lines:
    lines: Lines = {}
    for line in text.splitlines():
        if line.startswith(("left ", "failed ")):
            lines.setdefault(int(line.split()[1]), []).append(line)
    return lines


def states(lines: list[str]) -> list[State]:
    return [State.parse(it.split()[2:]) for it in set(lines) if it.startswith("left")]


def output(*command: str | Path, cwd: Path | None = None) -> str:
    done = subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"{command} failed: {done.stdout}{done.stderr}")
    return done.stdout


def succeed(result: int, place: Path) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), place)


@contextmanager
def real(work: Path, system: str) -> Iterator[Callable[[Sequence], State]]:
    """A file system in an image, as a function that crashes it after a sequence."""
    image, place = work / "images" / system, work / system
    making, mounting = SYSTEMS[system]
    place.mkdir()
    with image.open("wb") as file:
        file.truncate(320 << 20)
    output(f"mkfs.{system}", "-q", *making, image)
    device = output("losetup", "--find", "--show", image).strip()

    def mount() -> None:
        texts = [it.encode() for it in (device, str(place), system)]
        no_atime = ctypes.c_ulong(1024)
        succeed(LIBC.mount(*texts, no_atime, mounting.encode()), place)

    def crash(sequence: Sequence) -> State:
        folder = place / "data"
        failed = output(work / "calls", "crash", sequence.line(), cwd=folder)
        if failed:
            sys.exit(f"{system}: {failed}")
        succeed(LIBC.umount(bytes(place)), place)
        mount()
        return states([output(work / "calls", "show", str(sequence.seed), cwd=folder)])[
            0
        ]

    # A device that is detached while it is open goes away with its last user, however this ends.
    with open(device, "rb"):
        output("losetup", "--detach", device)
        mount()
        try:
            (place / "data").mkdir()
            yield crash
        finally:
            LIBC.umount(bytes(place))


def run(
    squall: Path, work: Path, batch: list[Sequence], files: dict[str, object]
) -> Lines:
    """Runs the first of these files, and collects what the nodes have printed."""
    folder = work / "run"
    shutil.rmtree(folder, ignore_errors=True)
    (folder / "system").mkdir(parents=True)
    shutil.copy(work / "calls", folder / "system")
    (folder / "system/sequences").write_text("".join(f"{it.line()}\n" for it in batch))
    for name, content in files.items():
        (folder / "system" / name).write_text(json.dumps(content))
    command = [str(squall), "run", f"system/{next(iter(files))}"]
    command += ["--seed", str(batch[0].seed)]
    done = subprocess.run(
        command, cwd=folder, capture_output=True, text=True, check=False
    )
    # The programs judge nothing, so a run may be unknown.
    if done.returncode not in (0, 2):
        sys.exit(f"{command} failed: {done.stdout}{done.stderr}")
    logs = sorted(folder.glob("store/latest/*/nodes/**/*.log"))
    return by_seed("\n".join(it.read_text() for it in logs))


def cut_power(
    provider: str, fault: str, squall: Path, work: Path, batch: list[Sequence]
) -> Lines:
    serve = ["{dir}/calls", "serve", "{dir}/sequences", str(NODES)]
    target = {
        "name": "files",
        "programs": [{"name": "calls", "command": serve}],
        "ports": {"ready": 7000},
        "ready": {"port": "ready"},
    }
    losses, every = -(-len(batch) // NODES), 400
    step = {"for": "10ms", "fault": {fault: {"targets": ["all"]}}}
    campaign = {
        "targets": ["./target.yaml"],
        "provider": provider,
        "nodes": NODES,
        "warm_up": "0s",
        "time_limit": f"{(losses + 1) * every}ms",
        "schedule": [{"at": f"{(n + 1) * every}ms", **step} for n in range(losses)],
    }
    return run(squall, work, batch, {"campaign.yaml": campaign, "target.yaml": target})


def crash_states(
    crashes: list[str], squall: Path, work: Path, batch: list[Sequence]
) -> Lines:
    test = {
        "write": ["{dir}/calls", "write", "{dir}/sequences"],
        "verify": ["{dir}/calls", "verify", "/srv/states.log"],
        "crashes": crashes,
        "sector": 4096,
        "states": 50_000,
    }
    return run(squall, work, batch, {"target.yaml": {"name": "files", "test": test}})


# Each way to lose power: how to run it, how many sequences one run takes, and whether it loses all that it can.
WAYS: dict[str, tuple[Callable[[Path, Path, list[Sequence]], Lines], int, bool]] = {
    "simulated": (partial(cut_power, "simulated", "power-loss"), 200, True),
    "simulated-torn": (partial(cut_power, "simulated", "torn-write"), 200, False),
    "local": (partial(cut_power, "local", "power-loss"), 200, True),
    "local-torn": (partial(cut_power, "local", "torn-write"), 200, False),
    "states": (partial(crash_states, ["power-loss"]), 25, True),
    "states-torn": (partial(crash_states, ["power-loss", "torn-write"]), 10, True),
}


def known(way: str, sequence: Sequence, found: Contradiction) -> str | None:
    """The name of a difference that docs/faults/disk.md lists."""
    if way.startswith("local") and any(it.verb == "msync" for it in sequence.calls):
        return "on `local`, `msync` saves the whole file"
    for file, length in sequence.cut_within_pages():
        if (found.subject, found.file, found.unit) == ("data", file, length):
            return "the rest of a page in which a file was cut"
    return None


class Saved:
    """Results by seed in a file, so that an interrupted comparison goes on where it was."""

    def __init__(self, folder: Path, name: str, *sources: Path) -> None:
        digest = hashlib.sha256()
        for source in (HERE / "disk-calls.c", HERE / "disk_sequences.py", *sources):
            digest.update(source.read_bytes())
        self.path = folder / f"{name}-{digest.hexdigest()[:12]}.jsonl"
        lines = self.path.read_text().split("\n")[:-1] if self.path.exists() else []
        self.results: Lines = dict(map(json.loads, lines))

    def add(self, seed: int, lines: list[str]) -> None:
        self.results[seed] = lines
        with self.path.open("a") as file:
            file.write(json.dumps([seed, lines]) + "\n")


def text(seed: int, state: State) -> str:
    words = [
        ":".join(map(str, [name, n, len(state.files[n]), *state.files[n]]))
        if n in state.files
        else name
        for name, n in state.names.items()
    ]
    return " ".join(["left", str(seed), *words])


def measure(
    way: str, squall: Path, work: Path, saved: Saved, every: list[Sequence]
) -> None:
    lose, size, _ = WAYS[way]
    # In real time the power may fail before a node has ended its sequence, which then waits for the next run.
    while batch := [it for it in every if it.seed not in saved.results][:size]:
        found = {n: it for n, it in lose(squall, work, batch).items() if states(it)}
        if not found:
            sys.exit(f"{way}: no node has printed a state, from {batch[0]} on")
        for seed, lines in found.items():
            saved.add(seed, sorted(set(lines)))


def judge(
    way: str, sequence: Sequence, ours: list[str], linux: Callable[[int], list[State]]
) -> dict[str, str]:
    """The kinds of contradiction in one sequence, each with an example."""
    if failed := [it for it in ours if it.startswith("failed")]:
        return {"a call fails": failed[0]}
    for tries in range(1, RETRIES + 2):
        found = list(sequence.compare(states(ours), linux(tries), WAYS[way][2]))
        if not any(it.loses and not known(way, sequence, it) for it in found):
            break
    kinds = {}
    for it in found:
        name = known(way, sequence, it)
        kind = f"{'loses' if it.loses else 'keeps'} {it.subject}"
        kinds[f"known: {name}" if name else kind] = it.words
    return kinds


def compare(given: argparse.Namespace, work: Path, stack: ExitStack) -> bool:
    output("cc", "-O1", "-o", work / "calls", HERE / "disk-calls.c")
    (work / "images").mkdir()
    output("mount", "-t", "tmpfs", "images", work / "images")
    stack.callback(output, "umount", "--lazy", work / "images")
    crashes = [stack.enter_context(real(work, system)) for system in SYSTEMS]
    folder = given.results or work
    folder.mkdir(parents=True, exist_ok=True)
    theirs = Saved(folder, f"linux-{os.uname().release}")

    def linux(sequence: Sequence, tries: int) -> list[State]:
        seed = sequence.seed
        while len(lines := theirs.results.get(seed, [])) < tries * len(crashes):
            theirs.add(seed, lines + [text(seed, crash(sequence)) for crash in crashes])
        return states(lines)

    sequences = [Sequence(given.first + n) for n in range(given.count)]
    passed = True
    for way in given.ways:
        saved = Saved(folder, way, given.squall)
        measure(way, given.squall, work, saved, sequences)
        counts: Counter[str] = Counter()
        wrong = 0
        for it in sorted(sequences, key=lambda it: len(it.calls)):
            kinds = judge(way, it, saved.results[it.seed], partial(linux, it))
            counts.update(kinds.keys())
            new = [kind for kind in kinds if not kind.startswith("known")]
            wrong += bool(new)
            for kind in (kind for kind in new if counts[kind] <= given.examples):
                print(f"  {kinds[kind]} in {it}")
        print(
            f"{way}: Linux contradicts {wrong} of {given.count}",
            dict(counts),
            flush=True,
        )
        passed &= wrong == 0
    return passed


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=lambda it: Path(it).resolve())
    parser.add_argument("count", type=int, nargs="?", default=200, help="of sequences")
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--ways", nargs="+", choices=WAYS, default=list(WAYS))
    parser.add_argument("--examples", type=int, default=5, help="of each kind")
    parser.add_argument("--results", type=Path, help="a folder to resume from")
    given = parser.parse_args()
    with ExitStack() as stack:
        work = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        return compare(given, work, stack)


if __name__ == "__main__":
    sys.exit(not main())
