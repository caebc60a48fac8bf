"""A client of Redis with redis-py: sets by SADD and SMEMBERS."""

from typing import Any

import redis
import squall


@squall.connect
class Server:
    """A bare connection of redis-py, which has no pool and repeats no command."""

    def __init__(self, node: squall.Node) -> None:
        self.connection = redis.Connection(node.host, node.port, socket_timeout=2)
        self.connection.connect()

    def command(self, *words: object) -> Any:
        try:
            self.connection.send_command(*words)
            return self.connection.read_response()
        # READONLY, MASTERDOWN, NOREPLICAS: refused before anything was done.
        except redis.ResponseError as error:
            raise squall.Fail(repr(error)) from error
        except redis.BusyLoadingError as error:  # the driver disconnects after this one
            raise squall.Fail(repr(error), closed=True) from error

    def close(self) -> None:
        self.connection.disconnect()


@squall.handle("set.add")
def add(server: Server, op: squall.Op) -> None:
    server.command("SADD", f"s{op.key}", op.value)


@squall.handle("set.read")
def read(server: Server, op: squall.Op) -> list[int]:
    return sorted(map(int, server.command("SMEMBERS", f"s{op.key}")))


squall.main()
