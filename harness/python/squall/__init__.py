"""Clients and workloads for squall, and squall itself as a library for tests.

A client is a script that registers functions with the decorators and calls `main()`.
Tests call `run()` and `check()`. See docs/python.md in squall's repository.
"""

from ._errors import Fail, Info, SquallError
from ._history import History, Op
from ._protocol import always, main, sometimes
from ._results import Result, Violation
from ._runner import check, run
from ._workload import (
    Draw,
    Model,
    Node,
    Response,
    connect,
    eventually,
    final,
    handle,
    model,
    nodes,
    operation,
    options,
    setup,
)

__all__ = [
    "Draw",
    "Fail",
    "History",
    "Info",
    "Model",
    "Node",
    "Op",
    "Response",
    "Result",
    "SquallError",
    "Violation",
    "always",
    "check",
    "connect",
    "eventually",
    "final",
    "handle",
    "main",
    "model",
    "nodes",
    "operation",
    "options",
    "run",
    "setup",
    "sometimes",
]
