"""A database with checksums, or a front whose health depends on it. The arguments are the part, the database's address and a habit."""

import itertools
import os
import signal
import socket
import socketserver
import sys
import threading
import time
import zlib
from pathlib import Path

PART, DATABASE, HABIT = sys.argv[1:4]
IS_RESTARTED = Path("started").exists()
Path("started").touch()


class Database:
    """After an error of its disk it refuses all work until a restart, and with damaged data for ever."""

    def __init__(self):
        self.journal = os.open("journal", os.O_RDWR | os.O_CREAT | os.O_APPEND)
        Path("spare").write_bytes(b"nothing reads this")
        rows = [it.split(b" ") for it in Path("journal").read_bytes().splitlines()]
        self.refuses = any(it[1:] != [b"%d" % zlib.crc32(it[0])] for it in rows)

    def answer(self, request):
        if self.refuses and HABIT == "hangs":
            threading.Event().wait()
        if request != b"ping" and not self.refuses:
            try:
                os.write(self.journal, b"%s %d\n" % (request, zlib.crc32(request)))
                os.fsync(self.journal)
            except OSError:
                self.refuses = True
                if HABIT.endswith("exits"):
                    os._exit(1)
        # A database that lags only stops its work in the background.
        is_refused = self.refuses and (HABIT != "lags" or request == b"idle")
        return b"no" if is_refused else b"ok"


#: The keys that have failed, each with the time until which it will.
STUCK = {}
PAGES = itertools.count()


def forward(request):
    key = request.partition(b"=")[0]
    if HABIT == "keys-hiccup" and key.startswith(b"page") and next(PAGES) == 1:
        return b""
    if HABIT == "keys-slow" and STUCK.pop(key, None):
        time.sleep(0.4)
    if STUCK.get(key, 0) > time.monotonic():
        return b"no" if HABIT == "keys-refused" else b""
    if IS_RESTARTED and HABIT == "read-only" and request != b"ping":
        return b"no"
    try:
        with socket.create_connection((DATABASE, 7000), 1) as database:
            database.sendall(request + b"\n")
            return database.recv(2)
    except OSError:
        if HABIT == "shard":
            STUCK[b"page0"] = time.monotonic() + 9999
        elif key.startswith(b"page") and HABIT != "keys-locked":
            STUCK[key] = time.monotonic() + (5 if HABIT == "keys-expire" else 9999)
        elif key.startswith(b"row") and HABIT == "keys-locked" and not STUCK:
            STUCK[key] = time.monotonic() + 9999
        return b"no"


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        request = self.rfile.readline().strip()
        if request.startswith(b"GET"):
            while self.rfile.readline().strip():
                pass
            code = 200 if ANSWER(b"ping") == b"ok" else 503
            self.wfile.write(b"HTTP/1.0 %d X\r\nContent-Length: 0\r\n\r\n" % code)
        elif request:
            self.wfile.write(ANSWER(request))


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True


def recycle():
    time.sleep(8 if HABIT == "recycles" else 3)
    os._exit(0)


def shut_down(*_):
    time.sleep(7)
    Path("started").unlink()
    os._exit(0)


if IS_RESTARTED and HABIT.startswith(("fragile", "starts-once")):
    sys.exit("the last shutdown was not clean")
if HABIT == "fragile":
    signal.signal(signal.SIGTERM, shut_down)
ANSWER = Database().answer if PART == "db" else forward
if HABIT.startswith("recycles"):
    threading.Thread(target=recycle).start()
Server(("", 7000), Handler).serve_forever()
