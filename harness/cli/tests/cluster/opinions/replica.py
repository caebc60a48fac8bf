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
    with socket.create_connection((role, PORT)) as link:
        link.sendall(line.encode() + b"\n")
        return [it.split() for it in link.makefile()]


def add(node, op):
    ask("primary", f"{op.key} {op.value}")


def read(node, op):
    return [int(value) for key, value in ask("replica", "read") if key == str(op.key)]


if sys.argv[1] == "client":
    import squall

    squall.handle("set.add")(add)
    squall.handle("set.read")(read)
    squall.main()
elif sys.argv[1] == "add":
    with open("/tmp/added", "a") as added:
        ask("primary", "1")
        print(1, file=added)
    ask("replica", "read")
elif sys.argv[1] == "audit":
    with open("/tmp/added") as added:
        assert len(ask("replica", "read")) >= len(added.readlines())
else:
    if sys.argv[1] != "primary":
        threading.Thread(target=follow, args=sys.argv[1:]).start()
    serve()
