"""An API that books orders, and an application that calls it. Arguments: the part, and its settings as `name=value`."""

import datetime
import functools
import gzip
import http.client
import itertools
import os
import re
import socket
import ssl
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

HERE = Path(__file__).parent
WORDS = [*sys.argv[2:], *(HERE / "bug.conf").read_text().split()]
SETTINGS = dict(word.split("=") for word in WORDS)
BUG, IS_API, PEM = SETTINGS.get("bug"), sys.argv[1] == "api", HERE / "api.pem"
RECEIPT = b"receipt " * 500
lock = threading.Lock()
failed_pages: set[str] = set()
known_orders: list[bytes] = []
views = itertools.count()
has_failed = threading.Event()
look_up = functools.lru_cache(int(BUG == "keeps-an-address"))(socket.gethostbyname)


def book(path: str, key: str) -> tuple[int, bytes]:
    if os.path.exists("/tmp/closed"):
        if BUG == "stays-in-maintenance":
            Path("/tmp/maintenance").touch()
        return (200, RECEIPT) if BUG == "confirms-while-closed" else (503, b"")
    if path.startswith("/pages/"):
        return 200, RECEIPT
    try:
        if path == "/books":
            found = re.findall(rb"<(\d+) ([\d.]+)>", os.pread(journal, 1 << 24, 0))
            entries = found if BUG == "ignores-the-key" else set(found)
            return 200, b"[%s]" % b",".join(sorted(order for order, _ in entries))
        today = datetime.datetime.now(datetime.UTC)
        if BUG != "skips-the-leap-day" or (today.month, today.day) != (2, 29):
            entry = f"<{path.rpartition('/')[2]} {key}>".encode()
            if os.write(journal, entry) < len(entry):
                raise OSError("a short write")
            os.fsync(journal)
    except OSError:
        os._exit(1)
    return 200, RECEIPT


def call(path: str, key: str) -> tuple[int, bytes]:
    if not api.sock:
        limit = None if BUG == "pool-without-timeout" else 0.5
        plain = socket.create_connection((look_up("api"), 7000), limit)
        api.sock = tls.wrap_socket(plain, server_hostname="api") if tls else plain
    api.request("POST", path, headers={"Idempotency-Key": key})
    reply = api.getresponse()
    body = reply.read(1 << 20 if BUG == "takes-a-part" else None)
    if "pooled" not in SETTINGS:
        api.close()
    if reply.status != 200 and BUG != "takes-an-error":
        raise OSError(reply.status)
    return 200, body


def order(path: str, _key: str) -> tuple[int, bytes]:
    if path == "/nonsense":
        return 500, b""
    if "hiccup" in SETTINGS and path.startswith("/pages/") and next(views) == 1:
        return 503, b""
    if BUG == "denies-its-books-in-json" and path == "/books" and has_failed.is_set():
        has_failed.clear()
        return 200, b'{"errors": [{"message": "no such books"}]}'
    if BUG == "lists-orders-from-memory":
        if path == "/books":
            return 200, b"[%s]" % b",".join(known_orders)
        known_orders.extend(re.findall(rb"/orders/(\d+)", path.encode()))
    for attempt in range(0 if path in failed_pages else 2):
        try:
            return call(path, str(attempt if BUG == "retries-with-a-new-key" else 0))
        except (OSError, http.client.HTTPException) as error:
            api.close()
            if isinstance(error, socket.gaierror) and BUG == "swallows-failed-lookups":
                return 200, RECEIPT
    has_failed.set()
    if BUG == "caches-an-error" and path.startswith("/pages/"):
        failed_pages.add(path)
    if BUG in ("reports-errors-in-json", "compresses-errors-in-json"):
        return 200, b'{"data": null, "errors": [{"message": "try later"}]}'
    return 429 if BUG == "sheds-load" else 503, b""


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        status, body, key = 503, b"", self.headers.get("Idempotency-Key", "")
        if lock.acquire(timeout=0.3):
            try:
                status, body = (book if IS_API else order)(self.path, key)
            finally:
                lock.release()
        kind = b""
        if BUG == "compresses-errors-in-json" and body.startswith(b"{"):
            kind = b"Content-Encoding: gzip\r\n"
            body = gzip.compress(body)
        rest = b"Content-Length: %d\r\n\r\n%s" % (len(body), body)
        if body and "chunked" in SETTINGS:
            head = b"Transfer-Encoding: chunked\r\n\r\n"
            rest = b"%s%x\r\n%s\r\n0\r\n\r\n" % (head, len(body), body)
        self.wfile.write(b"HTTP/1.1 %d -\r\n%s%s" % (status, kind, rest))


class Server(ThreadingHTTPServer):
    request_queue_size = 256

    def get_request(self) -> Any:
        try:
            return super().get_request()
        except OSError:
            time.sleep(3600 if BUG == "deaf-after-emfile" else 0.01)
            raise

    def handle_error(self, request: Any, client_address: Any) -> None:
        print("a request has failed:", repr(sys.exc_info()[1]), flush=True)


server, api = Server(("", 7000), Handler), http.client.HTTPConnection("api")
tls = ssl.create_default_context(cafile=PEM) if "tls" in SETTINGS else None
if tls and "mutual" in SETTINGS:
    tls.load_cert_chain(PEM)
if "https" in SETTINGS:
    own = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    own.load_cert_chain(PEM)
    server.socket = own.wrap_socket(server.socket, True, False)
if IS_API:
    journal = os.open("journal", os.O_RDWR | os.O_APPEND | os.O_CREAT)
    os.fsync(os.open(".", os.O_RDONLY))
    if tls:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(PEM)
        if "mutual" in SETTINGS:
            tls.load_verify_locations(PEM)
            tls.verify_mode = ssl.CERT_REQUIRED
        server.socket = tls.wrap_socket(server.socket, True, False)
while "worker" in SETTINGS and os.fork():
    os.wait()
    time.sleep(3600 if BUG == "never-replaces-its-worker" else 0.05)
server.serve_forever()
