"""A client of Kafka, without a driver: a set is the messages that begin with its key.

An `add` is a message, and a `read` fetches a partition from its beginning. Only the
leader of a partition takes either, so the client of another node says `fail`.
NOT_ENOUGH_REPLICAS is `fail` too. NOT_LEADER_OR_FOLLOWER for a message is `info`, because
a leader also says it when it is deposed after writing the message; so the node is asked
beforehand whether it leads. Everything else is `info`.
"""

from __future__ import annotations

import os
import struct
from collections.abc import Iterator

import squall

ACKS = -1 if os.environ.get("ACKS", "all") == "all" else int(os.environ["ACKS"])
TOPIC, PARTITIONS, REPLICAS = b"sets", 6, 3
# Requests, and the versions used here.
PRODUCE, FETCH, OFFSETS, CREATE = (0, 3), (1, 4), (2, 1), (19, 2)
EXISTS, NOT_ENOUGH_REPLICAS = 36, 19
# The bytes of a batch before its only record.
BATCH_HEADER = 61
# The bytes of an answer before its error: one topic, its name, one partition, its number.
BEFORE_ERROR = 4 + 2 + len(TOPIC) + 4 + 4


def castagnoli(byte: int) -> int:
    for _ in range(8):
        byte = byte >> 1 ^ (0x82F63B78 if byte & 1 else 0)
    return byte


CRC_TABLE = [castagnoli(byte) for byte in range(256)]


def checksum(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc = crc >> 8 ^ CRC_TABLE[(crc ^ byte) & 0xFF]
    return crc ^ 0xFFFFFFFF


def text(data: bytes) -> bytes:
    return struct.pack(">h", len(data)) + data


def batch(value: bytes) -> bytes:
    """One short record without a key. A length below 64 is one byte: twice the length."""
    record = bytes([0, 0, 0, 1, 2 * len(value)]) + value + b"\0"
    body = struct.pack(">hiqqqhii", 0, 0, 0, 0, -1, -1, -1, 1)
    body += bytes([2 * len(record)]) + record
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, checksum(body)) + body


def values(data: bytes) -> Iterator[tuple[int, bytes]]:
    """The offset and value of each batch; the last batch may be cut off."""
    at = 0
    while at + 12 <= len(data):
        offset, size = struct.unpack_from(">qi", data, at)
        if at + 12 + size > len(data):
            return
        value = at + BATCH_HEADER + 6
        yield offset, data[value : value + data[value - 1] // 2]
        at += 12 + size


def partition_of(key: int) -> bytes:
    """One topic with one partition, as requests name them."""
    return struct.pack(">i", 1) + text(TOPIC) + struct.pack(">ii", 1, key % PARTITIONS)


@squall.connect
class Connection:
    def __init__(self, node: squall.Node) -> None:
        with node.socket(timeout=3) as connection:
            self.file = connection.makefile("rwb")

    def exactly(self, size: int) -> bytes:
        """A reply that breaks off must not pass for a shorter one."""
        data = self.file.read(size)
        if len(data) < size:
            raise ConnectionError("the connection was closed")
        return data

    def close(self) -> None:
        self.file.close()

    def request(self, kind: tuple[int, int], body: bytes) -> bytes:
        """The answer, without its number."""
        message = struct.pack(">hhih", *kind, 1, -1) + body
        self.file.write(struct.pack(">i", len(message)) + message)
        self.file.flush()
        return self.exactly(*struct.unpack(">i", self.exactly(4)))[4:]


@squall.setup
def create_topic(kafka: Connection) -> None:
    topic = text(TOPIC) + struct.pack(">ihii", PARTITIONS, REPLICAS, 0, 0)
    body = struct.pack(">i", 1) + topic + struct.pack(">i?", 10000, False)
    answer = kafka.request(CREATE, body)
    [error] = struct.unpack_from(">h", answer, 4 + 4 + 2 + len(TOPIC))
    if error not in (0, EXISTS):
        raise squall.Fail(f"the topic could not be created: error {error}")


def require_leader(kafka: Connection, key: int) -> None:
    body = struct.pack(">i", -1) + partition_of(key) + struct.pack(">q", -1)
    [error] = struct.unpack_from(">h", kafka.request(OFFSETS, body), BEFORE_ERROR)
    if error:
        partition = key % PARTITIONS
        raise squall.Fail(
            f"this node does not lead partition {partition}: error {error}"
        )


@squall.handle("set.add")
def add(kafka: Connection, op: squall.Op) -> None:
    require_leader(kafka, op.key)
    data = batch(b"%d %d" % (op.key, op.value))
    body = struct.pack(">hhi", -1, ACKS, 2000) + partition_of(op.key)
    answer = kafka.request(PRODUCE, body + struct.pack(">i", len(data)) + data)
    error, offset = struct.unpack_from(">hq", answer, BEFORE_ERROR)
    if error == NOT_ENOUGH_REPLICAS:
        raise squall.Fail("not enough replicas")
    if error:
        raise squall.Info(f"error {error}")
    op.meta["revision"] = offset


@squall.handle("set.read")
def read(kafka: Connection, op: squall.Op) -> list[int]:
    """Everything up to the end that the first answer names."""
    head = struct.pack(">iiiib", -1, 100, 1, 1 << 20, 0) + partition_of(op.key)
    prefix, found = b"%d " % op.key, []
    position, end = 0, None
    while end is None or position < end:
        answer = kafka.request(FETCH, head + struct.pack(">qi", position, 1 << 20))
        error, mark, _, aborted = struct.unpack_from(">hqqi", answer, 4 + BEFORE_ERROR)
        if error:
            raise squall.Fail(f"error {error}")
        end = mark if end is None else end
        batches = answer[4 + BEFORE_ERROR + 22 + 16 * max(aborted, 0) + 4 :]
        for offset, value in values(batches):
            if value.startswith(prefix):
                found.append(int(value[len(prefix) :]))
            position = offset + 1
    return sorted(found)


squall.main()
