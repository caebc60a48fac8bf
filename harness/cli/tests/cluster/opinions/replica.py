"""A primary that streams its additions to a replica over one connection, and their client. The argument says which."""

import queue
import socket
import sys
import threading

PORT = 7000
elements, unsent = [], queue.Queue()


def stream(link):
    while True:
        link.sendall(unsent.get())


def follow(primary):
    link = socket.create_connection((primary, PORT))
    link.sendall(b"follow\n")
    lines = link.makefile("rb")
    while line := lines.readline():
        elements.append(line)


def serve():
    door = socket.create_server(("", PORT))
    while True:
        link, _ = door.accept()
        line = link.makefile("rb").readline()
        if line == b"follow\n":
            threading.Thread(target=stream, args=[link]).start()
            continue
        if line == b"read\n":
            link.sendall(b"".join(elements))
        elif line:
            unsent.put(line)
        link.close()


def ask(role, line):
    with squall.nodes(role)[0].socket() as link:
        link.sendall(line.encode() + b"\n")
        return [int(it) for it in link.makefile()]


def add(node, op):
    ask("primary", str(op.value))


if sys.argv[1] == "client":
    import squall

    squall.handle("set.add")(add)
    squall.handle("set.read")(lambda node, op: ask("replica", "read"))
    squall.main()
else:
    if sys.argv[1] != "primary":
        threading.Thread(target=follow, args=sys.argv[1:]).start()
    serve()
