"""POST /increment adds 1 to the counter under a lock, and returns the new value."""

from __future__ import annotations

import contextlib
import os
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

import psycopg2
import redis

BUG = os.environ["BUG"]
if BUG not in ("none", "no-fencing"):
    sys.exit(f"BUG is `{BUG}`, but must be none or no-fencing")

# Without timeouts and keepalives, a connection whose other end has vanished waits for ever.
SETTINGS = (
    "user=postgres sslmode=disable connect_timeout=3 keepalives_idle=2 keepalives_interval=1 "
    "keepalives_count=3 tcp_user_timeout=5000 options='-c tcp_keepalives_idle=2 -c tcp_keepalives_interval=1'"
)
locks = redis.Redis(os.environ["REDIS_HOST"], socket_timeout=3)
db = psycopg2.connect(SETTINGS, host=os.environ["DB_HOST"])
db.autocommit = True
sql = db.cursor()

ACQUIRE = """
    if redis.call('exists', 'lock') == 1 then return false end
    local token = redis.call('incr', 'tokens')
    redis.call('set', 'lock', token, 'px', 300)
    return token"""
RELEASE = "if redis.call('get', 'lock') == ARGV[1] then redis.call('del', 'lock') end"


def increment(token: int) -> int | None:
    """Returns the new value, or None if a later holder has touched the counter."""
    if BUG == "no-fencing":
        sql.execute("select value from counter")
    else:
        # The read raises the fence too, or an old holder could write before our write.
        sql.execute(
            "update counter set fence = %s where fence < %s returning value",
            [token] * 2,
        )
    if not sql.rowcount:
        return None
    value: int = sql.fetchone()[0] + 1
    print(f"token {token} has read the counter", flush=True)
    time.sleep(0.1)  # the work that the lock protects
    if BUG == "no-fencing":
        sql.execute("update counter set value = %s", [value])
    else:
        sql.execute("update counter set value = %s where fence = %s", [value, token])
    return value if sql.rowcount else None


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        while not (token := locks.eval(ACQUIRE, 0)):
            time.sleep(0.02)
        try:
            value = increment(token)
        except psycopg2.Error as error:
            sys.exit(f"restarting for a new connection: {error}")
        finally:
            with contextlib.suppress(redis.RedisError):  # the lock expires anyway
                locks.eval(RELEASE, 0, token)
        status, body = (200, b"%d" % value) if value else (409, b"")
        head = b"HTTP/1.0 %d -\r\nContent-Length: %d\r\n\r\n" % (status, len(body))
        self.wfile.write(head + body)


HTTPServer(("", 8000), Handler).serve_forever()
