"""POST /transfers/ID/AMOUNT moves money from east to west. GET /ledgers shows both."""

import json
import os
import sys
import time
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

import psycopg2

BUG = os.environ["BUG"]
if BUG not in ("none", "no-log"):
    sys.exit(f"BUG is `{BUG}`, but must be none or no-log")

# Without timeouts and keepalives, a connection whose other end has vanished waits for ever.
SETTINGS = (
    "user=postgres sslmode=disable connect_timeout=3 keepalives_idle=2 keepalives_interval=1 "
    "keepalives_count=3 tcp_user_timeout=5000 options='-c tcp_keepalives_idle=2 -c tcp_keepalives_interval=1'"
)


def connect(host: str) -> Any:
    db = psycopg2.connect(SETTINGS, host=host)
    db.autocommit = True
    return db.cursor()


east, west = connect(os.environ["EAST_HOST"]), connect(os.environ["WEST_HOST"])
log = os.open("decisions", os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_SYNC)
os.fsync(os.open(".", os.O_RDONLY))  # makes the file's name durable
with open("decisions") as lines:
    decided = set(lines.read().split())


def transfer(name: str, amount: int) -> None:
    for sql, change in (east, -amount), (west, amount):
        sql.execute("begin; insert into ledger values (%s, %s)", [name, change])
        sql.execute("prepare transaction %s", [name])
    decided.add(name)
    if BUG != "no-log":
        os.write(log, f"{name}\n".encode())
    east.execute("commit prepared %s", [name])
    print(f"{name} committed in east", flush=True)
    time.sleep(0.1)  # west is far away
    west.execute("commit prepared %s", [name])


def recover() -> None:
    """Ends the transactions that an earlier coordinator left prepared."""
    for sql in east, west:
        sql.execute("select gid from pg_prepared_xacts")
        for (name,) in sql.fetchall():
            end = "commit" if name in decided else "rollback"
            sql.execute(f"{end} prepared %s", [name])
            print(f"recovery: {end} of {name}", flush=True)


def ledger(sql: Any) -> dict[int, int]:
    sql.execute("select transfer, amount from ledger")
    return dict(sql.fetchall())


class Handler(BaseHTTPRequestHandler):
    def answer(self, work: Callable[[], object]) -> None:
        try:
            # Once at the start is not enough: a dead coordinator's PREPARE may arrive late.
            recover()
            body = json.dumps(work()).encode()
        except (psycopg2.Error, OSError) as error:
            sys.exit(f"leaving the transfer to recovery: {error}")
        self.wfile.write(
            b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)
        )

    def do_GET(self) -> None:
        self.answer(lambda: {"east": ledger(east), "west": ledger(west)})

    def do_POST(self) -> None:
        name, amount = self.path.split("/")[-2:]
        self.answer(lambda: transfer(name, int(amount)))


# One request at a time, so neither recovery nor a reader meets a transfer in progress.
HTTPServer(("", 8000), Handler).serve_forever()
