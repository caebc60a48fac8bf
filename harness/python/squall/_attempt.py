"""Whether an operation can have had an effect although one of its connections was refused."""

from __future__ import annotations

import os
import threading

from ._errors import Fail


class _Attempt(threading.local):
    #: Whether this thread's current attempt has made a connection already.
    connected = False
    #: Whether it serves requests, and is no thread of the user's.
    is_serving = False


attempt = _Attempt()
# A thread of the user's may work for any operation, also after its end. So once one connects, no refusal is certain.
_others_connect = False


def refusal(text: str) -> Fail:
    """The error of a connection that could not be made. It names its process, which may be one of several in a pool."""
    error = Fail(text, closed=True)
    vars(error)["_refused_in"] = os.getpid()
    return error


def begin_request() -> None:
    attempt.connected, attempt.is_serving = False, True


def note_connecting() -> None:
    global _others_connect
    if not attempt.is_serving:
        _others_connect = True


def is_certain(error: BaseException) -> bool:
    """Whether an attempt that ends with this error had no effect. Other connections may have followed a refusal."""
    process = getattr(error, "_refused_in", None)
    if process is not None:
        is_alone = not _others_connect and process == os.getpid()
        return is_alone and not attempt.connected
    return isinstance(error, Fail)
