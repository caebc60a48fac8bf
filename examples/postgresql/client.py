"""A client of PostgreSQL with psycopg2: lists, kept as text, read and then overwritten.

Whatever goes wrong before COMMIT was sent is `fail`, because nothing commits without it.
After it, the errors 40001, 40P01 and 25006 are `fail`, because the server says that it
rolled back (PostgreSQL's manual, appendix A and chapter 13); anything else is `info`.
"""

from __future__ import annotations

import os
import select
from typing import Any

import psycopg2
import squall
from psycopg2 import extensions

ISOLATION = os.environ.get("ISOLATION", "serializable")
ROLLED_BACK = {"40001", "40P01", "25006"}
UPSERT = (
    "INSERT INTO lists VALUES (%s, %s) ON CONFLICT (k) DO UPDATE SET v = excluded.v"
)


def wait(db: extensions.connection) -> None:
    """libpq has no timeout for answers. If this raises, psycopg2 closes the connection."""
    while (state := db.poll()) != extensions.POLL_OK:
        reads = state == extensions.POLL_READ
        poller = select.poll()
        poller.register(db, select.POLLIN if reads else select.POLLOUT)
        if not poller.poll(2000):
            raise TimeoutError("timed out")


@squall.connect
class Connection:
    def __init__(self, node: squall.Node) -> None:
        self.db = psycopg2.connect(
            host=node.host,
            port=node.port,
            user="postgres",
            dbname="postgres",
            sslmode="disable",
            gssencmode="disable",
        )
        self.db.autocommit = True  # the client sends BEGIN and COMMIT itself
        is_standby = self.query("SELECT pg_is_in_recovery()") == [True]
        self.level = "REPEATABLE READ, READ ONLY" if is_standby else ISOLATION

    def query(self, sql: str, *arguments: object) -> list[Any]:
        """The first column of each row."""
        cursor = self.db.cursor()
        cursor.execute(sql, arguments)
        return [row[0] for row in cursor] if cursor.description else []

    def close(self) -> None:
        self.db.close()


def describe(error: Exception) -> str:
    code = getattr(error, "pgcode", None)
    return f"{code}: {error}" if code else str(error)


@squall.setup
def setup(postgres: Connection) -> None:
    postgres.query("CREATE TABLE lists (k text PRIMARY KEY, v text NOT NULL)")


def step(postgres: Connection, f: str, key: int, value: int | None) -> list[Any]:
    rows = postgres.query("SELECT v FROM lists WHERE k = %s", str(key))
    if f == "append":
        postgres.query(UPSERT, str(key), ",".join([*rows, str(value)]))
        return [f, key, value]
    return [f, key, [int(v) for v in rows[0].split(",")] if rows else None]


@squall.handle("append.txn")
def transaction(postgres: Connection, op: squall.Op) -> list[Any]:
    try:
        postgres.query(f"BEGIN ISOLATION LEVEL {postgres.level}")
        done = [step(postgres, *one) for one in op.value]
    except (psycopg2.Error, OSError) as error:
        closed = bool(postgres.db.closed)
        if not closed:
            postgres.query("ROLLBACK")
        raise squall.Fail(describe(error), closed=closed) from error
    try:
        postgres.query("COMMIT")
    except psycopg2.Error as error:
        if error.pgcode in ROLLED_BACK and not postgres.db.closed:
            raise squall.Fail(describe(error)) from error
        raise squall.Info(describe(error)) from error
    return done


extensions.set_wait_callback(wait)

squall.main()
