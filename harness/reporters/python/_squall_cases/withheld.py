"""Passes on the errors that no output shows, because a runner has captured them or nobody has asked for them."""

from __future__ import annotations

import re
import sys
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any

from . import lines
from .unread import remote_traceback

TELLING = re.compile(
    r"Traceback \(most recent call last\)|AssertionError|was never awaited"
    r"|should return None|return a value that is not None"
)
PART_CHARS_MAX = 200_000
TOTAL_CHARS_MAX = 1_000_000

# Failed assertions are counted apart, so that a noisy log does not crowd them out.
passed_on = {True: 0, False: 0}


def parts(text: str) -> Iterator[str]:
    """A long text is cut between lines, so that its parts without errors take no room."""
    start = 0
    while len(text) - start > PART_CHARS_MAX:
        limit = start + PART_CHARS_MAX
        end = text.rfind("\n", start, limit) + 1 or limit
        yield text[start:end]
        start = end
    yield text[start:]


def pass_on(text: str, has_died: bool = False) -> None:
    for part in filter(TELLING.search, parts(text)):
        is_grave = has_died or "AssertionError" in part
        if passed_on[is_grave] >= TOTAL_CHARS_MAX:
            continue
        passed_on[is_grave] += len(part)
        lines.append({"withheld": part, "has_died": has_died})
        if passed_on[is_grave] >= TOTAL_CHARS_MAX:
            why = "its passing cases have over 1 MB of errors; let them log less"
            lines.append({"incomplete": why})


def has_assertion(error: BaseException) -> bool:
    members = getattr(error, "exceptions", None)
    if isinstance(members, tuple):
        return any(map(has_assertion, members))
    return lines.is_assertion(error)


def pass_on_error(error: BaseException) -> None:
    """A test may ignore other errors on purpose, as when only one of several inserts can succeed."""
    with suppress(Exception):
        trace = traceback.format_exception(type(error), error, error.__traceback__)
        pass_on(remote_traceback(error) or "".join(trace), has_assertion(error))


def watch_threads() -> None:
    """pytest replaces the public hook, and turns a dead thread into a warning that any filter can drop. unittest drops the
    output of fixtures."""
    usual = vars(threading).get("_make_invoke_excepthook")
    if usual is None or usual.__module__ == __name__:
        return

    def make_hook() -> Callable[[Any], None]:
        invoke = usual()

        def hook(thread: Any) -> None:
            error = sys.exc_info()[1]
            if error is not None and has_assertion(error):
                pass_on_error(error)
            invoke(thread)

        return hook

    vars(threading)["_make_invoke_excepthook"] = make_hook


def watch_processes(module: Any) -> None:
    """A forked process prints into its own copy of a runner's buffer."""
    usual = module.BaseProcess._bootstrap

    def bootstrap(process: Any, *arguments: Any, **named: Any) -> Any:
        run = process.run

        def watched() -> None:
            try:
                run()
            except BaseException as error:
                if has_assertion(error):
                    pass_on_error(error)
                raise

        vars(process)["run"] = watched
        return usual(process, *arguments, **named)

    module.BaseProcess._bootstrap = bootstrap
