"""The payment API. It charges once for each idempotency key."""

import os
import sqlite3
import ssl
import threading

import web

lock = threading.Lock()
books = sqlite3.connect("books.db", isolation_level=None, check_same_thread=False)
books.execute("PRAGMA synchronous = EXTRA")
books.execute("CREATE TABLE IF NOT EXISTS charges (key TEXT PRIMARY KEY, id INTEGER)")


def handle(path: str, key: str) -> tuple[int, object]:
    with lock:
        try:
            if path == "/charges":
                return 200, [row[0] for row in books.execute("SELECT id FROM charges")]
            # A repeated charge is written again, because the first may not be durable.
            charge = (key, int(path.removeprefix("/charges/")))
            books.execute("INSERT OR REPLACE INTO charges VALUES (?, ?)", charge)
            return 200, "charged"
        except sqlite3.Error as error:
            print("stopping:", error, flush=True)
            os._exit(1)


server, tls = web.server(8443, handle), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("cert.pem", "key.pem")
server.socket = tls.wrap_socket(
    server.socket, server_side=True, do_handshake_on_connect=False
)
server.serve_forever()
