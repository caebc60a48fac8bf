"""Draws sequences of file calls, and compares what crashes have left of them.

Nothing here knows when a change is durable: only ext4 and XFS say that.
"""

import random
from collections.abc import Iterator
from dataclasses import dataclass, field

# Offsets and lengths count halves of a page, as disk-calls.c does.
UNITS = 12
WRITES = ["write", "sendfile", "store", "O_DSYNC", "O_SYNC", "RWF_DSYNC", "msync"]
WEIGHTS = {
    "write": 14,
    "sendfile": 1,
    "store": 2,
    "O_DSYNC": 2,
    "O_SYNC": 2,
    "RWF_DSYNC": 1,
    "msync": 2,
    "ftruncate": 4,
    "fallocate": 1,
    "fsync": 4,
    "fdatasync": 4,
    "fsync-folder": 5,
    "create": 4,
    "mkdir": 1,
    "rename": 8,
    "link": 1,
    "unlink": 2,
}
FOLDER = -1


@dataclass(frozen=True)
class Call:
    verb: str
    path: str
    other: str = "-"
    file: int = 0
    at: int = 0
    length: int = 0
    value: int = 0

    def line(self) -> str:
        numbers = f"{self.file} {self.at} {self.length} {self.value}"
        return f"{self.verb} {numbers} {self.path} {self.other};"

    def __str__(self) -> str:
        if self.verb in WRITES:
            return f"{self.verb} {self.path}[{self.at}:{self.at + self.length}]"
        if self.verb in ("ftruncate", "fallocate"):
            return f"{self.verb} {self.path} {self.at}"
        return f"{self.verb} {self.path} {self.other}".removesuffix(" -")


# What each sequence starts from, all of it durable.
BASE = [
    Call("mkdir", "d"),
    Call("mkdir", "e"),
    Call("create", "a", file=0),
    Call("create", "d/b", file=1),
    Call("write", "a", file=0, length=8, value=100),
    Call("write", "d/b", file=1, length=6, value=101),
    Call("fsync", "a", file=0),
    Call("fsync", "d/b", file=1),
    Call("uncache", "a", file=0),
    Call("uncache", "d/b", file=1),
]


@dataclass
class State:
    """The number of the file behind each name, and the value of each unit of each file."""

    names: dict[str, int] = field(default_factory=dict)
    files: dict[int, list[int]] = field(default_factory=dict)

    @staticmethod
    def parse(words: list[str]) -> "State":
        state = State()
        for path, *numbers in (word.split(":") for word in words):
            state.names[path] = int(numbers[0]) if numbers else FOLDER
            if numbers:
                state.files[int(numbers[0])] = [int(it) for it in numbers[2:]]
        return state

    def after(self, call: Call) -> "State":
        names, files = dict(self.names), {n: [*it] for n, it in self.files.items()}
        units, end = files.get(call.file, []), call.at + call.length
        if call.verb in (*WRITES, "ftruncate", "fallocate"):
            units += [0] * (end - len(units))
            units[call.at : end] = [call.value] * call.length
        if call.verb == "ftruncate":
            del units[end:]
        elif call.verb == "create":
            names[call.path], files[call.file] = call.file, []
        elif call.verb == "mkdir":
            names[call.path] = FOLDER
        elif call.verb == "link":
            names[call.other] = names[call.path]
        elif call.verb == "unlink":
            del names[call.path]
        elif call.verb == "rename":
            for name in [it for it in names if is_within(it, call.path)]:
                names[call.other + name.removeprefix(call.path)] = names.pop(name)
        return State(names, files)


def is_within(name: str, folder: str) -> bool:
    return f"{name}/".startswith(f"{folder}/")


def draw_call(rng: random.Random, state: State, step: int, grain: int) -> Call | None:
    """A call that succeeds in this state, or None if the one that was drawn would not."""
    (verb,) = rng.choices(list(WEIGHTS), list(WEIGHTS.values()))
    folders = [".", *(name for name, it in state.names.items() if it == FOLDER)]
    paths = [name for name, it in state.names.items() if it != FOLDER]
    new = f"{rng.choice(folders)}/n{step}".removeprefix("./")
    if verb == "fsync-folder":
        return Call(verb, rng.choice(folders))
    if verb in ("create", "mkdir"):
        return Call(verb, new, file=len(state.files))
    if verb == "rename" and rng.random() < 0.15:
        folder = rng.choice(folders[1:])
        return None if is_within(new, folder) else Call(verb, folder, new)
    if not paths:
        return None
    path, other = rng.choice(paths), rng.choice(paths)
    file = state.names[path]
    if verb in ("rename", "link"):
        replaces = verb == "rename" and state.names[other] != file
        return Call(verb, path, other if replaces else new, file)
    size, places = len(state.files[file]), range(0, UNITS, grain)
    at, length = (
        rng.choice([size, *rng.sample(places, 3)]),
        rng.randrange(grain, 5, grain),
    )
    if verb in WRITES:
        fits = at + length <= (size if verb in ("store", "msync") else UNITS)
        return Call(verb, path, "-", file, at, length, step) if fits else None
    if verb in ("ftruncate", "fallocate"):
        at = rng.choice(places)
        changes = at > size or (at < size and verb == "ftruncate")
        return Call(verb, path, file=file, at=at) if changes else None
    return Call(verb, path, file=file)


@dataclass(frozen=True)
class Contradiction:
    """`loses` if squall loses what both file systems keep; else it keeps what one loses."""

    loses: bool
    # "names", "length" or "data"
    subject: str
    file: int
    unit: int
    words: str


class Sequence:
    def __init__(self, seed: int) -> None:
        rng, state = random.Random(seed), State()
        for base in BASE:
            state = state.after(base)
        self.seed, self.states = seed, [state]
        self.calls: list[Call] = []
        # Half of the sequences keep to whole pages, for which no difference is excused.
        count, grain = rng.randint(2, 10), rng.choice([1, 2])
        while len(self.calls) < count:
            if call := draw_call(rng, self.states[-1], len(self.calls) + 1, grain):
                self.calls.append(call)
                self.states.append(self.states[-1].after(call))

    def line(self) -> str:
        return f"{self.seed} " + "".join(it.line() for it in BASE + self.calls)

    def __str__(self) -> str:
        return f"seed {self.seed}: " + ", ".join(map(str, self.calls))

    def cut_within_pages(self) -> Iterator[tuple[int, int]]:
        """The file and the new length whenever a file is truncated to the middle of a page."""
        for step, call in enumerate(self.calls):
            old, new = (
                len(it.files.get(call.file, [])) for it in self.states[step : step + 2]
            )
            if new % 2 and new < old:
                yield call.file, new

    def ages(self, left: State) -> dict[tuple[str, int, int], list[float]]:
        """For the names, each length and each unit: after which calls it was as it is left."""
        steps = list(enumerate(self.states))
        ages: dict[tuple[str, int, int], list[float]] = {
            ("names", 0, 0): [n for n, it in steps if it.names == left.names]
        }
        for file, units in left.files.items():
            versions = [it.files.get(file, []) for it in self.states]
            sizes = list(enumerate(map(len, versions)))
            # A part of an append may survive.
            ages["length", file, 0] = [n for n, it in sizes if it == len(units)] + [
                n + 0.5 for n, it in sizes[:-1] if it < len(units) < sizes[n + 1][1]
            ]
            for at in range(UNITS):
                value = unit(units, at)
                same = [n for n, it in enumerate(versions) if unit(it, at) == value]
                ages["data", file, at] = [*same]
        return ages

    def compare(
        self, ours: list[State], real: list[State], has_worst: bool
    ) -> Iterator[Contradiction]:
        """With `has_worst`, one of our states should lose as much as squall can."""
        own, theirs = [self.ages(it) for it in ours], [self.ages(it) for it in real]
        for key in sorted({key for ages in own for key in ages}):
            subject, file, at = key
            words = {"names": "the names", "length": f"the length of file {file}"}.get(
                subject, f"unit {at} of file {file}"
            )
            mine = [ages[key] for ages in own if key in ages]
            # A file that has no name there has lost everything.
            linux = [ages.get(key) or [0, len(self.calls)] for ages in theirs]
            if any(max(it, default=-1) < min(map(min, linux)) for it in mine):
                yield Contradiction(
                    True, subject, file, at, f"only squall loses {words}"
                )
            elif has_worst and min(map(min, mine)) > min(map(max, linux)):
                yield Contradiction(False, subject, file, at, f"squall keeps {words}")


def unit(units: list[int], at: int) -> int:
    return units[at] if at < len(units) else 0
