"""A client of Redis Cluster with redis-py: sets by SADD and SMEMBERS.

A process is connected to both servers of its node. It asks the first and, if that says
that the key is elsewhere (MOVED: nothing was done), the second. A key that neither has is
`fail`: redirects to other nodes are not followed.
"""

from typing import Any

import redis
import squall


def is_moved(error: Exception) -> bool:
    """Only newer versions of redis-py give this error its own type."""
    return isinstance(error, redis.exceptions.MovedError) or str(error).startswith(
        "MOVED"
    )


@squall.connect
class Servers:
    """Bare connections of redis-py, which have no pool and repeat no command."""

    def __init__(self, node: squall.Node) -> None:
        ports = (node.port, node.ports.get("second", node.port))
        self.connections = [
            redis.Connection(node.host, port, socket_timeout=2) for port in ports
        ]
        for connection in self.connections:
            connection.connect()

    def command(self, *words: object) -> Any:
        for connection in self.connections:
            try:
                connection.send_command(*words)
                return connection.read_response()
            # MOVED, CLUSTERDOWN, READONLY: refused before anything was done.
            except redis.ResponseError as error:
                if not is_moved(error) or connection is self.connections[-1]:
                    raise squall.Fail(repr(error)) from error
            except redis.BusyLoadingError as error:  # the driver disconnects after it
                raise squall.Fail(repr(error), closed=True) from error

    def close(self) -> None:
        for connection in self.connections:
            connection.disconnect()


@squall.handle("set.add")
def add(servers: Servers, op: squall.Op) -> None:
    servers.command("SADD", f"s{op.key}", op.value)


@squall.handle("set.read")
def read(servers: Servers, op: squall.Op) -> list[int]:
    return sorted(map(int, servers.command("SMEMBERS", f"s{op.key}")))


squall.main()
