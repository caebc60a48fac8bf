"""A workload whose `put` uses only the package, while `look` keeps sending from another address."""

import socket

import squall


def ping(peer):
    with peer:
        peer.sendall(b"PING\r\n")
        peer.recv(99)


@squall.operation()
def put(node, op):
    op.retry(lambda: ping(node.socket()))


@squall.operation(read_only=True, weight=5)
def look(node, op):
    ping(socket.create_connection(("web", 6379), 2))


@squall.final
def audit(node, history):
    puts = history.of("put")
    doubted = [op for op in puts if op.meta.get("row")]
    squall.always("no refusal is doubted", not doubted, ops=doubted)
    squall.sometimes("one is refused", any(op.outcome == "fail" for op in puts))


squall.main()
