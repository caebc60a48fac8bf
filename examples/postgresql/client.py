"""A client of PostgreSQL with psycopg2: lists, kept as text, rows that predicates select, and a map.

Whatever goes wrong before COMMIT was sent is `fail`, because nothing commits without it.
After it, the errors 40001, 40P01 and 25006 are `fail`, because the server says that it
rolled back (PostgreSQL's manual, appendix A and chapter 13); anything else is `info`.
"""

from __future__ import annotations

import os
import select
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import psycopg2
import squall
from psycopg2 import extensions

ISOLATION = os.environ.get("ISOLATION", "serializable")
ROLLED_BACK = {"40001", "40P01", "25006"}
UPSERT = (
    "INSERT INTO lists VALUES (%s, %s) ON CONFLICT (k) DO UPDATE SET v = excluded.v"
)
PUT = "INSERT INTO items VALUES (%s, %s) ON CONFLICT (k) DO UPDATE SET v = excluded.v"
UPDATE = "UPDATE items SET v = %s WHERE k = %s RETURNING k"
SELECT = "SELECT ARRAY[k, v] FROM items WHERE k >= %s AND k < %s AND v %% %s = %s"
SET = "INSERT INTO map VALUES (%s, %s) ON CONFLICT (k) DO UPDATE SET v = excluded.v"
BOUNDS = {"from": "k >= %s", "after": "k > %s", "to": "k < %s", "through": "k <= %s"}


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
    postgres.query("CREATE TABLE items (k bigint PRIMARY KEY, v bigint NOT NULL)")
    postgres.query("CREATE TABLE map (k bigint PRIMARY KEY, v bigint NOT NULL)")


def on_list(postgres: Connection, f: str, key: int, value: int | None) -> list[Any]:
    rows = postgres.query("SELECT v FROM lists WHERE k = %s", str(key))
    if f == "append":
        postgres.query(UPSERT, str(key), ",".join([*rows, str(value)]))
        return [f, key, value]
    return [f, key, [int(v) for v in rows[0].split(",")] if rows else None]


def on_rows(postgres: Connection, f: str, what: Any, value: Any, locks: bool) -> Any:
    """Does one step, and returns what it read or wrote."""
    if f == "rp":
        _, (_, least, end), (_, modulus, remainder) = what
        sql = SELECT + (" FOR UPDATE" if locks else "")
        return postgres.query(sql, least, end, modulus, remainder)
    if f == "r":
        rows = postgres.query("SELECT v FROM items WHERE k = %s", what)
        return rows[0] if rows else None
    if f == "w":
        # At repeatable read, only UPDATE notices that the row was deleted meanwhile.
        if not postgres.query(UPDATE, value, what):
            postgres.query(PUT, what, value)
    elif f == "delete":
        # Without a row it writes and locks nothing, which the history cannot say.
        if not postgres.query("DELETE FROM items WHERE k = %s RETURNING k", what):
            raise psycopg2.Error("there is no row to delete")
    elif f == "sleep":
        time.sleep(what / 1000)
    elif f == "abort":
        raise psycopg2.Error("rolled back on request")
    return value


@contextmanager
def transaction(postgres: Connection) -> Iterator[None]:
    try:
        postgres.query(f"BEGIN ISOLATION LEVEL {postgres.level}")
        yield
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


@squall.handle("append.txn", "rows.txn", "isolation.txn")
def steps(postgres: Connection, op: squall.Op) -> list[Any]:
    done: list[Any] = []
    with transaction(postgres):
        for f, what, value in op.value:
            if op.message["on"] == "append":
                done.append(on_list(postgres, f, what, value))
            else:
                locks = ["lock", None, None] in done
                done.append([f, what, on_rows(postgres, f, what, value, locks)])
    return done


@squall.handle("map.read", "map.write", "map.delete")
def on_key(postgres: Connection, op: squall.Op) -> Any:
    with transaction(postgres):
        if op.f == "write":
            postgres.query(SET, op.key, op.value)
            return op.value
        if op.f == "delete":
            old = postgres.query("DELETE FROM map WHERE k = %s RETURNING v", op.key)
            return {"value": old[0]} if old else False
        rows = postgres.query("SELECT v FROM map WHERE k = %s", op.key)
        return rows[0] if rows else None


@squall.handle("map.scan", "map.delete-range")
def on_range(postgres: Connection, op: squall.Op) -> list[Any]:
    names = [name for name in BOUNDS if name in op.value]
    rows = "FROM map WHERE " + " AND ".join(BOUNDS[name] for name in names)
    bounds = [op.value[name] for name in names]
    columns = "k" if "keys-only" in op.value else "ARRAY[k, v]"
    order = "DESC" if "reverse" in op.value else "ASC"
    with transaction(postgres):
        if op.f == "delete-range":
            return postgres.query(f"DELETE {rows} RETURNING {columns}", *bounds)
        sql = f"SELECT {columns} {rows} ORDER BY k {order} LIMIT %s"
        return postgres.query(sql, *bounds, op.value.get("limit"))


extensions.set_wait_callback(wait)

squall.main()
