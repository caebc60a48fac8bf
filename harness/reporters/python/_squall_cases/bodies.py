"""Fails a test of `unittest` that would pass without running, because calling it only makes a coroutine or a generator."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Any

# unittest leaves the frames of such modules out of its tracebacks, and pytest those of the next.
__unittest = True
__tracebackhide__ = True


def demand_that_they_run(case: Any) -> None:
    """Classes that can run such a body, like `IsolatedAsyncioTestCase`, call their tests in another way."""
    usual = case._callTestMethod

    def call(self: Any, method: Callable[[], object]) -> Any:
        @wraps(method)
        def checked() -> object:
            result = method()
            if isinstance(result, (CoroutineType, GeneratorType, AsyncGeneratorType)):
                raise TypeError(
                    "the body of this test has not run; define it without async and "
                    "yield, or use IsolatedAsyncioTestCase"
                )
            return result

        return usual(self, checked)

    case._callTestMethod = call
