"""POST /orders/ARTICLE with an Idempotency-Key buys one unit. GET /books shows all."""

import contextlib
import json
import time
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import psycopg2
from common import BUG, ERRORS, cache, connect

UNITS = 10
idle: list[Any] = []


@contextlib.contextmanager
def transaction() -> Iterator[Any]:
    try:
        db = idle.pop()
    except IndexError:
        db = connect()
    try:
        yield db.cursor()
        db.commit()
    except BaseException:
        db.close()
        raise
    idle.append(db)


def take_unit(sql: Any, article: int) -> bool:
    sql.execute(
        "insert into stock values (%s, %s) on conflict do nothing", [article, UNITS]
    )
    take = "update stock set units = units - 1 where article = %s"
    if BUG == "oversell":
        sql.execute("select units from stock where article = %s", [article])
        if sql.fetchone()[0] < 1:
            return False
        time.sleep(0.02)  # calculates the price
        sql.execute(take, [article])
    else:
        sql.execute(take + " and units > 0", [article])
    return bool(sql.rowcount)


def order(key: int, article: int, is_new: bool = False) -> tuple[int, str]:
    if BUG == "key-after-commit":
        if cache.exists(f"seen:{key}"):
            return 200, "sold"
        is_new = True
    charged = False
    try:
        with transaction() as sql:
            sql.execute("insert into orders values (%s) on conflict do nothing", [key])
            if not sql.rowcount and not is_new:
                return 200, "sold"
            if not take_unit(sql, article):
                sql.connection.rollback()
                return 409, "sold out"
            sql.execute("insert into charges (key) values (%s)", [key])
            if BUG != "dual-write":
                sql.execute("insert into outbox (key) values (%s)", [key])
            charged = True
    except psycopg2.Error:
        # This takes a COMMIT without an answer for one that failed.
        if BUG == "blind-retry" and charged:
            return order(key, article, is_new=True)
        raise
    if BUG == "key-after-commit":
        cache.set(f"seen:{key}", 1)
    if BUG == "dual-write":
        cache.sadd("events", key)
    return 201, "sold"


def books() -> tuple[int, dict[str, list[Any]]]:
    with transaction() as sql:
        sql.execute("select key from charges")
        charges = [key for (key,) in sql.fetchall()]
        sql.execute("select article, units from stock")
        stock = sql.fetchall()
    events = [int(key) for key in cache.smembers("events")]
    return 200, {"charges": charges, "stock": stock, "events": events}


class Handler(BaseHTTPRequestHandler):
    def answer(self, work: Callable[[], tuple[int, object]]) -> None:
        try:
            status, body = work()
        except ERRORS as error:
            status, body = 503, str(error)
        text = json.dumps(body).encode()
        head = b"HTTP/1.0 %d -\r\nContent-Length: %d\r\n\r\n" % (status, len(text))
        with contextlib.suppress(OSError):
            self.wfile.write(head + text)

    def do_GET(self) -> None:
        self.answer(books)

    def do_POST(self) -> None:
        key, article = self.headers["Idempotency-Key"], self.path.split("/")[-1]
        self.answer(lambda: order(int(key), int(article)))


ThreadingHTTPServer.request_queue_size = 64
ThreadingHTTPServer(("", 8000), Handler).serve_forever()
