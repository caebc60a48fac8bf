"""Compares a simulated power loss with ext4 and XFS, on seeded sequences of file calls.

Usage, as root: unshare -m python3 .ci/disk-model.py SQUALL [SEEDS]
It fails if squall discards a name, a length or a block that both file systems keep.
"""

import fcntl
import json
import os
import random
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

BLOCK = 4096
BLOCKS = 6
NODES = 20
NAMES = "abc"
SHUTDOWN = 0x8004587D
WITHOUT_LOG_FLUSH = 2
Facts = dict[str, object]


def change(folder: Path, seed: int) -> list[str]:
    """Makes the calls of a seed, and returns them as text."""
    rng, calls = random.Random(seed), []
    kinds = ["write", "write", "resize", "fsync", "fdatasync", "folder", "rename"]
    unflushed: set[str] = set()
    for step in range(1, 13):
        kind, (name, other) = rng.choice(kinds), rng.sample(NAMES, 2)
        at = rng.randrange(1, BLOCKS) * BLOCK
        # docs/faults/disk.md lists this case, in which the file systems keep more.
        if kind == "resize" and name in unflushed:
            continue
        if kind == "folder":
            file = os.open(folder, os.O_RDONLY)
        else:
            file = os.open(folder / name, os.O_RDWR | os.O_CREAT)
        if kind == "write":
            os.pwrite(file, bytes([step]) * BLOCK, at)
            unflushed.add(name)
        elif kind == "resize":
            os.ftruncate(file, at)
        elif kind == "rename":
            os.rename(folder / name, folder / other)
            unflushed = {other if it == name else it for it in unflushed - {other}}
        else:
            (os.fdatasync if kind == "fdatasync" else os.fsync)(file)
            if kind != "folder":
                unflushed.discard(name)
        os.close(file)
        calls.append(f"{kind} {name} {other if kind == 'rename' else at}")
    return calls


def facts(folder: Path) -> Facts:
    found: Facts = {}
    for name in NAMES:
        found[name] = (folder / name).exists()
        if found[name]:
            data = (folder / name).read_bytes()
            found[f"length of {name}"] = len(data)
            found |= {f"{name}[{n}]": it for n, it in enumerate(data[::BLOCK]) if it}
    return found


def node(seed: int) -> None:
    """The simulated server. Its marker lies outside the faulty disk."""
    marker = Path("/tmp/changed")
    if marker.exists():
        print(json.dumps(facts(Path())), flush=True)
    else:
        marker.touch()
        change(Path(), seed + int(socket.gethostname()[1:]) - 1)
    listener = socket.create_server(("", 7000))
    while True:
        listener.accept()


def simulated(squall: str, work: Path, seed: int) -> list[Facts]:
    """The facts of one node for each seed from this one on."""
    shutil.copy(__file__, work / "node.py")
    (work / "target.yaml").write_text(
        "name: files\nports: {client: 7000}\nready: {port: client}\nprograms:\n"
        f"- name: node\n  command: exec python3 -S {{dir}}/node.py --node {seed}\n"
    )
    (work / "campaign.yaml").write_text(
        "targets: [./target.yaml]\nprovider: simulated\ntime_limit: 1s\n"
        "warm_up: 100ms\nschedule:\n"
        "- {at: 100ms, for: 100ms, fault: {power-loss: {targets: [all]}}}\n"
    )
    command = [squall, "run", "campaign.yaml", "--seed", "1", "--nodes", str(NODES)]
    done = subprocess.run(command, cwd=work, capture_output=True, check=False)
    assert done.returncode == 0, done
    return [printed(work, number + 1) for number in range(NODES)]


def printed(work: Path, number: int) -> Facts:
    (log,) = work.glob(f"store/latest/*/nodes/n{number}/**/node.log")
    (line,) = (it for it in log.read_text().splitlines() if "{" in it)
    return dict(json.loads(line[line.index("{") :]))


def real(image: Path, seed: int) -> tuple[list[str], Facts, Facts]:
    """Returns the calls, and the facts before and after a shutdown."""
    place = image.with_suffix(".mounted")
    folder = place / str(seed)
    place.mkdir(exist_ok=True)
    subprocess.run(["mount", "-o", "loop,noatime", image, place], check=True)
    folder.mkdir()
    subprocess.run(["sync", "-f", place], check=True)
    calls, before = change(folder, seed), facts(folder)
    root = os.open(place, os.O_RDONLY)
    fcntl.ioctl(root, SHUTDOWN, struct.pack("I", WITHOUT_LOG_FLUSH))
    os.close(root)
    subprocess.run(["umount", place], check=True)
    subprocess.run(["mount", "-o", "loop", image, place], check=True)
    after = facts(folder)
    subprocess.run(["umount", place], check=True)
    return calls, before, after


def compare(squall: str, work: Path, seeds: int) -> bool:
    confirmed, wrong = {"ext4": 0, "xfs": 0}, 0
    for system in confirmed:
        with (work / system).open("wb") as image:
            image.truncate(512 << 20)
        subprocess.run([f"mkfs.{system}", "-q", work / system], check=True)
    runs = [simulated(squall, work, first) for first in range(0, seeds, NODES)]
    for seed in range(seeds):
        ours = runs[seed // NODES][seed % NODES]
        theirs = {system: real(work / system, seed) for system in confirmed}
        calls, before, _ = theirs["ext4"]
        for fact, value in before.items():
            if ours.get(fact) == value:
                continue
            losers = [it for it in theirs if theirs[it][2].get(fact) != value]
            for system in losers:
                confirmed[system] += 1
            if not losers:
                wrong += 1
                print(f"seed {seed}: only squall loses {fact} = {value}: {calls}")
    print(f"{seeds} seeds: losses confirmed by {confirmed}, {wrong} by neither")
    return wrong == 0 and all(confirmed.values())


if __name__ == "__main__":
    if sys.argv[1] == "--node":
        node(int(sys.argv[2]))
    with tempfile.TemporaryDirectory() as scratch:
        count = int(sys.argv[2]) if sys.argv[2:] else 60
        sys.exit(not compare(os.path.abspath(sys.argv[1]), Path(scratch), count))
