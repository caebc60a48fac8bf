"""Whether an operation can have had an effect although one of its connections was refused."""

from __future__ import annotations

import os
import sys
import threading
import weakref
from types import ModuleType
from typing import TYPE_CHECKING

from ._errors import Fail, is_package

if TYPE_CHECKING:
    from socket import socket

# The audit events by which a program may reach the system without this package.
_OTHER_WAYS = frozenset(
    {
        "os.fork",
        "os.posix_spawn",
        "os.system",
        "socket.connect",
        "socket.sendto",
        "subprocess.Popen",
    }
)
# How far a driver may lie within the object that `@connect` returns.
_DEPTH = 4


class _Attempt(threading.local):
    #: Whether this thread's current attempt has made a connection already.
    connected = False
    #: Whether it serves requests, and is no thread of the user's.
    is_serving = False
    #: Whether the package itself is connecting.
    is_connecting = False
    #: Whether its process has a connection that outlasts a request, on which any operation may have sent something.
    has_connection = False
    #: The package's connections of the current request.
    sockets: tuple[weakref.ref[socket], ...] = ()


attempt = _Attempt()
# A thread of the user's may work for any operation, and a library may keep its connection for any. So once one of them
# connects, no refusal is certain.
_others_connect = False


def refusal(text: str) -> Fail:
    """The error of a connection that could not be made. It names its process, which may be one of several in a pool."""
    error = Fail(text, closed=True)
    vars(error)["_refused_in"] = os.getpid()
    return error


def begin_request() -> None:
    kept = filter(None, (it() for it in attempt.sockets))
    attempt.has_connection |= any(it.fileno() >= 0 for it in kept)
    attempt.connected, attempt.is_serving = attempt.has_connection, True
    attempt.sockets = ()


def note_connected(made: socket) -> None:
    attempt.connected = True
    if attempt.is_serving:
        attempt.sockets += (weakref.ref(made),)


def note_opened(connection: object) -> None:
    attempt.has_connection = attempt.connected or _has_driver(connection, _DEPTH)


def _has_driver(part: object, depth: int) -> bool:
    """A driver may connect in C, so its object counts as a connection."""
    module = type(part).__module__.partition(".")[0]
    if module == __package__ or isinstance(part, (type, ModuleType)):
        return False
    if is_package(getattr(sys.modules.get(module), "__file__", None) or ""):
        return True
    if isinstance(part, (tuple, list, set, frozenset)):
        parts = list(part)
    else:
        members = part if isinstance(part, dict) else getattr(part, "__dict__", {})
        parts = list(members.values())
    return depth > 0 and any(_has_driver(it, depth - 1) for it in parts)


def watch_other_ways() -> None:
    def audit(event: str, _arguments: object) -> None:
        global _others_connect
        if event == "http.client.send":
            # Its connection may be older than this hook.
            note_connecting()
            attempt.connected = True
        elif event in _OTHER_WAYS and not attempt.is_connecting:
            _others_connect = attempt.connected = True

    sys.addaudithook(audit)


def note_connecting() -> None:
    global _others_connect
    if not attempt.is_serving:
        _others_connect = True


def is_certain(error: BaseException) -> bool:
    """Whether an attempt that ends with this error had no effect. Other connections may have followed a refusal."""
    process = getattr(error, "_refused_in", None)
    if process is not None:
        # Every way to start the processes of a pool imports this module.
        has_pool = "multiprocessing.popen_fork" in sys.modules
        is_alone = not (_others_connect or has_pool) and process == os.getpid()
        return is_alone and not attempt.connected
    return isinstance(error, Fail)
