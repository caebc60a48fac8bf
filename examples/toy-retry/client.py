"""A client with a classic mistake: it repeats a request that got no answer."""

import itertools
import socket

import squall

# Tried twice, this is still less than the run's op_timeout.
ANSWER_SECONDS = 0.8
numbers = itertools.count(1)


@squall.connect
class Connection:
    def __init__(self, node: squall.Node) -> None:
        self.node = node
        self.open()

    def open(self) -> None:
        # Not `node.socket()`: its `Fail` would be wrong after a first attempt.
        is_udp = squall.options["transport"] == "udp"
        self.socket = socket.socket(
            type=socket.SOCK_DGRAM if is_udp else socket.SOCK_STREAM
        )
        self.socket.settimeout(4)  # a connection may take its time
        self.socket.connect((self.node.host, self.node.port))
        self.socket.settimeout(ANSWER_SECONDS)

    def close(self) -> None:
        self.socket.close()

    def once(self, request: str) -> list[bytes]:
        number = next(numbers)
        self.socket.sendall(f"{number} {request}\n".encode())
        received = b""
        while part := self.socket.recv(65536):
            *lines, received = (received + part).split(b"\n")
            for first, *rest in map(bytes.split, lines):
                # The answer to another request may come late, or twice.
                if first == b"%d" % number:
                    return rest
        raise ConnectionError("the connection was closed")

    def ask(self, request: str) -> list[bytes]:
        try:
            return self.once(request)
        except OSError:
            if squall.options["retry"] != "yes":
                raise
        # The mistake. The first request may have been done; only its answer was lost.
        self.close()
        self.open()
        return self.once(request)


@squall.handle("set.add")
def add(server: Connection, op: squall.Op) -> None:
    server.ask(f"add {op.key} {op.value}")


@squall.handle("set.read")
def read(server: Connection, op: squall.Op) -> list[int]:
    return [int(element) for element in server.ask(f"read {op.key}")]


squall.main()
