"""Listens to the result object of the outermost suite, whichever runner made it."""

from __future__ import annotations

import os
import re
import sys
import traceback
from contextlib import ExitStack, suppress
from functools import wraps
from typing import Any

from . import STARTED, bodies, lines, withheld

OUTCOMES = {
    "addSuccess": "passed",
    "addSkip": "skipped",
    "addExpectedFailure": "skipped",
    "addUnexpectedSuccess": "failed",
    "addFailure": "failed",
    "addError": "failed",
    "addSubTest": "failed",
}


class Listener:
    def __init__(self) -> None:
        # A case starts when the one before it stops, because fixtures run ahead of `startTest`.
        self.start = lines.now()
        self.names: dict[str, int] = {}
        self.is_called = False
        self.script = os.path.splitext(os.path.basename(sys.argv[0]))[0]

    def attach(self, result: Any, method: str, undo: ExitStack) -> None:
        original = getattr(result, method)

        def listen(*arguments: Any, **named: Any) -> Any:
            # One method of a result may call another.
            was_called, self.is_called = self.is_called, True
            if not was_called:
                with suppress(Exception):
                    self.record(method, *arguments, *named.values())
                    if method == "addSuccess" and result.buffer:
                        withheld.pass_on(result._stdout_buffer.getvalue())
                        withheld.pass_on(result._stderr_buffer.getvalue())
            try:
                return original(*arguments, **named)
            finally:
                self.is_called = was_called

        if method in vars(result):
            undo.callback(setattr, result, method, original)
        else:
            undo.callback(vars(result).pop, method, None)
        setattr(result, method, listen)

    def record(self, method: str, test: Any, *details: Any) -> None:
        if method == "stopTest":
            self.start = lines.now()
            return
        if method == "addSubTest":
            if details[1] is None:
                return
            test, details = details[0], details[1:]
        error, output = None, ""
        if method == "addUnexpectedSuccess":
            error = Exception("unexpected success")
        elif OUTCOMES[method] == "failed":
            error = details[0][1]
            with suppress(Exception):
                output = "".join(traceback.format_exception(*details[0]))
        # A test may keep a value of its own in `self.id`.
        name = re.sub(r" at 0x\w+", "", type(test).id(test)).replace(
            "__main__", self.script
        )
        count = self.names[name] = self.names.get(name, 0) + 1
        if count > 1:
            name += f" #{count}"
        start = STARTED if type(test).__name__ == "_FailedTest" else self.start
        lines.write("unittest", name, start, OUTCOMES[method], error, output)


def install(module: Any) -> None:
    original = module.TestSuite.run

    @wraps(original)
    def run(self: Any, result: Any, *arguments: Any, **named: Any) -> Any:
        with ExitStack() as undo:
            if not lines.is_testing:
                undo.enter_context(lines.testing())
                if getattr(result, "buffer", False):
                    withheld.watch_threads()
                listener = Listener()
                for method in (*OUTCOMES, "stopTest"):
                    with suppress(Exception):
                        listener.attach(result, method, undo)
            return original(self, result, *arguments, **named)

    module.TestSuite.run = run
    bodies.demand_that_they_run(module.case.TestCase)
