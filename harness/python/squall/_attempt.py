"""Whether an operation can have had an effect although one of its connections was refused."""

from __future__ import annotations

import os
import sys
import threading

from ._errors import Fail, is_package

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


class _Attempt(threading.local):
    #: Whether this thread's current attempt has made a connection already.
    connected = False
    #: Whether it serves requests, and is no thread of the user's.
    is_serving = False
    #: Whether the package itself is connecting.
    is_connecting = False
    #: Whether its process has a connection that outlasts a request, on which any operation may have sent something.
    has_connection = False


attempt = _Attempt()
# A thread of the user's may work for any operation, also after its end. So once one connects, no refusal is certain.
_others_connect = False


def refusal(text: str) -> Fail:
    """The error of a connection that could not be made. It names its process, which may be one of several in a pool."""
    error = Fail(text, closed=True)
    vars(error)["_refused_in"] = os.getpid()
    return error


def begin_request() -> None:
    attempt.connected, attempt.is_serving = attempt.has_connection, True


def note_opened(connection: object) -> None:
    """A driver may connect later, or in C, so its object counts as a connection."""
    module = type(connection).__module__.partition(".")[0]
    file = getattr(sys.modules.get(module), "__file__", None) or ""
    is_of_driver = module != __package__ and is_package(file)
    attempt.has_connection = attempt.connected or is_of_driver


def watch_other_ways() -> None:
    def audit(event: str, _arguments: object) -> None:
        if event in _OTHER_WAYS and not attempt.is_connecting:
            note_connecting()
            attempt.connected = True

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
