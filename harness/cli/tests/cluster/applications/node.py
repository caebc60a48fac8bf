"""A node that counts. `front` also relays requests to the two programs of `back`."""

import os
import signal
import socket
import socketserver
import subprocess
import sys
import time
from collections import Counter

role, port = sys.argv[1], int(sys.argv[2])
counts = Counter()


def relay(address, line):
    host, port = address.split(":")
    try:
        with socket.create_connection((host, port), 0.4) as back:
            back.sendall(line.encode() + b"\n")
            return back.makefile().readline().strip() or "error"
    except OSError:
        return "error"


def answer(verb, key="", rest=""):
    if verb == "relay":
        return relay(os.environ[key], rest)
    if verb == "crash":
        os._exit(3)
    counts[key] += verb in ("COMMIT", "add")
    return counts[key]


class Serve(socketserver.StreamRequestHandler):
    def handle(self):
        try:
            for line in self.rfile:
                self.wfile.write(
                    f"{answer(*line.decode().strip().split(' ', 2))}\n".encode()
                )
        except OSError:
            pass


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 64


server = Server(("", port), Serve)
if role == "stubborn":
    # It ignores SIGTERM, and leaves a child in another session that holds its port.
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    subprocess.Popen(
        ["sleep", "999"], pass_fds=[server.fileno()], start_new_session=True
    )
if role == "fail-stop":
    import threading

    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        while True:
            with open("log", "a") as log:
                print("entry", file=log)
            time.sleep(0.05)
    except OSError:
        server.shutdown()
        server.server_close()
        time.sleep(999)
server.serve_forever()
