"""A small HTTP server for both services."""

import json
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


def server(
    port: int, handle: Callable[[str, str], tuple[int, object]]
) -> ThreadingHTTPServer:
    """`handle` gets a path and an idempotency key, and returns a status and a value."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self) -> None:
            status, value = handle(self.path, self.headers.get("Idempotency-Key", ""))
            body = json.dumps(value)
            head = f"HTTP/1.1 {status} -\r\nContent-Length: {len(body)}"
            self.wfile.write(f"{head}\r\n\r\n{body}".encode())

        do_POST = do_GET

        def handle(self) -> None:
            try:
                super().handle()
            except OSError:
                pass  # The caller has gone.

    ThreadingHTTPServer.request_queue_size = 128
    return ThreadingHTTPServer(("", port), Handler)
