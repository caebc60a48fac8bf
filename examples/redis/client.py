"""Sets in Redis, over inline commands."""

from typing import TextIO

import squall


@squall.connect
def connect(node: squall.Node) -> TextIO:
    with node.socket() as connection:
        return connection.makefile("rw")


def line(redis: TextIO) -> str:
    reply = redis.readline()
    if not reply.endswith("\n") or reply.startswith("-"):
        raise squall.Info(reply or "the connection was closed")
    return reply.strip()


def command(redis: TextIO, text: str) -> int:
    """Sends a command whose reply begins with a number."""
    print(text, file=redis, flush=True)
    return int(line(redis)[1:])


@squall.handle("set.add")
def add(redis: TextIO, op: squall.Op) -> None:
    command(redis, f"SADD s{op.key} {op.value}")


@squall.handle("set.read")
def read(redis: TextIO, op: squall.Op) -> list[int]:
    count = command(redis, f"SMEMBERS s{op.key}")
    # Each element follows a line with its length.
    return [int(text) for text in [line(redis) for _ in range(2 * count)][1::2]]


squall.main()
