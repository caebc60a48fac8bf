"""A client of NATS JetStream, without a driver: a set is the messages of a subject.

An `add` is a message published with a request for its acknowledgement; a `read` replays
the subject. An identifier is the sequence number of a message in a work queue, which the
client then consumes. "No responders" (503) is `fail`, because nobody took the message; an
error in an acknowledgement is `info`.
"""

from __future__ import annotations

import json
import os
import uuid
from typing import Any

import squall

PADDING = b" " * int(os.environ.get("PADDING", "0"))
SECOND = 1_000_000_000


def number(text: str | bytes) -> int:
    """A status message or a damaged one may come where a number is expected."""
    try:
        return int(text)
    except ValueError as error:
        raise squall.Info(f"not a number: {text[:100]!r}") from error


def accepted(answer: Any) -> Any:
    if "error" in answer:
        raise squall.Info(answer["error"].get("description"))
    return answer


@squall.connect
class Connection:
    def __init__(self, node: squall.Node) -> None:
        with node.socket() as connection:
            self.file = connection.makefile("rwb")
        self.inbox, self.count = f"_INBOX.{uuid.uuid4().hex}", 0
        self.has_queue = False
        is_clustered = '"cluster":' in self.line()
        self.storage = {"num_replicas": 3 if is_clustered else 1, "storage": "file"}
        self.send(
            'CONNECT {"verbose":false,"pedantic":false,"headers":true,"no_responders":true}'
        )
        self.send(f"SUB {self.inbox}.* 1")
        # Idempotent: every application that uses the stream says that it wants it.
        self.api("STREAM.CREATE.s", name="s", subjects=["s.*"], **self.storage)

    def exactly(self, size: int) -> bytes:
        """A reply that breaks off must not pass for a shorter one."""
        data = self.file.read(size)
        if len(data) < size:
            raise ConnectionError("the connection was closed")
        return data

    def close(self) -> None:
        self.file.close()

    def send(self, line: str, payload: bytes | None = None) -> None:
        body = b"" if payload is None else payload + b"\r\n"
        self.file.write(line.encode() + b"\r\n" + body)
        self.file.flush()

    def line(self) -> str:
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the connection was closed")
        return line[:-2].decode(errors="replace")

    def message(self) -> tuple[list[str], bytes]:
        """The next message: its words (MSG, subject, subscription, ...) and its payload."""
        while True:
            words = self.line().split(" ")
            if words[0] == "PING":
                self.send("PONG")
            elif words[0] == "-ERR":
                raise squall.Info(" ".join(words))
            elif words[0] in ("MSG", "HMSG"):
                body = self.exactly(number(words[-1]) + 2)[:-2]
                if words[0] == "HMSG":
                    if body.startswith(b"NATS/1.0 503"):
                        raise squall.Fail("no responders", closed=True)
                    body = body[number(words[-2]) :]
                if words[1] == "q":
                    self.send(f"PUB {words[3]} 4", b"+ACK")
                return words, body

    def new_subject(self) -> str:
        self.count += 1
        return f"{self.inbox}.{self.count}"

    def request(self, subject: str, payload: bytes) -> Any:
        reply = self.new_subject()
        self.send(f"PUB {subject} {reply} {len(payload)}", payload)
        while True:
            words, body = self.message()
            if words[1] == reply:
                return json.loads(body)

    def api(self, call: str, **config: object) -> None:
        answer = self.request(f"$JS.API.{call}", json.dumps(config).encode())
        if "error" in answer:
            raise squall.Info(f"{call}: {answer['error'].get('description')}")


@squall.handle("set.add")
def add(nats: Connection, op: squall.Op) -> None:
    answer = nats.request(f"s.{op.key}", str(op.value).encode() + PADDING)
    op.meta["revision"] = accepted(answer)["seq"]


@squall.handle("set.read")
def read(nats: Connection, op: squall.Op) -> list[int]:
    """Replays the subject to a new subscription: one with a wildcard gets no messages."""
    deliver, reply = f"{nats.new_subject()}.all", f"{nats.inbox}.made"
    config = {
        "deliver_subject": deliver,
        "deliver_policy": "all",
        "ack_policy": "none",
        "filter_subject": f"s.{op.key}",
        "inactive_threshold": 5 * SECOND,
        "mem_storage": True,
        "num_replicas": 1,
    }
    nats.send(f"SUB {deliver} 2")
    payload = json.dumps({"stream_name": "s", "config": config}).encode()
    nats.send(f"PUB $JS.API.CONSUMER.CREATE.s {reply} {len(payload)}", payload)
    consumer, values, pending = None, [], None
    while consumer is None or pending != 0:
        words, body = nats.message()
        if words[1] == reply:
            consumer = accepted(json.loads(body))
            total = consumer["num_pending"] + consumer["delivered"]["consumer_seq"]
            if pending is None and total == 0:
                pending = 0
        elif words[2] == "2":
            values.append(number(body))
            # The subject for an acknowledgement ends with the delivery's number, a time,
            # and the number of messages that are still to come. Deliveries can be
            # dropped, which is no loss in the stream.
            parts = words[3].split(".")
            if len(parts) < 3:
                raise squall.Info(f"not a delivery: {' '.join(words)}")
            delivery, _, pending = map(number, parts[-3:])
            if delivery != len(values):
                raise squall.Info(
                    f"delivery {delivery} arrived instead of {len(values)}"
                )
    nats.send("UNSUB 2")
    nats.request(f"$JS.API.CONSUMER.DELETE.s.{consumer['name']}", b"")
    return sorted(values)


@squall.handle("ids.generate")
def generate(nats: Connection, op: squall.Op) -> Any:
    """Also consumes messages, so that the work queue is often empty."""
    if not nats.has_queue:
        stream = {
            "name": "q",
            "subjects": ["q"],
            **nats.storage,
            "retention": "workqueue",
        }
        nats.api("STREAM.CREATE.q", **stream)
        config = {"durable_name": "w", "ack_policy": "explicit", "ack_wait": SECOND}
        nats.api("CONSUMER.DURABLE.CREATE.q.w", stream_name="q", config=config)
        nats.has_queue = True
    pull = json.dumps({"batch": 10, "expires": SECOND}).encode()
    nats.send(f"PUB $JS.API.CONSUMER.MSG.NEXT.q.w {nats.inbox}.work {len(pull)}", pull)
    return accepted(nats.request("q", b"0" + PADDING))["seq"]


squall.main()
