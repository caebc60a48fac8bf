"""Operations, while they run and afterwards."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from typing import Any, TypeVar

from . import _attempt
from ._errors import Info, describe, is_driver_error, note_own_source

T = TypeVar("T")


class Op:
    """An operation. The fields from `outcome` on are set only in a history."""

    __slots__ = ("f", "key", "message", "meta", "value")

    def __init__(self, message: dict[str, Any]) -> None:
        self.message = message
        self.f: str = message["f"]
        self.key: Any = message.get("key")
        self.value: Any = message.get("value")
        #: Recorded with the answer: `revision`, `node`, or anything else.
        self.meta: dict[str, Any] = message.get("meta") or {}

    @property
    def outcome(self) -> str:
        """`ok`, `fail` or `info`."""
        return str(self.message["outcome"])

    @property
    def result(self) -> Any:
        """What its function returned; `None` unless the outcome is `ok`."""
        return self.message.get("result")

    @property
    def process(self) -> int:
        return int(self.message["process"])

    @property
    def start(self) -> int:
        """Nanoseconds since the run began."""
        return int(self.message["start"])

    @property
    def end(self) -> int:
        """The time of the answer. After `info` the operation may take effect later."""
        return int(self.message["end"])

    def retry(self, attempt: Callable[[], T], times: int = 3, pause: float = 0.3) -> T:
        """Calls `attempt` until it returns, and records each try in `meta.attempts`."""
        attempts: list[dict[str, str]] = self.meta.setdefault("attempts", [])
        # What the operation did before the first try may have had an effect.
        current = _attempt.attempt
        was_connected, may_have_sent = current.connected, False
        for left in reversed(range(times)):
            current.connected, has_failed = was_connected, False
            try:
                result = attempt()
            except Exception as error:
                if not is_driver_error(error):
                    raise
                note_own_source(error, self.meta)
                has_failed = _attempt.is_certain(error)
                outcome = "fail" if has_failed else "info"
                attempts.append({"outcome": outcome, "error": describe(error)})
                if left:
                    time.sleep(pause)
                elif any(earlier["outcome"] != "fail" for earlier in attempts):
                    raise Info(describe(error)) from error
                else:
                    raise
            else:
                attempts.append({"outcome": "ok"})
                return result
            finally:
                may_have_sent |= not has_failed
                current.connected = was_connected or may_have_sent
        raise TypeError(f"`times` must be at least 1, not {times}")

    def __repr__(self) -> str:
        return f"{self.f}({self.key!r}, {self.value!r})"


class History(list[Op]):
    """The operations of a run, in the order in which they began."""

    # The operations of the workload, if known. A misspelt one would make a check pass.
    _names: tuple[str, ...] | None = None

    def of(self, f: str, *outcomes: str) -> History:
        """The operations named `f`; with `outcomes`, only those that ended so.

        It raises `TypeError` if the workload has no such operation.
        """
        if self._names is not None and f not in self._names:
            known = ", ".join(self._names)
            raise TypeError(f"no operation is named `{f}`; there are: {known}")
        if not set(outcomes) <= {"ok", "fail", "info"}:
            raise TypeError(f"outcomes are ok, fail and info, not {outcomes}")
        named = (op for op in self if op.f == f)
        kept = (op for op in named if not outcomes or op.outcome in outcomes)
        return history_of(kept, self._names)


def history_of(ops: Iterable[Op], names: tuple[str, ...] | None) -> History:
    """A history that knows the names of its workload's operations."""
    history = History(ops)
    history._names = names
    return history
