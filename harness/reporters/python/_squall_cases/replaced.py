"""Finds the failure of a test that the error of its clean-up has replaced."""

from __future__ import annotations

import sys
from collections.abc import Callable
from traceback import walk_tb

from .cleanup import AWAITED, fate, is_cleanup


def contexts(error: BaseException) -> list[BaseException]:
    """The error and those during which it was raised, oldest first. `from None` hides none of them."""
    found = [error]
    while found[0].__context__ is not None:
        earlier = found[0].__context__
        if any(earlier is each for each in found):
            break
        found.insert(0, earlier)
    return found


def is_failure(
    error: BaseException, is_assertion: Callable[[BaseException], bool]
) -> bool:
    """The errors of drivers are left out, because they are as likely to be about the clean-up's outage."""
    if any(base.__name__ == "BaseExceptionGroup" for base in type(error).__mro__):
        members = getattr(error, "exceptions", ())
        return any(is_failure(member, is_assertion) for member in members)
    if is_assertion(error):
        return True
    # The status of a reply is an `OSError` in `urllib`.
    is_outage = isinstance(error, (OSError, EOFError)) and not hasattr(error, "status")
    if is_outage or not isinstance(error, Exception):
        return False
    files = [frame.f_code.co_filename for frame, _ in walk_tb(error.__traceback__)]
    defined_in = getattr(sys.modules.get(type(error).__module__), "__file__", None)
    # A library may raise a class of the project, as an ORM does for a missing row.
    return "-packages/" not in (defined_in or "".join(files[-1:]))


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
) -> tuple[BaseException | None, int]:
    """The replaced error, if any, and its fate without the clean-up's."""
    errors = contexts(error)
    for index, earlier in enumerate(errors[:-1]):
        later = errors[index + 1 :]
        if earlier.__traceback__ is None or later[0].__cause__ is earlier:
            continue
        if is_failure(earlier, is_assertion) and was_on_its_way_out(earlier, later):
            return earlier, fate(earlier, later)
    return None, AWAITED
