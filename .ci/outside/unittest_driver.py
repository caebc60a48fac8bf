"""Runs one of CPython's test modules and reports in the format of `go test -v`, so that one parser reads both.

Usage: unittest_driver.py MODULE PATTERN [FILE]. Runs the tests whose names match PATTERN, except those listed in FILE.
"""

import gc
import importlib
import os
import re
import sys
import unittest
from collections.abc import Iterator

# A VM socket is not confined by a network namespace.
NEVER = re.compile("VSOCK")


def flatten(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for test in suite:
        if isinstance(test, unittest.TestSuite):
            yield from flatten(test)
        else:
            yield test


def name_of(test: unittest.TestCase) -> str:
    return ".".join(test.id().split(" ")[0].split(".")[2:])


class Reporter(unittest.TestResult):
    """Writes each outcome at once, because a test may end the process."""

    def __init__(self) -> None:
        super().__init__()
        # Tests redirect and close the standard streams.
        self.output = os.dup(1)
        self.process = os.getpid()

    def say(self, text: str) -> None:
        if os.getpid() == self.process:
            os.write(self.output, f"\n{text}\n".encode(errors="replace"))

    def startTest(self, test: unittest.TestCase) -> None:
        super().startTest(test)
        # Many tests collect garbage, which takes seconds once a failed test has left millions of objects behind.
        gc.freeze()
        for found in (self.errors, self.failures, self.skipped):
            found.clear()
        self.say(f"=== RUN   {name_of(test)}")

    def stopTest(self, test: unittest.TestCase) -> None:
        super().stopTest(test)
        problems = [text for _, text in self.errors + self.failures]
        skipped = [why for which, why in self.skipped if which is test]
        outcome = "FAIL" if problems else "SKIP" if skipped else "PASS"
        self.say("\n".join([*problems, *skipped, f"--- {outcome}: {name_of(test)} "]))


def main() -> None:
    module, pattern, *rest = sys.argv[1:]
    done: set[str] = set()
    for path in rest:
        with open(path) as file:
            done.update(file.read().split())
    del sys.argv[1:]
    support = importlib.import_module("test.support")
    vars(support).update(use_resources=[], verbose=0)
    found = flatten(
        unittest.defaultTestLoader.loadTestsFromModule(
            importlib.import_module(f"test.{module}")
        )
    )
    wanted = [
        t for t in found if re.search(pattern, name_of(t)) and not NEVER.search(t.id())
    ]
    reporter = Reporter()
    unittest.TestSuite(t for t in wanted if name_of(t) not in done).run(reporter)
    reporter.say("PASS")
    os._exit(0)


if __name__ == "__main__":
    main()
