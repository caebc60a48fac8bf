"""A server, or with its address a follower that complains as soon as the server is gone."""

import contextlib
import os
import socket
import sys
import threading

if len(sys.argv) > 1:
    with contextlib.suppress(ConnectionResetError):
        socket.create_connection((sys.argv[1], 7000)).recv(1)
    os.write(1, b"FATAL: the server is gone\n")
else:
    server = socket.create_server(("", 7000))
threading.Event().wait()
