"""GET /prices/ARTICLE reads a price through the cache. PUT /prices/ARTICLE/PRICE sets it."""

import os
import sys
import uuid
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

import psycopg2
import redis

BUG = os.environ["BUG"]
if BUG not in ("none", "only-on-success"):
    sys.exit(f"BUG is `{BUG}`, but must be none or only-on-success")

# Entries expire, because a crash between a commit and its invalidation cannot be avoided.
FILL = "if redis.call('get', KEYS[1]) == ARGV[1] then redis.call('setex', KEYS[1], 30, ARGV[2]) end"
# Without timeouts and keepalives, a connection whose other end has vanished waits for ever.
SETTINGS = (
    "user=postgres sslmode=disable connect_timeout=3 keepalives_idle=2 keepalives_interval=1 "
    "keepalives_count=3 tcp_user_timeout=5000 options='-c tcp_keepalives_idle=2 -c tcp_keepalives_interval=1'"
)
cache = redis.Redis(os.environ["REDIS_HOST"], decode_responses=True, socket_timeout=3)
db: Any = None


def cursor() -> Any:
    global db
    if db is None or db.closed:
        db = psycopg2.connect(SETTINGS, host=os.environ["DB_HOST"])
    return db.cursor()


def read(article: str) -> int:
    cached = cache.get(article)
    if cached and cached.isdigit():
        return int(cached)
    # An invalidation deletes the lease, so a slow reader cannot cache an outdated price.
    lease = f"lease {uuid.uuid4()}"
    cache.set(article, lease, nx=True, ex=5)
    sql = cursor()
    sql.execute("select price from prices where article = %s", [article])
    price: int = sql.fetchone()[0] if sql.rowcount else 0
    db.rollback()
    cache.eval(FILL, 1, article, lease, price)
    return price


def write(article: str, price: str) -> int:
    upsert = "insert into prices values (%s, %s) on conflict (article) do update set price = %s"
    cursor().execute(upsert, [article, price, price])
    try:
        db.commit()
    except psycopg2.Error:
        # A COMMIT that raises an error may have succeeded.
        if BUG != "only-on-success":
            cache.delete(article)
        raise
    cache.delete(article)
    return int(price)


class Handler(BaseHTTPRequestHandler):
    def answer(self, work: Callable[..., int]) -> None:
        try:
            status, body = 200, b"%d" % work(*self.path.split("/")[2:])
        except (psycopg2.Error, redis.RedisError) as error:
            status, body = 503, str(error).encode()
            if db:
                db.close()
        head = b"HTTP/1.0 %d -\r\nContent-Length: %d\r\n\r\n" % (status, len(body))
        self.wfile.write(head + body)

    def do_GET(self) -> None:
        self.answer(read)

    def do_PUT(self) -> None:
        self.answer(write)


HTTPServer(("", 8000), Handler).serve_forever()
