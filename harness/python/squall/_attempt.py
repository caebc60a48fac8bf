"""Whether an operation can have had an effect although one of its connections was refused."""

from __future__ import annotations

import threading

from ._errors import Fail


class _Attempt(threading.local):
    #: Whether this thread's current attempt has made a connection already.
    connected = False
    #: `_foreign` when its request began. It stays `None` in a thread of the user's.
    foreign: object = None


attempt = _Attempt()
# Each connection by a thread of the user's replaces this. It may work for any operation.
_foreign = object()


class Refusal(Fail):
    """No connection could be made."""


def begin_request() -> None:
    attempt.connected, attempt.foreign = False, _foreign


def note_connecting() -> None:
    global _foreign
    if attempt.foreign is None:
        _foreign = object()


def is_certain(error: BaseException) -> bool:
    """Whether an attempt that ends with this error had no effect. Other connections may have followed a refusal."""
    if isinstance(error, Refusal):
        return not attempt.connected and attempt.foreign is _foreign
    return isinstance(error, Fail)
