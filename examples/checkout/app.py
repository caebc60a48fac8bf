"""Takes orders: charges them at the payment API, and then stores them."""

import functools
import http.client
import json
import os
import queue
import socket
import ssl
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import psycopg2
import web

BUGS = "none throttled-is-paid new-key swallowed-error no-timeout cached-address"
BUG = os.environ["BUG"]
if BUG not in BUGS.split():
    sys.exit(f"BUG is `{BUG}`, but must be one of: {BUGS}")

TIMEOUTS = "tcp_user_timeout=700 keepalives_idle=1 keepalives_interval=1"
FAILURES = (OSError, http.client.HTTPException, psycopg2.Error, queue.Empty)
look_up = functools.lru_cache(1 if BUG == "cached-address" else 0)(socket.gethostbyname)
pool: queue.Queue[Any] = queue.Queue()
for _ in range(2):
    pool.put(None)


@contextmanager
def transaction() -> Iterator[Any]:
    connection = pool.get(timeout=1)
    try:
        if not connection or connection.closed:
            limits = "" if BUG == "no-timeout" else TIMEOUTS
            connection = psycopg2.connect(
                f"host=db user=postgres connect_timeout=2 {limits}"
            )
        with connection, connection.cursor() as cursor:
            yield cursor
    finally:
        pool.put(connection)


def call(method: str, path: str, headers: dict[str, str]) -> tuple[int, bytes]:
    api = http.client.HTTPConnection("payments")
    plain = socket.create_connection((look_up("payments"), 8443), timeout=1)
    with tls.wrap_socket(plain, server_hostname="payments") as api.sock:
        api.request(method, path, headers=headers)
        reply = api.getresponse()
        return reply.status, reply.read()


def charge(order: int) -> bool:
    for attempt in range(3):
        key = f"{order}-{attempt}" if BUG == "new-key" else str(order)
        status, _ = call("POST", f"/charges/{order}", {"Idempotency-Key": key})
        if status < 500:
            return status == 200 or BUG == "throttled-is-paid"
    return False


def store(order: int) -> None:
    with transaction() as cursor:
        cursor.execute("INSERT INTO orders VALUES (%s)", [order])
        try:
            cursor.execute("INSERT INTO statistics VALUES (now())")
        except psycopg2.Error:
            if BUG != "swallowed-error" or cursor.connection.closed:
                raise


def handle(path: str, _key: str) -> tuple[int, object]:
    try:
        if path == "/books":
            status, charges = call("GET", "/charges", {})
            with transaction() as cursor:
                cursor.execute("SELECT id FROM orders")
                orders = [row[0] for row in cursor]
            if status == 200:
                return 200, {"orders": orders, "charges": json.loads(charges)}
        elif charge(order := int(path.removeprefix("/orders/"))):
            store(order)
            return 200, "confirmed"
        return 503, "the payment API has failed"
    except FAILURES as error:
        return 503, repr(error)


def install() -> None:
    """Creates the tables, and pins the certificate of the payment API."""
    with transaction() as cursor:
        cursor.execute("CREATE TABLE orders (id bigint)")
        cursor.execute("CREATE TABLE statistics (at timestamptz)")
    with open("payments.pem", "w") as file:
        file.write(ssl.get_server_certificate(("payments", 8443)))
        file.flush()
        os.fsync(file)
    os.fsync(os.open(".", os.O_RDONLY))


if sys.argv[1:] == ["install"]:
    install()
else:
    tls = ssl.create_default_context(cafile="payments.pem")
    web.server(8000, handle).serve_forever()
