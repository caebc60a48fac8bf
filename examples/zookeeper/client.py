"""A client of ZooKeeper, without a driver: a register is a znode, a set its children.

The errors NoNode, NodeExists and BadVersion say that nothing was done; whatever else goes
wrong with a change is `info`.
"""

from __future__ import annotations

import os
import struct
import threading
import time

import squall

SYNCS = os.environ.get("READ") != "plain"
CREATE, GET, SET, CHILDREN, SYNC, PING = 1, 4, 5, 8, 9, 11
SESSION_MS = 10000
PING_SECONDS = SESSION_MS / 4000
ANY_VERSION = -1


class NoNode(squall.Fail):
    pass


class NodeExists(squall.Fail):
    pass


# The errors that certainly changed nothing; -103 is BadVersion.
REFUSALS: dict[int, type[Exception]] = {
    -101: NoNode,
    -103: squall.Fail,
    -110: NodeExists,
}


def sized(data: bytes) -> bytes:
    return struct.pack("!i", len(data)) + data


def text(value: object) -> bytes:
    return sized(str(value).encode())


def number(data: bytes) -> int:
    try:
        return int(data)
    except ValueError as error:
        raise squall.Info(f"not a number: {data[:100]!r}") from error


@squall.connect
class Session:
    def __init__(self, node: squall.Node) -> None:
        with node.socket() as connection:
            self.file = connection.makefile("rwb")
        self.xid = 0
        self.lock, self.closed = threading.Lock(), threading.Event()
        self.send(struct.pack("!iqiq", 0, 0, SESSION_MS, 0) + sized(bytes(16)))
        self.receive()
        threading.Thread(target=self.keep_alive, daemon=True).start()

    def close(self) -> None:
        self.closed.set()
        with self.lock:
            self.file.close()

    def keep_alive(self) -> None:
        """An idle session would expire."""
        while not self.closed.wait(self.ping_due - time.monotonic()):
            with self.lock:
                if self.closed.is_set() or time.monotonic() < self.ping_due:
                    continue
                try:
                    self.send(struct.pack("!ii", -2, PING))
                except OSError:
                    return  # the next operation will see it

    def send(self, packet: bytes) -> None:
        self.ping_due = time.monotonic() + PING_SECONDS
        self.file.write(sized(packet))
        self.file.flush()

    def exactly(self, size: int) -> bytes:
        """A reply that breaks off must not pass for a shorter one."""
        data = self.file.read(size)
        if len(data) < size:
            raise ConnectionError("the connection was closed")
        return data

    def receive(self) -> bytes:
        return self.exactly(*struct.unpack("!I", self.exactly(4)))

    def call(self, kind: int, body: bytes) -> bytes:
        with self.lock:
            self.xid += 1
            self.send(struct.pack("!ii", self.xid, kind) + body)
            xid = None
            while xid != self.xid:  # answers to pings may come first
                packet = self.receive()
                xid, _, error = struct.unpack_from("!iqi", packet)
        if error:
            raise REFUSALS.get(error, squall.Info)(f"ZooKeeper error {error}")
        return packet[16:]

    def read(self, kind: int, path: str) -> bytes | None:
        if SYNCS:
            self.call(SYNC, text("/"))
        try:
            return self.call(kind, text(path) + b"\0")
        except NoNode:
            return None

    def get(self, path: str) -> tuple[int | None, int]:
        """The value and its version; `None` and -1 if there is nothing."""
        body = self.read(GET, path)
        if body is None:
            return None, -1
        [size] = struct.unpack_from("!i", body)
        # After the data comes the stat: four longs, then the version.
        return number(body[4 : 4 + size]), struct.unpack_from("!i", body, 36 + size)[0]

    def set(self, path: str, value: int, version: int) -> None:
        self.call(SET, text(path) + text(value) + struct.pack("!i", version))

    def create(self, path: str, value: int) -> None:
        world = struct.pack("!ii", 1, 31) + text("world") + text("anyone")
        self.call(CREATE, text(path) + text(value) + world + struct.pack("!i", 0))

    def put(self, path: str, value: int) -> None:
        try:
            self.set(path, value, ANY_VERSION)
        except NoNode:
            try:
                self.create(path, value)
            except NodeExists:
                self.set(path, value, ANY_VERSION)


@squall.handle("read")
def read(session: Session, op: squall.Op) -> int | None:
    return session.get(f"/r{op.key}")[0]


@squall.handle("write")
def write(session: Session, op: squall.Op) -> None:
    session.put(f"/r{op.key}", op.value)


@squall.handle("cas")
def cas(session: Session, op: squall.Op) -> str | None:
    path, (old, new) = f"/r{op.key}", op.value
    held, version = session.get(path)
    if held != old:
        if not SYNCS:  # without a sync the value may be stale, so it is no observation
            raise squall.Fail("mismatch")
        return "mismatch"
    if old is None:
        session.create(path, new)
    else:
        session.set(path, new, version)
    return None


@squall.handle("set.add")
def add(session: Session, op: squall.Op) -> None:
    try:
        session.create(f"/s{op.key}/{op.value}", 0)
    except NoNode:
        session.put(f"/s{op.key}", 0)
        session.create(f"/s{op.key}/{op.value}", 0)


@squall.handle("set.read")
def children(session: Session, op: squall.Op) -> list[int]:
    body = session.read(CHILDREN, f"/s{op.key}")
    if body is None:
        return []
    names, at = [], 4
    for _ in range(*struct.unpack_from("!i", body)):
        end = at + 4 + struct.unpack_from("!i", body, at)[0]
        names.append(number(body[at + 4 : end]))
        at = end
    return sorted(names)


squall.main()
