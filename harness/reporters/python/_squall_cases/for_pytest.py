"""A pytest plug-in. The process that runs a case reports it, before other plug-ins can hide a failed attempt."""

from __future__ import annotations

import re
import sys
from collections.abc import Generator
from contextlib import suppress
from functools import wraps
from typing import Any

from . import STARTED, lines, withheld
from .bodies import GENERATOR

VERSIONS = range(6, 10)


def write(name: str, start: float, report: Any, error: BaseException | None) -> None:
    if report.failed:
        text = report.longreprtext
        lines.write(
            "pytest",
            name,
            start,
            "failed",
            Exception(text) if error is None else error,
            text,
        )
    else:
        is_skipped = report.skipped or hasattr(report, "wasxfail")
        lines.write("pytest", name, start, "skipped" if is_skipped else "passed")


class Plugin:
    def __init__(self) -> None:
        self.starts: dict[str, float] = {}
        # A shared fixture fails once, and pytest raises the same error for each later case.
        self.fixture_errors: dict[int, tuple[BaseException, float]] = {}
        self.in_body: set[str] = set()
        self.subtest_error: BaseException | None = None
        self.failed_subtests: dict[str, list[str]] = {}
        self.passed: set[str] = set()
        self.hides_warnings = False

    def pytest_sessionstart(self, session: Any) -> Generator[None, Any, None]:
        options = vars(session.config.option)
        self.hides_warnings = any(map(options.get, ("disable_warnings", "no_summary")))
        withheld.watch_threads()
        yield

    def pytest_warning_recorded(self, warning_message: Any) -> None:
        with suppress(Exception):
            if self.hides_warnings:
                kind = warning_message.category.__name__
                withheld.pass_on(f"{kind}: {warning_message.message}")

    def pytest_load_initial_conftests(self) -> Generator[None, Any, None]:
        outcome = yield
        with suppress(Exception):
            if outcome.excinfo:
                lines.write(
                    "pytest", "(conftest)", STARTED, "failed", outcome.excinfo[1]
                )

    def pytest_make_collect_report(self, collector: Any) -> Generator[None, Any, None]:
        start = lines.now()
        with lines.testing():
            outcome = yield
        if outcome.excinfo:
            return
        with suppress(Exception):
            report = outcome.get_result()
            # Every worker of xdist collects everything.
            worker = getattr(collector.config, "workerinput", {}).get("workerid", "gw0")
            if not report.passed and worker == "gw0":
                raised = getattr(getattr(report, "call", None), "excinfo", None)
                error = raised.value if raised else None
                if error is not None and type(error).__name__ == "CollectError":
                    error = error.__cause__ or error
                write(f"{report.nodeid} (collection)", start, report, error)

    def pytest_runtest_protocol(self) -> Generator[None, Any, None]:
        with lines.testing():
            yield

    def pytest_runtest_logstart(self, nodeid: str) -> Generator[None, Any, None]:
        self.starts[nodeid] = lines.now()
        yield

    def pytest_runtest_call(self, item: Any) -> Generator[None, Any, None]:
        self.in_body.add(item.nodeid)
        yield
        self.in_body.discard(item.nodeid)

    def pytest_runtest_makereport(
        self, item: Any, call: Any
    ) -> Generator[None, Any, None]:
        outcome = yield
        if not outcome.excinfo:
            with suppress(Exception):
                self.pass_on_captured(item.nodeid, outcome.get_result())
            with suppress(Exception):
                self.record(
                    item.nodeid,
                    outcome.get_result(),
                    call.excinfo.value if call.excinfo else None,
                )

    def pass_on_captured(self, name: str, report: Any) -> None:
        """The last report of a case has the output of all its phases."""
        if report.when == "call" and report.passed:
            self.passed.add(name)
        elif report.when == "teardown" and name in self.passed:
            self.passed.remove(name)
            for text in (report.capstdout, report.capstderr, report.caplog):
                withheld.pass_on(text)

    def record(self, name: str, report: Any, error: BaseException | None) -> None:
        start = self.starts.get(name, STARTED)
        if name in self.in_body:
            # A subtest gets its name only when it is logged.
            self.subtest_error = error
        elif report.when == "call":
            if not self.failed_subtests.pop(name, None) or report.failed:
                write(name, start, report, error)
        elif report.when == "setup" and not report.passed:
            if report.failed and error is not None:
                _, start = self.fixture_errors.setdefault(id(error), (error, start))
            write(name, start, report, error)
        elif report.failed:
            write(f"{name} (teardown)", start, report, error)

    def pytest_runtest_logreport(self, report: Any) -> Generator[None, Any, None]:
        with suppress(Exception):
            name = report.nodeid
            start = self.starts.get(name, STARTED)
            if name in self.in_body and report.failed:
                label = re.sub(
                    r" at 0x\w+", "", report.head_line[len(report.location[2]) :]
                )
                labels = self.failed_subtests.setdefault(name, [])
                labels.append(label)
                if labels.count(label) > 1:
                    label += f" #{labels.count(label)}"
                write(name + label, start, report, self.subtest_error)
            elif report.when == "???":
                # This is how xdist tells that a worker has crashed.
                lines.write(
                    "pytest", name, start, "failed", Exception(report.longreprtext)
                )
        yield

    def pytest_internalerror(self, excinfo: Any) -> Generator[None, Any, None]:
        with suppress(Exception):
            lines.write("pytest", "(internal error)", STARTED, "failed", excinfo.value)
        yield


def install(module: Any) -> None:
    original = module.get_config
    major = int(sys.modules["_pytest"].__version__.split(".")[0])
    if major not in VERSIONS:
        # Some of its cases may run through unittest, and a part must not look like the whole.
        lines.is_testing = True
        lines.append({"unknown": f"pytest {major}"})
        return
    for name, method in vars(Plugin).items():
        if name.startswith("pytest_"):
            is_wrapper = bool(method.__code__.co_flags & GENERATOR)
            module.hookimpl(hookwrapper=is_wrapper, tryfirst=True)(method)

    @wraps(original)
    def get_config(*arguments: Any, **named: Any) -> Any:
        config = original(*arguments, **named)
        if not lines.is_testing:
            try:
                config.pluginmanager.register(Plugin(), "squall-cases")
            except Exception as error:  # noqa: BLE001 - squall warns of it
                with suppress(OSError):
                    lines.tell_broken("pytest", error)
        return config

    module.get_config = get_config
