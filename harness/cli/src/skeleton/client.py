"""A client of NAME. Try it: squall check-client -- python3 NAME/client.py

Never retry. Raise squall.Fail only if the operation certainly had no effect; any other
error of the connection or of a driver counts as `info`.
"""

from __future__ import annotations

from typing import TextIO

import squall


@squall.connect
def connect(node: squall.Node) -> TextIO:
    with node.socket() as connection:
        return connection.makefile("rw")


def request(connection: TextIO, *words: object) -> str:
    print(*("none" if word is None else word for word in words), file=connection)
    connection.flush()
    answer = connection.readline()
    if not answer.endswith("\n"):
        raise squall.Info("the connection was closed")
    return answer.strip()


@squall.handle("read")
def read(connection: TextIO, op: squall.Op) -> int | None:
    answer = request(connection, "get", f"r{op.key}")
    return None if answer == "none" else int(answer)


@squall.handle("write")
def write(connection: TextIO, op: squall.Op) -> None:
    request(connection, "set", f"r{op.key}", op.value)


@squall.handle("cas")
def cas(connection: TextIO, op: squall.Op) -> str | None:
    answer = request(connection, "cas", f"r{op.key}", *op.value)
    return "mismatch" if answer == "mismatch" else None


squall.main()
