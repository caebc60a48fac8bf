"""Moves events from the outbox to Redis, at least once."""

import time
from typing import Any

from common import BUG, ERRORS, cache, connect


def relay(sql: Any) -> None:
    sql.execute("select id, key from outbox order by id limit 100")
    rows = sql.fetchall()
    if not rows:
        return
    forget = ("delete from outbox where id = any(%s)", [[row[0] for row in rows]])
    if BUG == "delete-first":
        sql.execute(*forget)
    for _, key in rows:
        time.sleep(0.005)  # renders the message
        cache.sadd("events", key)
    sql.execute(*forget)


db = connect()
while True:
    time.sleep(0.1)
    try:
        if db.closed and BUG != "no-reconnect":
            db = connect()
        db.autocommit = True
        relay(db.cursor())
    except ERRORS as error:
        print(f"will try again: {error}".strip(), flush=True)
