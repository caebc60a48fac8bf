"""Finds the failure of a test that the error of its clean-up has replaced."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from traceback import walk_tb

from .cleanup import is_cleanup

STANDARD_LIBRARY = os.path.dirname(os.__file__)


def contexts(error: BaseException) -> list[BaseException]:
    """The error and those during which it was raised, oldest first. `from None` hides none of them."""
    found = [error]
    while found[0].__context__ is not None:
        earlier = found[0].__context__
        if any(earlier is each for each in found):
            break
        found.insert(0, earlier)
    return found


def is_own(file: str) -> bool:
    return not file.startswith(STANDARD_LIBRARY) and "-packages/" not in file


def is_of_test(error: BaseException) -> bool:
    """Whether the project's code has raised it, and not a library's."""
    frame, _ = list(walk_tb(error.__traceback__))[-1]
    module = sys.modules.get(type(error).__module__)
    defined_in = getattr(module, "__file__", None) or ""
    return is_own(frame.f_code.co_filename) and is_own(defined_in)


def was_on_its_way_out(earlier: BaseException, later: list[BaseException]) -> bool:
    """An error that `except` has handled is a context too, so only the source can tell."""
    frame, failed_at = next(walk_tb(earlier.__traceback__))
    lines = [
        line
        for error in later
        for each, line in walk_tb(error.__traceback__)
        if each is frame
    ]
    return bool(lines) and is_cleanup(frame.f_code.co_filename, failed_at, lines[0])


def find(
    error: BaseException, is_assertion: Callable[[BaseException], bool]
) -> BaseException | None:
    errors = contexts(error)
    for index, earlier in enumerate(errors[:-1]):
        later = errors[index + 1 :]
        if earlier.__traceback__ is None or later[0].__cause__ is earlier:
            continue
        is_failure = is_assertion(earlier) or is_of_test(earlier)
        if is_failure and was_on_its_way_out(earlier, later):
            return earlier
    return None
