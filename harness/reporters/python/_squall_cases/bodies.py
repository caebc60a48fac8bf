"""Fails a test of `unittest` that would pass without running, because calling it only makes a coroutine or a generator."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Any

# unittest leaves the frames of such modules out of its tracebacks, and pytest those of the next.
__unittest = True
__tracebackhide__ = True

# The flags of code objects.
GENERATOR, COROUTINE, ASYNC_GENERATOR = 0x20, 0x80, 0x200


def never_runs(what: str) -> TypeError:
    return TypeError(
        f"the body of {what} has not run; define it without async and yield, "
        "or use IsolatedAsyncioTestCase with asyncSetUp and asyncTearDown"
    )


def deferred_method(test: Any) -> str | None:
    """A method that `IsolatedAsyncioTestCase` would not run either."""
    generators = GENERATOR | ASYNC_GENERATOR
    for name, caller, kinds in (
        ("setUp", "_callSetUp", generators | COROUTINE),
        ("tearDown", "_callTearDown", generators | COROUTINE),
        (test._testMethodName, "_callTestMethod", generators),
    ):
        code = getattr(getattr(test, name, None), "__code__", None)
        is_usual = getattr(test, caller).__module__.startswith("unittest.")
        if is_usual and getattr(code, "co_flags", 0) & kinds:
            return str(name)
    return None


def demand_that_they_run(case: Any) -> None:
    """Classes that can run such a body call their tests in another way."""
    if not hasattr(case, "_callTestMethod"):
        return
    usual_call, usual_run = case._callTestMethod, case.run

    def call(self: Any, method: Callable[[], object]) -> Any:
        @wraps(method)
        def checked() -> object:
            result = method()
            if isinstance(result, (CoroutineType, GeneratorType, AsyncGeneratorType)):
                raise never_runs("this test")
            return result

        return usual_call(self, checked)

    @wraps(usual_run)
    def run(self: Any, *arguments: Any, **named: Any) -> Any:
        name = deferred_method(self)
        if name:

            def refuse() -> None:
                raise never_runs(f"`{name}`")

            self._callSetUp = refuse
        return usual_run(self, *arguments, **named)

    case._callTestMethod, case.run = call, run
