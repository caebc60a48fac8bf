"""A client of RabbitMQ (AMQP 0-9-1), without a driver: a key is a queue.

An `enqueue` is published persistently and confirmed by the broker; a `dequeue` takes a
message, and acknowledges it if ACKNOWLEDGE says so. What goes wrong while the queue is
declared is `fail`, because nothing was sent yet, and so is a message that came back
because no queue took it. A refusal without a reason (nack) is `info`, like everything
else.
"""

from __future__ import annotations

import json
import os
import struct
from typing import Any

import squall

KIND = os.environ.get("QUEUE", "quorum")
ACKNOWLEDGE = os.environ.get("ACKNOWLEDGE") == "yes"

# A method is a class and a number.
Method = tuple[int, int]
START, START_OK, TUNE, TUNE_OK = (10, 10), (10, 11), (10, 30), (10, 31)
OPEN, OPEN_OK, CLOSE = (10, 40), (10, 41), (10, 50)
CHANNEL_OPEN, CHANNEL_OPEN_OK, CHANNEL_CLOSE = (20, 10), (20, 11), (20, 40)
DECLARE, DECLARE_OK, SELECT, SELECT_OK = (50, 10), (50, 11), (85, 10), (85, 11)
PUBLISH, RETURN, ACK, NACK = (60, 40), (60, 50), (60, 80), (60, 120)
GET, GET_OK, GET_EMPTY = (60, 70), (60, 71), (60, 72)
# The kinds of frames.
METHOD, HEADER, BODY = 1, 2, 3
DURABLE, MANDATORY, PERSISTENT = b"\x02", b"\x01", 2


def short(text: str) -> bytes:
    data = text.encode()
    return bytes([len(data)]) + data


def long(data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + data


def table(fields: dict[str, str | int]) -> bytes:
    data = b""
    for name, value in fields.items():
        if isinstance(value, str):
            data += short(name) + b"S" + long(value.encode())
        else:
            data += short(name) + b"l" + struct.pack(">q", value)
    return long(data)


@squall.connect
class Connection:
    def __init__(self, node: squall.Node) -> None:
        with node.socket() as connection:
            self.file = connection.makefile("rwb")
        self.declared: set[str] = set()
        self.file.write(b"AMQP\0\0\x09\x01")
        self.file.flush()
        self.expect(START)
        login = table({}) + short("PLAIN") + long(b"\0guest\0guest") + short("en_US")
        self.call(0, START_OK, login, TUNE)
        # One channel, the usual size of frames, and no heartbeats.
        self.send(0, TUNE_OK, struct.pack(">HIH", 1, 131072, 0))
        self.call(0, OPEN, short("/") + b"\0\0", OPEN_OK)
        self.call(1, CHANNEL_OPEN, b"\0", CHANNEL_OPEN_OK)
        self.call(1, SELECT, b"\0", SELECT_OK)

    def exactly(self, size: int) -> bytes:
        """A reply that breaks off must not pass for a shorter one."""
        data = self.file.read(size)
        if len(data) < size:
            raise ConnectionError("the connection was closed")
        return data

    def close(self) -> None:
        self.file.close()

    def frame(self, kind: int, channel: int, body: bytes) -> None:
        self.file.write(struct.pack(">BHI", kind, channel, len(body)) + body + b"\xce")

    def send(self, channel: int, method: Method, arguments: bytes) -> None:
        self.frame(METHOD, channel, struct.pack(">HH", *method) + arguments)
        self.file.flush()

    def receive(self) -> tuple[int, bytes]:
        """The kind and the content of the next frame."""
        kind, _, size = struct.unpack(">BHI", self.exactly(7))
        return kind, self.exactly(size + 1)[:-1]

    def expect(self, *methods: Method) -> tuple[Method, bytes]:
        while True:
            kind, body = self.receive()
            if kind != METHOD:
                continue
            method: Method = struct.unpack(">HH", body[:4])
            if method in methods:
                return method, body[4:]
            if method in (CLOSE, CHANNEL_CLOSE):
                reason = body[7 : 7 + body[6]].decode(errors="replace")
                raise ConnectionError(f"closed by the server: {reason}")

    def call(
        self, channel: int, method: Method, arguments: bytes, *answers: Method
    ) -> tuple[Method, bytes]:
        self.send(channel, method, arguments)
        return self.expect(*answers)

    def content(self) -> bytes:
        """The message that follows a method: its header says how long it is."""
        size, data = struct.unpack(">Q", self.receive()[1][4:12])[0], b""
        while len(data) < size:
            data += self.receive()[1]
        return data

    def queue(self, key: int) -> bytes:
        """Declares the queue at its first use, and returns its encoded name."""
        name = f"q{key}"
        if name not in self.declared:
            fields: dict[str, str | int] = {"x-queue-type": KIND}
            if KIND == "quorum":
                fields["x-quorum-initial-group-size"] = 3
            arguments = b"\0\0" + short(name) + DURABLE + table(fields)
            try:
                self.call(1, DECLARE, arguments, DECLARE_OK)
            except OSError as error:
                raise squall.Fail(f"declare: {error}", closed=True) from error
            self.declared.add(name)
        return short(name)


@squall.handle("queue.enqueue")
def enqueue(rabbit: Connection, op: squall.Op) -> None:
    data = json.dumps(op.value).encode()
    # A mandatory message comes back if no queue takes it.
    arguments = b"\0\0" + short("") + rabbit.queue(op.key) + MANDATORY
    rabbit.frame(METHOD, 1, struct.pack(">HH", *PUBLISH) + arguments)
    rabbit.frame(HEADER, 1, struct.pack(">HHQHB", 60, 0, len(data), 0x1000, PERSISTENT))
    rabbit.frame(BODY, 1, data)
    rabbit.file.flush()
    method, _ = rabbit.expect(ACK, NACK, RETURN)
    if method == RETURN:
        rabbit.content()
        rabbit.expect(ACK, NACK)
        raise squall.Fail("no queue took it")
    if method == NACK:
        raise squall.Info("the broker did not confirm it")


@squall.handle("queue.dequeue")
def dequeue(rabbit: Connection, op: squall.Op) -> Any:
    no_ack = b"\0" if ACKNOWLEDGE else b"\x01"
    arguments = b"\0\0" + rabbit.queue(op.key) + no_ack
    method, delivery = rabbit.call(1, GET, arguments, GET_OK, GET_EMPTY)
    if method == GET_EMPTY:
        return None
    element = json.loads(rabbit.content())
    if ACKNOWLEDGE:  # has no answer: if it is lost, the message comes again
        rabbit.send(1, ACK, delivery[:8] + b"\0")
    return element


squall.main()
