"""The decorators, and what their functions receive."""

from __future__ import annotations

import json
import random
import socket
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

from ._attempt import attempt, note_connected, note_connecting, refusal
from ._errors import Info
from ._history import History, Op

if TYPE_CHECKING:
    import ssl

Handler = Callable[[Any, Op], Any]
Step = Callable[[Any, Op], Any]
H = TypeVar("H", bound=Handler)
C = TypeVar("C", bound=Callable[..., Any])

_WORKERS_MAX = 10_000
_ORIGINALS_MAX = 10_000

#: The options of the target. They are filled in before any function is called.
options: dict[str, Any] = {}


class Response(NamedTuple):
    status: int
    body: bytes

    def json(self) -> Any:
        return json.loads(self.body)


class Node:
    """A node, as one process of the run sees it."""

    def __init__(self, about: dict[str, Any], bind: str = "") -> None:
        self.name: str = about["name"]
        self.role: str | None = about.get("role")
        self.host: str = about["address"]
        self.ports: dict[str, int] = about.get("ports", {})
        self.port: int = about.get("port") or self.ports.get("client", 0)
        #: The address to connect from, if the driver can; it is optional.
        self.bind = bind

    def socket(self, timeout: float | None = 2, port: int = 0) -> socket.socket:
        """Connects. It raises `Fail` if the first connection of an operation fails."""
        bind = self.bind or attempt.bind
        source = (bind, 0) if bind else None
        note_connecting()
        attempt.is_connecting = True
        try:
            to = (self.host, port or self.port)
            made = socket.create_connection(to, timeout, source)
        except OSError as error:
            text = f"no connection to {self.name}: {error}"
            if attempt.connected:
                raise Info(text) from error
            raise refusal(text) from error
        finally:
            attempt.is_connecting = False
        note_connected(made)
        made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return made

    def http(
        self,
        method: str,
        path: str,
        body: Any = None,
        headers: dict[str, str] | None = None,
        timeout: float = 2,
        port: int = 0,
        tls: ssl.SSLContext | None = None,
    ) -> Response:
        """One request on a new connection. A status from 500 on raises `Info`.

        A body other than text or bytes is sent as JSON. With `tls` it uses HTTPS.
        """
        import http.client

        if not isinstance(body, (str, bytes, type(None))):
            body = json.dumps(body)
            headers = {"Content-Type": "application/json", **(headers or {})}
        connection = http.client.HTTPConnection(self.host, port or self.port)
        connection.sock = self.socket(timeout, port)
        try:
            if tls:
                connection.sock = tls.wrap_socket(
                    connection.sock, server_hostname=self.name
                )
            connection.request(method, path, body, headers or {})
            reply = connection.getresponse()
            response = Response(reply.status, reply.read())
        finally:
            connection.close()
        if response.status >= 500:
            raise Info(f"{response.status} {response.body.decode(errors='replace')}")
        return response

    def __repr__(self) -> str:
        return f"Node({self.name!r})"


class Draw(random.Random):
    """The random numbers of one operation, which follow from the run's seed."""

    #: The worker, from 0, and how many operations it had before.
    worker: int = 0
    index: int = 0

    @property
    def unique(self) -> int:
        """A number that no other operation of the run has."""
        return (self.index + 1) * _WORKERS_MAX + self.worker


class Model:
    """A sequential specification; see `model`."""

    def __init__(self, initial: Any, step: Step) -> None:
        self.initial, self.step = initial, step
        # The states that JSON changes, as the model has returned them, by their text.
        self._originals: dict[str, Any] = {}
        #: How that has changed a result since the last `init`. The author may rely on it, or not.
        self.doubt: str | None = None

    def answer(self, request: dict[str, Any]) -> list[Any]:
        """The states that are possible after a request `init` or `step`."""
        if request["type"] == "init":
            states, self._originals, self.doubt = [self.initial], {}, None
        else:
            states = self._checked_successors(request["state"], request["operation"])
        for state in states if len(self._originals) < _ORIGINALS_MAX else ():
            text = _text(state)
            if text != json.dumps(state) or json.loads(text) != state:
                self._originals[text] = state
        return states

    def _successors(self, state: Any, op: Op) -> list[Any]:
        returned = self.step(state, op)
        pairs = list(returned) if isinstance(returned, Iterator) else [returned]
        if not all(isinstance(pair, tuple) and len(pair) == 2 for pair in pairs):
            raise TypeError(f"a model must return (state, result), not {pairs}")
        # The observed result has been through JSON, which has lists for tuples.
        return [
            state
            for state, result in pairs
            if op.outcome != "ok" or json.loads(json.dumps(result)) == op.result
        ]

    def _checked_successors(self, state: Any, operation: dict[str, Any]) -> list[Any]:
        """A model that looks up a number or a tuple would silently miss it after JSON, and squall sorts the keys of a dict."""
        text = _text(state) if self._originals else ""
        states = self._successors(state, Op(operation))
        if self.doubt or text not in self._originals:
            return states
        import copy

        original = self._originals[text]
        try:
            meant = self._successors(copy.deepcopy(original), Op(operation))
        except Exception:  # noqa: BLE001 - the model relies on the conversion
            return states
        if set(map(_text, meant)) == set(map(_text, states)):
            return meant
        self.doubt = (
            f"the model's state {original!r:.200} comes back from JSON as {text:.200}, which gives "
            "another result; use strings as keys, and lists for tuples and for any order"
        )
        return states


def _text(state: Any) -> str:
    """The same for all states that are equal as JSON."""
    return json.dumps(json.loads(json.dumps(state)), sort_keys=True)


class Operation(NamedTuple):
    key: Callable[[Draw], Any] | None
    value: Callable[[Draw], Any] | None
    weight: float
    read_only: bool


class Registry:
    """Everything that the script has registered."""

    def __init__(self) -> None:
        self.connect: Callable[[Node], Any] = lambda node: node
        self.setup: Callable[[Any], object] = lambda connection: None
        self.handlers: dict[str, Handler] = {}
        self.operations: dict[str, tuple[Handler, Operation]] = {}
        self.eventually: dict[str, Callable[[Any, History], object]] = {}
        self.final: dict[str, Callable[[Any, History], object]] = {}
        self.model: Model | None = None
        self.nodes: list[dict[str, Any]] = []
        #: The decorators that were used, of those of which only the last use counts.
        self.singles: list[str] = []


registry = Registry()


def _check_new(name: object, *tables: dict[str, Any]) -> None:
    if not isinstance(name, str):
        raise TypeError(f"the decorator needs a name in parentheses, not {name!r}")
    if any(name in table for table in tables):
        raise ValueError(f"`{name}` is defined twice")


def nodes(role: str | None = None) -> list[Node]:
    """The nodes of the cluster, or those of one role."""
    found = [Node(n) for n in registry.nodes if role in (None, n.get("role"))]
    if role is not None and not found:
        known = sorted({n["role"] for n in registry.nodes if "role" in n})
        raise LookupError(f"no role is named `{role}`; there are: {known}")
    return found


def connect(function: C) -> C:
    """`function(node)` opens the connection of a process; by default it is the node.

    A method `close` of its result is called when the process ends.
    """
    registry.connect = function
    return function


def setup(function: C) -> C:
    """`function(connection)` runs once before all operations."""
    registry.setup = function
    registry.singles.append("setup")
    return function


def handle(*names: str) -> Callable[[H], H]:
    """`function(connection, op)` does operations of squall's workloads: `set.add`."""

    def register(function: H) -> H:
        for name in names:
            registry.handlers[name] = function
        return function

    for name in names:
        _check_new(name, registry.handlers)
    return register


def operation(
    *,
    key: Callable[[Draw], Any] | None = None,
    value: Callable[[Draw], Any] | None = None,
    weight: float = 1,
    read_only: bool = False,
) -> Callable[[H], H]:
    """`function(connection, op)` is an operation of the workload `own`.

    `key` and `value` draw its arguments. `weight` says how often it is chosen.
    """

    def register(function: H) -> H:
        _check_new(function.__name__, registry.operations)
        drawn = Operation(key, value, weight, read_only)
        registry.operations[function.__name__] = (function, drawn)
        return function

    if not weight > 0:
        raise ValueError(f"`weight` must be above 0, not {weight}")
    return register


def eventually(name: str) -> Callable[[C], C]:
    """`function(connection, history)` must return `True` some time after the faults.

    Until then it returns `False`, a string that says what is wrong, or such a string and
    the operations of the history that it concerns.
    """

    def register(function: C) -> C:
        registry.eventually[name] = function
        return function

    _check_new(name, registry.eventually, registry.final)
    return register


def final(function: C) -> C:
    """`function(connection, history)` runs at the end, and asserts with `always`."""
    _check_new(function.__name__, registry.eventually, registry.final)
    registry.final[function.__name__] = function
    return function


def model(*, initial: Any) -> Callable[[Step], Model]:
    """`function(state, op)` returns the next state and the result of `op`.

    If several pairs are possible, it yields each. Every key starts at `initial`.
    """

    def register(function: Step) -> Model:
        registry.model = Model(initial, function)
        registry.singles.append("model")
        return registry.model

    return register
