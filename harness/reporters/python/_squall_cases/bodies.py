"""Finds a test of `unittest` that passes without running, because calling it only makes a coroutine or a generator."""

from __future__ import annotations

import sys
from typing import Any

# The flags of code objects for generators, coroutines and asynchronous generators.
DEFERRED = 0x20 | 0x80 | 0x200


def never_ran(test: Any) -> TypeError | None:
    """The error to report in place of a pass. Classes with their own way to call a test may run such a body."""
    plain = getattr(sys.modules.get("unittest"), "TestCase", None)
    if plain is None or not isinstance(test, plain):
        return None
    for way in ("run", "_callTestMethod"):
        if getattr(type(test), way, None) is not getattr(plain, way, None):
            return None
    method = getattr(test, getattr(test, "_testMethodName", ""), None)
    if not getattr(getattr(method, "__code__", None), "co_flags", 0) & DEFERRED:
        return None
    return TypeError(
        "the body of this test has not run; define it without async and yield, "
        "or use IsolatedAsyncioTestCase"
    )
