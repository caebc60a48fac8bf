"""A client of Cassandra, without a driver: a register is a row.

Plain reads and writes are done at QUORUM, and the node orders writes by its clock.
Conditional ones use Paxos (IF, and reads at SERIAL). The errors 0x1000 (too few nodes
are up) and 0x2200 (the node does not know the table yet) are `fail`, because nothing was
sent to the replicas. Everything else that happens to a write is `info`.
"""

from __future__ import annotations

import os
import struct

import squall

CONDITIONAL = os.environ.get("WRITES", "plain") == "conditional"
ERROR, STARTUP, QUERY, ROWS = 0x00, 0x01, 0x07, 2
UNAVAILABLE, INVALID = 0x1000, 0x2200
QUORUM, SERIAL = 4, 8
WARNINGS, WITH_SERIAL_CONSISTENCY, ONE_TABLE = 0x08, 0x10, 0x01


def text(data: bytes) -> bytes:
    return struct.pack(">H", len(data)) + data


def skip_texts(data: bytes, at: int, count: int) -> int:
    for _ in range(count):
        at += 2 + struct.unpack_from(">H", data, at)[0]
    return at


@squall.connect
class Connection:
    """Version 4 of the protocol, one request at a time."""

    def __init__(self, node: squall.Node) -> None:
        with node.socket(timeout=5) as connection:
            self.file = connection.makefile("rwb")
        self.request(
            STARTUP, struct.pack(">H", 1) + text(b"CQL_VERSION") + text(b"3.0.0")
        )

    def exactly(self, size: int) -> bytes:
        """A reply that breaks off must not pass for a shorter one."""
        data = self.file.read(size)
        if len(data) < size:
            raise ConnectionError("the connection was closed")
        return data

    def close(self) -> None:
        self.file.close()

    def request(self, kind: int, body: bytes) -> bytes:
        self.file.write(struct.pack(">BBhBi", 4, 0, 0, kind, len(body)) + body)
        self.file.flush()
        _, flags, _, kind, size = struct.unpack(">BBhBi", self.exactly(9))
        answer = self.exactly(size)
        if flags & ~WARNINGS:
            raise squall.Info(f"a frame with the unexpected flags 0x{flags:02x}")
        if flags & WARNINGS:  # a list of strings comes before the body
            answer = answer[skip_texts(answer, 2, *struct.unpack_from(">H", answer)) :]
        if kind == ERROR:
            code, size = struct.unpack_from(">iH", answer)
            said = f"0x{code:04x}: {answer[6 : 6 + size].decode(errors='replace')}"
            if code in (UNAVAILABLE, INVALID):
                raise squall.Fail(said)
            raise squall.Info(said)
        return answer

    def query(self, cql: str, consistency: int = QUORUM) -> bytes | None:
        """The first column of the first row; `None` if there is no row or no value."""
        data = cql.encode()
        levels = struct.pack(">HBH", consistency, WITH_SERIAL_CONSISTENCY, SERIAL)
        answer = self.request(QUERY, struct.pack(">i", len(data)) + data + levels)
        if len(answer) < 12 or struct.unpack_from(">i", answer)[0] != ROWS:
            return None
        flags, columns = struct.unpack_from(">ii", answer, 4)
        # Keyspace and table come once or with each column; then its name and type.
        at = skip_texts(answer, 12, 2 if flags & ONE_TABLE else 0)
        for _ in range(columns):
            at = skip_texts(answer, at, 1 if flags & ONE_TABLE else 3) + 2
        if not struct.unpack_from(">i", answer, at)[0]:
            return None
        [size] = struct.unpack_from(">i", answer, at + 4)
        return answer[at + 8 : at + 8 + size] if size >= 0 else None


@squall.setup
def setup(cassandra: Connection) -> None:
    replication = "{'class': 'SimpleStrategy', 'replication_factor': 3}"
    cassandra.query(f"CREATE KEYSPACE t WITH replication = {replication}")
    cassandra.query("CREATE TABLE t.registers (k bigint PRIMARY KEY, v bigint)")


@squall.handle("read")
def read(cassandra: Connection, op: squall.Op) -> int | None:
    select = f"SELECT v FROM t.registers WHERE k = {op.key}"
    held = cassandra.query(select, SERIAL if CONDITIONAL else QUORUM)
    return None if held is None else int(struct.unpack(">q", held)[0])


@squall.handle("write")
def write(cassandra: Connection, op: squall.Op) -> None:
    update = f"UPDATE t.registers SET v = {op.value} WHERE k = {op.key}"
    if not CONDITIONAL:
        cassandra.query(update)
        return
    update += " IF EXISTS"
    insert = (
        f"INSERT INTO t.registers (k, v) VALUES ({op.key}, {op.value}) IF NOT EXISTS"
    )
    # The first column says whether a statement was applied. Rows are never deleted, so
    # the third one is.
    if not any(cassandra.query(cql) == b"\1" for cql in (update, insert, update)):
        raise squall.Info("no statement of the write was applied")


squall.main()
