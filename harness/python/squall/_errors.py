"""The outcomes that a function raises, and what any other exception means."""

from __future__ import annotations

import os
import sys
from types import FrameType, TracebackType

from ._cleanup import AWAITED, fate, is_cleanup

# Libraries raise these for bad replies and closed connections too.
_GENERIC = (Exception, RuntimeError, ValueError)

# The modules that decode a value, and `squall`, whose `Response` calls one. Native ones have only their exceptions.
_PARSERS = ("json", "base64", "uuid", "ast", "tomllib", "_strptime", "squall")
_NATIVE_PARSERS = ("_pickle", "_lzma", "binascii", "decimal", "zlib")


class Fail(Exception):
    """The operation certainly had no effect. `closed`: the connection is unusable."""

    def __init__(self, error: object = "refused", *, closed: bool = False) -> None:
        super().__init__(error)
        self.closed = closed


class Info(Exception):
    """The operation may or may not have taken effect."""


class SquallError(Exception):
    """squall refused its input or could not finish, so there is no verdict."""


def is_driver_error(error: BaseException, *, has_worked: bool = False) -> bool:
    """Whether an exception is about the system under test, not a bug in the test.

    If the function that raised it `has_worked`, it calls its libraries correctly.
    """
    if _replaces_a_failure(error):
        return False
    if isinstance(error, (OSError, EOFError)):
        return True
    if _is_assertion_of_an_interpreter(error):
        return False
    if parts := _grouped(error):
        return all(is_driver_error(it, has_worked=has_worked) for it in parts)
    if isinstance(error, AssertionError) and not _is_statement(error):
        # Libraries for tests raise it for the author, while drivers use `assert`.
        return False
    if type(error).__module__ != "builtins":
        return isinstance(error, Exception)
    if isinstance(error, (TypeError, AttributeError)) and _parsed_at(error):
        return False
    return (has_worked or type(error) in _GENERIC) and _is_from_library(_origin(error))


def _parsed_at(error: BaseException) -> TracebackType | None:
    """The test's own call of a function such as `json.loads`, if that has raised the error. No driver has a part in it."""
    trace, call, is_pure = error.__traceback__, None, False
    while trace:
        file = trace.tb_frame.f_code.co_filename
        module = str(trace.tb_frame.f_globals.get("__name__")).partition(".")[0]
        if is_own(file) and not _is_from_library(trace):
            call, is_pure = trace, trace.tb_next is not None
        elif module not in _PARSERS:
            is_pure = False
        trace = trace.tb_next
    return call if is_pure else None


def follows_driver_error(error: BaseException) -> bool:
    """Whether an exception is a driver's error, or was raised for one and is no assertion."""
    if _replaces_a_failure(error):
        return False
    cause = error.__cause__ or error.__context__
    return is_driver_error(error, has_worked=True) or (
        not isinstance(error, AssertionError)
        and cause is not None
        and is_driver_error(cause, has_worked=True)
    )


def note_own_source(error: BaseException, meta: dict[str, object]) -> None:
    """Records a driver's error that was raised in a file that nobody has installed, because it may be a check."""
    for part in _grouped(error):
        note_own_source(part, meta)
    is_built_in = type(error).__module__ == "builtins"
    is_outage = is_built_in and isinstance(error, EOFError)
    if is_outage or _is_network(error) or _is_network(error.__cause__):
        return
    import opcode

    trace, last_own = error.__traceback__, None
    while trace:
        last_own = trace if is_own(trace.tb_frame.f_code.co_filename) else last_own
        trace = trace.tb_next
    if last_own is None:
        return
    code = last_own.tb_frame.f_code
    # A driver in C has no frames, so its errors seem to come from the line that calls it.
    is_raised = code.co_code[last_own.tb_lasti] == opcode.opmap["RAISE_VARARGS"]
    # An error of the system is about the network, unless it is about a file or the user's own code has raised it.
    is_about_data = isinstance(error, (FileNotFoundError, FileExistsError))
    if is_built_in and isinstance(error, OSError) and not (is_about_data or is_raised):
        return
    # An exception of the user's own class may have come through a future.
    defined_in = getattr(sys.modules.get(type(error).__module__), "__file__", None)
    # A connection that ends gives a parser nothing, but a `Response` is whole. The store may have damaged the value.
    is_of_parser = type(error).__module__ in _NATIVE_PARSERS or _parsed_at(error)
    callee = last_own.tb_next and last_own.tb_next.tb_frame.f_globals.get("__package__")
    is_whole = callee == __package__
    is_unreadable = is_of_parser and (is_whole or getattr(error, "doc", 1) != "")
    if (
        is_own(defined_in or "")
        or is_unreadable
        or (last_own.tb_next is None and (is_raised or is_built_in))
    ):
        meta["raised_in"] = f"{os.path.abspath(code.co_filename)}:{last_own.tb_lineno}"
        meta["raised"] = describe(error)


def is_own(file: str) -> bool:
    """Whether this is a source file that nobody has installed."""
    file = os.path.abspath(file)
    installed = tuple(os.path.dirname(it) + os.sep for it in (os.__file__, __file__))
    return not (is_package(file) or file.startswith(installed)) and os.path.isfile(file)


def _grouped(error: BaseException) -> list[BaseException]:
    """The parts of an `ExceptionGroup`, which older Pythons have as a library."""
    is_group = any(it.__name__ == "BaseExceptionGroup" for it in type(error).__mro__)
    return list(getattr(error, "exceptions", ())) if is_group else []


def _is_assertion_of_an_interpreter(error: BaseException) -> bool:
    """The exception of another interpreter arrives only as a description."""
    inner = getattr(getattr(error, "excinfo", None), "type", None)
    return (
        type(error).__module__ == "concurrent.interpreters"
        and getattr(inner, "__name__", None) == "AssertionError"
    )


def _has_own_assertion(error: BaseException) -> bool:
    if isinstance(error, AssertionError):
        return not is_driver_error(error, has_worked=True)
    return _is_assertion_of_an_interpreter(error) or any(
        map(_has_own_assertion, _grouped(error))
    )


def _replaces_a_failure(error: BaseException) -> bool:
    """Whether a cleanup raised it, while a failed assertion or a bug of the test was on its way out."""
    import traceback

    lines: dict[FrameType, int] = {}
    later: list[BaseException] = []
    while error.__context__ and all(it is not error for it in later):
        later.insert(0, error)
        lines.update(traceback.walk_tb(error.__traceback__))
        is_converted = error.__cause__ is error.__context__
        error = error.__context__
        is_assertion = _has_own_assertion(error)
        if not is_assertion and not _is_bug(error):
            continue
        trace = error.__traceback__
        if not is_converted and trace is not None and trace.tb_frame in lines:
            file = trace.tb_frame.f_code.co_filename
            if is_cleanup(file, trace.tb_lineno, lines[trace.tb_frame]):
                return fate(error, later) != AWAITED
        if is_assertion:
            break
    return False


def _is_bug(error: BaseException) -> bool:
    """Whether it is a built-in exception of the test's own code, such as a `KeyError`."""
    if parts := _grouped(error):
        return any(map(_is_bug, parts))
    trace = _origin(error)
    return (
        isinstance(error, Exception)
        and type(error).__module__ == "builtins"
        and not isinstance(error, (OSError, EOFError))
        and trace is not None
        and (is_own(trace.tb_frame.f_code.co_filename) or _parsed_at(error) is not None)
    )


def is_package(file: str) -> bool:
    return not {"site-packages", "dist-packages"}.isdisjoint(file.split(os.sep))


def _is_network(error: BaseException | None) -> bool:
    return isinstance(error, (Fail, Info, ConnectionError, TimeoutError))


def _origin(error: BaseException) -> TracebackType | None:
    trace = error.__traceback__
    while trace and trace.tb_next:
        trace = trace.tb_next
    return trace


def _is_statement(error: AssertionError) -> bool:
    """Whether an `assert` raised it, in a function that is not itself an assertion."""
    import linecache

    trace = _origin(error)
    if trace is None or trace.tb_frame.f_code.co_name.lstrip("_").startswith("assert"):
        return False
    line = linecache.getline(trace.tb_frame.f_code.co_filename, trace.tb_lineno)
    return not line.lstrip().startswith("raise ")


def _is_from_library(trace: TracebackType | None) -> bool:
    if trace is None:
        return False
    file = os.path.abspath(trace.tb_frame.f_code.co_filename)
    own = (os.path.abspath(sys.path[0]), os.path.dirname(os.path.abspath(__file__)))
    is_below = file.startswith(tuple(folder + os.sep for folder in own))
    return is_package(file.replace(own[1], "")) or not is_below


def cut(text: str, length: int) -> str:
    """At most so many characters. squall looks for a part of a secret before the mark."""
    return text if len(text) <= length else f"{text[: length - 1]}…"


def describe(error: BaseException) -> str:
    """One line for the history."""
    text = cut(" ".join(str(error).split()), 300)
    return (
        text if isinstance(error, (Fail, Info)) else f"{type(error).__name__}: {text}"
    )
