"""The client protocol: a thread for each process, and assertions."""

from __future__ import annotations

import json
import os
import sys
import threading
import time
from collections.abc import Awaitable, Generator, Iterable, Iterator, ValuesView
from queue import SimpleQueue
from typing import Any

from ._attempt import (
    begin_request,
    end_request,
    is_certain,
    is_refusal,
    note_opened,
    watch_other_ways,
)
from ._errors import (
    Fail,
    cut,
    describe,
    follows_driver_error,
    is_driver_error,
    note_own_source,
)
from ._history import History, Op, history_of
from ._late import refuse_late_definitions
from ._strays import Strays
from ._workload import Draw, Node, options, registry

Message = dict[str, Any]

# Operations that change something, and for which `None` is a result.
_NONE_IS_A_RESULT = {"queue.dequeue", "watch.change", "replica.change"}
# squall records no more failures of one property than this.
_FAILURES_MAX = 10
_LATE_SECONDS = 2
_OWN_THREAD = "squall"

_encode = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode
_output: int | None = None
# The garbage collector may report a task while its thread is writing.
_writing = threading.RLock()
# The functions that have returned at least once, each with its kind of object.
_worked: set[tuple[object, object]] = set()
_running = threading.local()
_sent: dict[tuple[str, str, bool], int] = {}


def _send(message: Message) -> None:
    line = (_encode(message) + "\n").encode()
    assert _output is not None
    with _writing:
        try:
            while line:
                line = line[os.write(_output, line) :]
        except BrokenPipeError:
            os._exit(0)


def _send_error() -> None:
    import traceback

    text = traceback.format_exc()
    if isinstance(sys.exc_info()[1], AssertionError):
        text += "To report a bug of the system, use squall.always instead of assert."
    _send({"type": "error", "error": text})


def _has_other_threads() -> bool:
    others = set(threading.enumerate()) - {threading.main_thread()}
    return any(thread.name != _OWN_THREAD for thread in others)


def _report_stray(error: BaseException | None) -> None:
    """Reports an exception that Python would only print. The threads and tasks of drivers end so, which is no error of the test."""
    if error is None or isinstance(error, SystemExit) and not error.code:
        return
    try:
        raise error
    except BaseException:  # noqa: BLE001 - squall reports it with its traceback
        if not follows_driver_error(error):
            _send_error()
    meta: Message = {}
    note_own_source(error, meta)
    if meta:
        _send({"type": "info", "meta": meta})


def _report_cancelled(place: str) -> None:
    raised = "CancelledError: a task of a final check was never awaited"
    _send({"type": "info", "meta": {"raised_in": place, "raised": raised}})


_strays = Strays(_report_stray, _report_cancelled)


def _indexes(ops: list[Op]) -> list[int]:
    return [op.message["index"] for op in ops if "index" in op.message][:20]


def _report(text: str) -> str:
    """Shortens what an `eventually` says. The length stays, because it shows a list that shrinks."""
    if len(text) <= 1000:
        return text
    return f"{text[:950]} … ({len(text)} characters)"


def _assert(kind: str, name: str, holds: bool, details: object, ops: list[Op]) -> None:
    if not isinstance(name, str):
        raise TypeError(f"{kind}() takes a name and then a condition, not {name!r}")
    if _output is None:
        raise RuntimeError(f"{kind}() works only in a client, after squall.main()")
    count = _sent[kind, name, holds] = _sent.get((kind, name, holds), 0) + 1
    if count <= (_FAILURES_MAX if kind == "always" and not holds else 1):
        message = {"type": "assert", "kind": kind, "name": name, "holds": holds}
        _send(
            {**message, "details": cut(str(details), 1000), "operations": _indexes(ops)}
        )


def _truth(kind: str, holds: object) -> bool:
    """A function, a coroutine or a generator is true whatever it would have said."""
    if callable(holds) or isinstance(holds, (Awaitable, Iterator)):
        raise TypeError(f"{kind}() takes the result of a condition, not {holds!r}")
    if isinstance(holds, (list, tuple, set, frozenset, ValuesView)) and any(
        item is False for item in holds
    ):
        raise TypeError(
            f"{kind}() takes one result, but {cut(repr(holds), 200)} is true although it "
            "contains False; use all(), and pass a reason as the next argument"
        )
    return bool(holds)


def always(
    name: str, holds: object, details: object = "", ops: Iterable[Op] = ()
) -> None:
    """Asserts a property; the run is invalid if it is ever false.

    `details` explain a violation, and `ops` are the operations of a history that show it.
    """
    current: Op | None = getattr(_running, "op", None)
    is_true = _truth("always", holds)
    if not is_true and current is not None:
        current.meta.setdefault("violated", []).append(name)
    _assert(
        "always",
        name,
        is_true,
        "" if is_true else details,
        [] if is_true else list(ops),
    )


def sometimes(name: str, holds: object) -> None:
    """Asserts that the run reaches a situation; it is unknown if this is never true."""
    _assert("sometimes", name, _truth("sometimes", holds), "", [])


class _Process:
    """One connection, and the thread that serves its requests in order."""

    def __init__(self) -> None:
        self.requests: SimpleQueue[Message] = SimpleQueue()
        self.connection: Any = None
        self.history = History()
        threading.Thread(target=self.serve, name=_OWN_THREAD, daemon=True).start()

    def serve(self) -> None:
        bind = ""
        while (request := self.requests.get())["type"] != "close":
            _running.op, bind = None, request.get("bind", bind)
            begin_request(bind if request["type"] == "invoke" else "")
            try:
                answer = self.answer(request)
                end_request()
                if _running.op is not None and _running.op.meta:
                    answer["meta"] = {**_running.op.meta, **answer.get("meta", {})}
                answer["process"], answer["id"] = request["process"], request["id"]
                _send(answer)
            except BaseException:  # noqa: BLE001 - squall reports it with its traceback
                _send_error()
        try:
            getattr(self.connection, "close", lambda: None)()
        except Exception as error:  # noqa: BLE001 - a broken connection may not close
            if not is_driver_error(error):
                _send_error()

    def answer(self, request: Message) -> Message:
        function = (request.get("on"), request.get("f"))
        try:
            answer = self.perform(request)
        except Fail as error:
            if not is_driver_error(error):
                raise
            if request["type"] == "invoke" and not is_certain(error):
                return {"type": "info", "error": describe(error)}
            answer = {"type": "fail", "error": describe(error), "closed": error.closed}
            return {**answer, "refused": True} if is_refusal(error) else answer
        except Exception as error:
            if not is_driver_error(error, has_worked=function in _worked):
                raise
            outcome = "fail" if request["type"] in ("open", "setup") else "info"
            answer = {"type": outcome, "error": describe(error)}
            meta: Message = {}
            note_own_source(error, meta)
            return {**answer, "meta": meta} if meta else answer
        if request["type"] == "invoke":
            _worked.add(function)
        return answer

    def perform(self, request: Message) -> Message:
        kind = request["type"]
        if kind == "invoke":
            return self.invoke(request)
        if kind == "evaluate":
            return {"type": "ok", "value": self.evaluate(request["name"])}
        if kind == "open":
            known = (node for node in registry.nodes if node["name"] == request["node"])
            own = {
                "name": request["node"],
                "address": request["host"],
                "port": request["port"],
            }
            node = Node({**next(known, {}), **own}, request.get("bind", ""))
            self.connection = registry.connect(node)
            note_opened(self.connection)
        elif kind == "setup":
            if isinstance(registry.setup(self.connection), (Awaitable, Generator)):
                raise TypeError(
                    "the body of @setup has not run; define it without async and yield"
                )
        else:
            self.history.extend(map(Op, request["operations"]))
        return {"type": "ok"}

    def invoke(self, request: Message) -> Message:
        op = _running.op = Op(request)
        on = request["on"]
        if on == "own":
            return {
                "type": "ok",
                "value": registry.operations[op.f][0](self.connection, op),
            }
        name = op.f if on == "register" else f"{on}.{op.f}"
        if name == "write" and op.value is None and "delete" in registry.handlers:
            name = "delete"
        if name not in registry.handlers:
            raise NotImplementedError(f'no function has @squall.handle("{name}")')
        value = registry.handlers[name](self.connection, op)
        if (
            value is None
            and not request.get("read_only")
            and name not in _NONE_IS_A_RESULT
        ):
            return {"type": "ok"}
        return {"type": "ok", "value": value}

    def evaluate(self, name: str) -> object:
        function = registry.final.get(name) or registry.eventually[name]
        history = history_of(self.history, tuple(registry.operations))
        before = sum(_sent.values())
        _strays.in_final_check |= name in registry.final
        result = function(self.connection, history)
        if name in registry.final and result is not None:
            raise TypeError(
                f"`{name}` returned {result!r}; a final check asserts with always()"
            )
        if name in registry.eventually:
            return _answer_of_eventually(name, result)
        # The run ends after the final checks, so a thread that nobody joins would assert too late.
        end = time.monotonic() + _LATE_SECONDS
        is_last = name == list(registry.final)[-1]
        while is_last and _has_other_threads() and time.monotonic() < end:
            time.sleep(0.01)
        if is_last:
            _strays.report_unretrieved()
        return {"asserted": sum(_sent.values()) > before}


def _answer_of_eventually(name: str, result: object) -> object:
    if isinstance(result, bool):
        return result
    if isinstance(result, str):
        return _report(result)
    if isinstance(result, tuple) and len(result) == 2:
        details, ops = result
        ops = list(ops) if isinstance(ops, Iterable) else [None]
        if isinstance(details, str) and all(isinstance(op, Op) for op in ops):
            return {"details": _report(details), "operations": _indexes(ops)}
    raise TypeError(
        f"`{name}` returned {result!r}, not True, False, a string, "
        "or a string and a list of operations"
    )


def _hello(request: Message) -> Message:
    refuse_late_definitions()
    # Only a client can have too many: a test may define a model for each `check`.
    for name in registry.singles:
        if registry.singles.count(name) > 1:
            raise ValueError(f"@{name} is used twice, but only one can run; merge them")
    options.update(request.get("options", {}))
    registry.nodes = request.get("nodes", [])
    answer = {
        "type": "hello",
        "protocol": 1,
        "client": os.path.basename(sys.argv[0]),
        "supports": list(registry.handlers),
    }
    if registry.operations or registry.eventually or registry.final or registry.model:
        answer["own"] = {
            "operations": list(registry.operations),
            "eventually": list(registry.eventually),
            "final": list(registry.final),
            "model": registry.model is not None,
        }
    return answer


def _generate(request: Message) -> Message:
    draw = Draw(request["seed"])
    draw.worker, draw.index = request["worker"], request["index"]
    weights = [drawn.weight for _, drawn in registry.operations.values()]
    [f] = draw.choices(list(registry.operations), weights)
    # The functions that draw a key may count, so they do not run for an operation that is discarded.
    if f not in request.get("only", [f]):
        return {"f": f}
    _, drawn = registry.operations[f]
    key, value = (make and make(draw) for make in (drawn.key, drawn.value))
    return {"f": f, "key": key, "value": value, "read_only": drawn.read_only}


def _dispatch(request: Message, processes: dict[int, _Process]) -> None:
    """Passes a request to its process, or answers it. Unknown messages are ignored."""
    kind = request.get("type")
    if kind == "open":
        processes[request["process"]] = _Process()
    if kind in ("invoke", "open", "setup", "history", "evaluate"):
        processes[request["process"]].requests.put(request)
    elif kind == "close" and request["process"] in processes:
        processes.pop(request["process"]).requests.put(request)
    elif kind == "hello":
        _send(_hello(request))
    elif kind in ("generate", "init", "step"):
        model = registry.model if kind != "generate" else None
        value = model.answer(request) if model else _generate(request)
        _send(
            {
                "type": "ok",
                "process": request["process"],
                "id": request["id"],
                "value": value,
                **({"doubt": model.doubt} if model and model.doubt else {}),
            }
        )


def main() -> None:
    """Serves squall's requests until its input ends. `print` goes to the client's log."""
    global _output
    _output = os.dup(1)
    os.dup2(2, 1)
    sys.stdout.flush()
    sys.stdout = sys.stderr
    _strays.watch()
    watch_other_ways()
    processes: dict[int, _Process] = {}
    decode = json.JSONDecoder().decode
    for line in sys.stdin.buffer:
        try:
            if line.strip():
                _dispatch(decode(line.decode()), processes)
        except Exception:  # noqa: BLE001 - squall reports it with its traceback
            _send_error()
    # Threads of drivers could keep the program alive.
    sys.stderr.flush()
    os._exit(0)
