"""A sink of numbers, a relay that queues them in memory, and their test. At a stop the relay `saves` its queue, or `drops` it."""

import contextlib
import signal
import socket
import sys
import time
from pathlib import Path

PART, FILE = sys.argv[1], Path("numbers")


def ask(peer, text):
    with peer:
        peer.sendall(text.encode() + b"\n")
        line = peer.makefile().readline()
    if not line:
        raise ConnectionResetError
    return line


def serve():
    stops = []
    signal.signal(signal.SIGTERM, lambda *_: stops.append(1))
    numbers = FILE.read_text().split() if FILE.exists() else []
    listener = socket.create_server(("", 7000))
    listener.settimeout(0.1)
    retry_at = 0
    while not stops:
        with contextlib.suppress(OSError), listener.accept()[0] as peer:
            peer.settimeout(0.5)
            words = peer.makefile().readline().split()
            numbers += words
            peer.sendall(" ".join([] if words else numbers).encode() + b"\n")
        if PART != "sink" and numbers and retry_at < time.monotonic():
            try:
                ask(socket.create_connection(("sink", 7000), 0.1), " ".join(numbers))
                numbers = []
            except OSError:
                retry_at = time.monotonic() + 0.3
    FILE.write_text(" ".join([] if PART == "drops" else numbers))


def test():
    import squall

    @squall.operation(value=lambda draw: draw.unique)
    def send(node, op):
        ask(node.socket(), str(op.value))

    @squall.eventually("all numbers arrive")
    def arrived(node, history):
        stored = ask(squall.nodes("sink")[0].socket(), "").split()
        return {str(op.value) for op in history.of("send", "ok")} <= set(stored)

    squall.main()


test() if PART == "client" else serve()
