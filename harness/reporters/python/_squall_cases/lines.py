"""Describes exceptions, and appends cases to squall's file."""

from __future__ import annotations

import os
import re
import time
import traceback
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from json import dumps
from types import SimpleNamespace

from . import CLOCK_OFFSET, PATH, replaced
from .cleanup import AWAITED, CAUGHT

MESSAGE_CHARS_MAX = 4000
OUTPUT_CHARS_MAX = 16000
ERRORS_MAX = 16
APPEND = os.O_WRONLY | os.O_APPEND | os.O_CREAT
# freezegun and pyfakefs replace functions among the globals of every module, but not in here.
REAL = SimpleNamespace(
    open=os.open, write=os.write, close=os.close, clock=time.clock_gettime
)
MONOTONIC = time.CLOCK_MONOTONIC

is_testing = False


def cut(text: str, length: int) -> str:
    """squall looks for a part of a secret beside the mark."""
    return text if len(text) <= length else f"{text[:length]}\u2026"


def now() -> float:
    return CLOCK_OFFSET + float(REAL.clock(MONOTONIC))


@contextmanager
def testing() -> Iterator[None]:
    """Silences the runners that tests start, in this process and in its children."""
    global is_testing
    before, is_testing = is_testing, True
    path = os.environ.pop("SQUALL_CASES", None)
    try:
        yield
    finally:
        is_testing = before
        if path:
            os.environ["SQUALL_CASES"] = path


def chain(error: BaseException | None, seen: set[int]) -> Iterator[BaseException]:
    """The error with its causes and members, innermost first."""
    if error is None or id(error) in seen or len(seen) >= ERRORS_MAX:
        return
    seen.add(id(error))
    yield from chain(
        error.__cause__ if error.__suppress_context__ else error.__context__, seen
    )
    if any(base.__name__ == "BaseExceptionGroup" for base in type(error).__mro__):
        for member in getattr(error, "exceptions", ()):
            yield from chain(member, seen)
    yield error


def is_assertion(error: BaseException) -> bool:
    if [base.__name__ for base in type(error).__mro__[:2]] == [
        "Failed",
        "OutcomeException",
    ]:
        frames = traceback.walk_tb(error.__traceback__)
        return all(
            frame.f_globals.get("__name__") != "pytest_timeout" for frame, _ in frames
        )
    return isinstance(error, AssertionError)


def message_of(error: BaseException) -> str:
    text = ""
    with suppress(Exception):
        text = str(error)
        # Loaders and process pools put a whole traceback into the message.
        before, found, after = text.partition("Traceback (most recent call last):\n")
        if found:
            text = before + "\n".join(
                line for line in after.splitlines() if not line.startswith(" ")
            )
        text = cut(text, MESSAGE_CHARS_MAX)
        if isinstance(error, AssertionError):
            frame, _ = list(traceback.walk_tb(error.__traceback__))[-1]
            source = traceback.extract_tb(error.__traceback__, -1)[0].line or ""
            is_rewritten = "@pytest_ar" in frame.f_globals
            statement = re.search(r"(?:^|[:;] *)(assert\b.*)", source)
            if statement and not is_rewritten:
                text = f"{text}\n{cut(statement[1], 200)}".lstrip()
    return text


def describe(error: BaseException) -> dict[str, object]:
    kind = type(error)
    module = "" if kind.__module__ == "builtins" else f"{kind.__module__}."
    return {
        "class": module + kind.__qualname__,
        "message": message_of(error),
        "assertion": is_assertion(error),
    }


def replaced_by(error: BaseException | None) -> tuple[BaseException | None, int]:
    """The error whose clean-up has raised this one, and its fate without that."""
    if error is not None and error.__context__ is not None and not is_assertion(error):
        with suppress(Exception):
            return replaced.find(error, is_assertion)
    return None, AWAITED


def write(
    runner: str,
    name: str,
    start: float,
    outcome: str,
    error: BaseException | None = None,
    output: str = "",
) -> None:
    case = {
        "runner": runner,
        "name": name,
        "start": start,
        "end": now(),
        "outcome": outcome,
    }
    first, fate = replaced_by(error)
    if fate != AWAITED:
        case["replaced"] = [describe(each) for each in chain(first, set())]
        case["may_be_caught"] = fate == CAUGHT
    case["errors"] = [describe(each) for each in chain(error, {id(first)})]
    if output:
        case["output"] = cut(output[::-1], OUTPUT_CHARS_MAX)[::-1]
    append(case)


def tell_broken(library: str, error: Exception) -> None:
    """A reporter must not fail the tests, but squall must know that it is missing."""
    why = f"squall's reporter does not fit this version of {library.partition('.')[0]}"
    append({"incomplete": f"{why} ({error!r:.200})"})


def append(fields: Mapping[str, object]) -> None:
    # Lone surrogates are replaced, since strict parsers refuse their escapes.
    line = (dumps(fields, ensure_ascii=False) + "\n").encode(errors="replace")
    file = REAL.open(PATH, APPEND, 0o666)
    try:
        REAL.write(file, line)
    finally:
        REAL.close(file)
