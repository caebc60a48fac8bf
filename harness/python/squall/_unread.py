"""Finds the exceptions that futures and pools keep for a caller who never asks. The reporter of test suites shares this file."""

from __future__ import annotations

import itertools
import weakref
from collections.abc import Callable
from typing import Any

# pytest leaves the frames of such modules out of its tracebacks.
__tracebackhide__ = True

_KEPT, _CREATED = "_squall_unread", "_squall_created"


def remote_traceback(error: BaseException) -> str | None:
    """An exception from another process has its traceback as the text of its cause."""
    cause = error.__cause__
    is_remote = type(cause).__name__ in ("_RemoteTraceback", "RemoteTraceback")
    return str(cause).strip().strip('"').strip() + "\n" if is_remote else None


def was_raised(error: BaseException) -> bool:
    """Drivers also put exceptions that were never raised into their futures."""
    return bool(error.__traceback__ or remote_traceback(error))


class Unread:
    """Tells `report` of such an exception when its holder is collected."""

    def __init__(self, report: Callable[[BaseException], None]) -> None:
        self.report = report
        # By their ids, because a subclass may have no hash.
        self.holders: dict[int, weakref.ref[Any]] = {}
        self.clock = itertools.count()
        # When the caller has last received each class of exception.
        self.received: dict[type, int] = {}

    def keep(self, holder: object, error: object) -> None:
        if isinstance(error, BaseException) and was_raised(error):
            # Of several results, an outage must not hide a failed check.
            if not isinstance(vars(holder).get(_KEPT), AssertionError):
                vars(holder)[_KEPT] = error
            self.holders[id(holder)] = weakref.ref(holder)

    def take(self, holder: object) -> BaseException | None:
        self.holders.pop(id(holder), None)
        error: BaseException | None = vars(holder).pop(_KEPT, None)
        return error

    def release(self, holder: object) -> None:
        """A caller that has received one failure of a batch, as from `map`, need not ask for the others like it."""
        error, created = self.take(holder), vars(holder).get(_CREATED, 0)
        if error is not None and self.received.get(type(error), -1) < created:
            self.report(error)

    def release_all(self) -> None:
        for reference in self.holders.copy().values():
            holder = reference()
            if holder is not None:
                self.release(holder)

    def watch_futures(self, module: Any) -> None:
        usual = module.Future.set_exception

        def set_exception(future: object, exception: object) -> None:
            self.keep(future, exception)
            usual(future, exception)

        module.Future.set_exception = set_exception
        self.watch_readers(module.Future, "result", "exception")

    def watch_pools(self, module: Any) -> None:
        def keeping(usual: Callable[..., None]) -> Callable[..., None]:
            def set_result(holder: object, at: int, result: Any) -> None:
                has_succeeded, value = result
                if not has_succeeded and not getattr(holder, "_error_callback", None):
                    self.keep(holder, value)
                usual(holder, at, result)

            return set_result

        results, iterators = module.ApplyResult, module.IMapIterator
        maps = (module.MapResult, module.IMapUnorderedIterator)
        for kind in (results, iterators, *maps):
            kind._set = keeping(kind._set)
        self.watch_readers(results, "get", "successful")
        # The results before the failed one say nothing about it.
        self.watch_readers(iterators, "next", "__next__", must_raise=True)

    def note_reading(self, holder: object) -> None:
        error = self.take(holder)
        if error is not None:
            self.received[type(error)] = next(self.clock)

    def watch_readers(self, kind: Any, *methods: str, must_raise: bool = False) -> None:
        def reading(usual: Callable[..., object]) -> Callable[..., object]:
            def read(holder: object, *arguments: object, **named: object) -> object:
                try:
                    result = usual(holder, *arguments, **named)
                except BaseException:
                    self.note_reading(holder)
                    raise
                if not must_raise:
                    self.note_reading(holder)
                return result

            return read

        create = kind.__init__

        def created(holder: object, *arguments: object, **named: object) -> None:
            vars(holder)[_CREATED] = next(self.clock)
            create(holder, *arguments, **named)

        def collected(holder: object) -> None:
            self.release(holder)

        for method in methods:
            setattr(kind, method, reading(getattr(kind, method)))
        kind.__init__, kind.__del__ = created, collected
