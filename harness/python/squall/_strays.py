"""Finds the exceptions that Python would only print, or drop: those of threads, and of tasks, futures and pools that nobody asks."""

from __future__ import annotations

import gc
import os
import sys
import threading
import weakref
from collections.abc import Callable
from typing import Any

from ._errors import is_own
from ._unread import Unread, was_raised


class Strays:
    """Tells `report` of each such exception, and `cancelled` of the place of a final check's task that never ended."""

    def __init__(
        self,
        report: Callable[[BaseException | None], None],
        cancelled: Callable[[str], None],
    ) -> None:
        self.report, self.cancelled = report, cancelled
        self.in_final_check = False
        # Importing these modules would slow the start of every client, so each is watched once the client has imported it.
        self.unwatched = {
            "threading": self.watch_threads,
            "asyncio": self.watch_tasks,
            "concurrent.futures": self.watch_futures,
            "multiprocessing.pool": self.watch_pools,
        }
        self.tasks: weakref.WeakSet[Any] = weakref.WeakSet()
        self.unread = Unread(report)

    def watch(self) -> None:
        for name in [name for name in self.unwatched if name in sys.modules]:
            self.unwatched.pop(name)()
        sys.meta_path.insert(0, self)

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Any:
        """As a finder of modules it watches those that a function imports, before that can use them."""
        watch = self.unwatched.pop(name, None)
        if watch is None:
            return None
        from importlib.util import find_spec

        spec: Any = find_spec(name)
        execute = spec.loader.exec_module

        def exec_module(module: Any) -> None:
            execute(module)
            if module.__name__ == name:
                watch()

        spec.loader.exec_module = exec_module
        return spec

    def report_raised(self, error: object) -> None:
        if isinstance(error, BaseException) and was_raised(error):
            self.report(error)

    def report_unretrieved(self) -> None:
        """Tasks and futures tell by themselves only when they are collected."""
        if self.tasks or self.unread.holders:
            gc.collect()
        for task in _listed(self.tasks):
            if getattr(task, "_log_traceback", False):
                self.report_raised(task.exception())
        self.unread.release_all()

    def watch_threads(self) -> None:
        usual = threading.excepthook

        def hook(failure: threading.ExceptHookArgs) -> None:
            usual(failure)
            self.report(failure.exc_value)

        threading.excepthook = hook

    def watch_tasks(self) -> None:
        import asyncio

        def handled(_: None, loop: object, *contexts: dict[str, Any]) -> None:
            for error in (context.get("exception") for context in contexts):
                if isinstance(error, Exception):
                    self.report_raised(error)

        def created(task: object, *arguments: object) -> None:
            if task is not None:
                self.tasks.add(task)

        def before_cancelling(usual: Callable[[Any], None]) -> Callable[[Any], None]:
            def cancel(loop: Any) -> None:
                for task in asyncio.all_tasks(loop) if self.in_final_check else ():
                    code = getattr(task.get_coro(), "cr_code", None)
                    if code and is_own(code.co_filename):
                        file = os.path.abspath(code.co_filename)
                        self.cancelled(f"{file}:{code.co_firstlineno}")
                usual(loop)

            return cancel

        loops = asyncio.BaseEventLoop
        _after(loops, "default_exception_handler", handled)
        _after(loops, "create_task", created)
        runners = vars(asyncio.runners)
        if "_cancel_all_tasks" in runners:
            runners["_cancel_all_tasks"] = before_cancelling(
                runners["_cancel_all_tasks"]
            )

    def watch_futures(self) -> None:
        self.unread.watch_futures(sys.modules["concurrent.futures"])

    def watch_pools(self) -> None:
        self.unread.watch_pools(sys.modules["multiprocessing.pool"])


def _listed(items: weakref.WeakSet[Any]) -> list[Any]:
    """Another thread may add to the set meanwhile."""
    while True:
        try:
            return list(items)
        except RuntimeError:
            continue


def _after(owner: type, method: str, then: Callable[..., None]) -> None:
    """Calls `then` with the result and the arguments of each call of a method. If that raises, the result is `None`."""
    usual = getattr(owner, method)

    def wrapped(*arguments: Any, **named: Any) -> Any:
        result = None
        try:
            result = usual(*arguments, **named)
            return result
        finally:
            then(result, *arguments)

    setattr(owner, method, wrapped)
