"""Whether an operation can have had an effect although one of its connections was refused."""

from __future__ import annotations

import gc
import os
import sys
import threading
import weakref
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any

from ._errors import Fail, is_package

if TYPE_CHECKING:
    from collections.abc import Callable
    from socket import socket

# The audit events by which a program may reach the system without this package.
_OTHER_WAYS = frozenset(
    {
        "http.client.send",
        "os.fork",
        "os.posix_spawn",
        "os.system",
        "socket.connect",
        "socket.sendto",
        "subprocess.Popen",
    }
)
# How far a driver may lie within the object that `@connect` returns.
_DEPTH, _WIDTH = 5, 50


class _Attempt(threading.local):
    #: Whether this thread's current attempt has made a connection already.
    connected = False
    #: Whether it serves requests, and is no thread of the user's.
    is_serving = False
    #: Whether the package itself is connecting.
    is_connecting = False
    #: Whether its process has a connection that outlasts a request, on which any operation may have sent something.
    has_connection = False
    #: The address of its process during an operation. It tells the package's traffic from that of drivers.
    bind = ""

    def __init__(self) -> None:
        #: For each connection of the current request, a test of whether it is still open.
        self.sockets: list[Callable[[], bool]] = []


attempt = _Attempt()
# A thread of the user's may work for any operation, also after its end. So once one connects, no refusal is certain.
_others_connect = False
# The same tests for the connections that have outlived their requests. Any process may use those.
_kept: set[Callable[[], bool]] = set()


def refusal(text: str) -> Fail:
    """The error of a connection that could not be made. It names its process, which may be one of several in a pool."""
    error = Fail(text, closed=True)
    vars(error)["_refused_in"] = os.getpid()
    return error


def is_refusal(error: Fail) -> bool:
    return "_refused_in" in vars(error)


def begin_request(bind: str) -> None:
    attempt.bind = bind
    attempt.connected = attempt.has_connection or _keeps_connection()
    attempt.is_serving = True


def end_request() -> None:
    _kept.update([is_open for is_open in attempt.sockets if is_open()])
    attempt.sockets.clear()


def _keeps_connection() -> bool:
    for is_open in _kept.copy():
        if is_open():
            return True
        _kept.discard(is_open)
    return False


def note_connected(made: socket) -> None:
    attempt.connected, weak = True, weakref.ref(made)
    if attempt.is_serving:
        attempt.sockets.append(lambda: (it := weak()) is not None and it.fileno() >= 0)


def _inode(descriptor: int) -> int | None:
    try:
        return os.fstat(descriptor).st_ino
    except OSError:
        return None


def note_opened(connection: object) -> None:
    is_driver = _is_of_library(connection) or _has_driver(connection, _DEPTH)
    attempt.has_connection = bool(attempt.sockets) or is_driver


def _is_of_library(part: object) -> bool:
    module = type(part).__module__.partition(".")[0]
    file = getattr(sys.modules.get(module), "__file__", None) or ""
    return module != __package__ and is_package(file)


def _has_driver(part: object, depth: int) -> bool:
    """A driver may connect in C, so a library's object that can be closed counts as a connection."""
    closes = any(hasattr(type(part), it) for it in ("close", "closeall", "dispose"))
    if closes and _is_of_library(part):
        return True
    if depth == 0 or isinstance(part, (type, FunctionType, ModuleType)):
        return False
    # These are the items of containers, and the attributes in slots or in a dictionary.
    return any(_has_driver(it, depth - 1) for it in gc.get_referents(part)[:_WIDTH])


def watch_other_ways() -> None:
    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event not in _OTHER_WAYS or attempt.is_connecting:
            return
        note_connecting()
        attempt.connected = True
        if event == "socket.connect" and attempt.is_serving:
            # TLS moves the descriptor into another object.
            descriptor = arguments[0].fileno()
            inode = _inode(descriptor)
            attempt.sockets.append(
                lambda: inode is not None and _inode(descriptor) == inode
            )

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
        return is_alone and not (attempt.connected or _keeps_connection())
    return isinstance(error, Fail)
