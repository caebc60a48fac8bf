"""Finds the sockets of the parent process as `ss` does: by /proc/PID/fd and the tables in /proc/net."""

import os
import socket

listener = socket.create_server(("127.0.0.1", 0))
client = socket.create_connection(listener.getsockname())
accepted, _ = listener.accept()
datagrams = socket.socket(type=socket.SOCK_DGRAM)
datagrams.bind(("127.0.0.1", 0))
parent = os.getpid()
if os.fork() == 0:
    for table, one in [
        ("tcp", listener),
        ("tcp", client),
        ("tcp", accepted),
        ("udp", datagrams),
    ]:
        link = os.readlink(f"/proc/{parent}/fd/{one.fileno()}")
        with open(f"/proc/net/{table}") as rows:
            row = next(
                row for row in map(str.split, rows) if link == f"socket:[{row[9]}]"
            )
        address, port = row[1].split(":")
        print(
            table,
            address,
            int(port, 16) == one.getsockname()[1],
            row[2].split(":")[0],
            row[3],
            flush=True,
        )
    os._exit(0)
assert os.wait()[1] == 0
