"""A client of MariaDB with PyMySQL: transactions on the rows of one table.

Whatever goes wrong before COMMIT was sent is `fail`, because nothing commits without it.
After it, an error is `info`.
"""

from __future__ import annotations

import os
import time
from typing import Any

import pymysql
import squall

ISOLATION = os.environ.get("ISOLATION", "serializable")
SELECT = "SELECT k, v FROM test.t WHERE k >= %s AND k < %s AND v %% %s = %s"
UPSERT = "INSERT INTO test.t VALUES (%s, %s) ON DUPLICATE KEY UPDATE v = VALUES(v)"


@squall.connect
def connect(node: squall.Node) -> pymysql.Connection:
    """PyMySQL neither retries nor reconnects by itself."""
    db = pymysql.connect(
        host=node.host,
        port=node.port,
        user="root",
        connect_timeout=2,
        read_timeout=2,
        write_timeout=2,
    )
    query(db, f"SET SESSION TRANSACTION ISOLATION LEVEL {ISOLATION}")
    return db


def query(db: pymysql.Connection, sql: str, *arguments: object) -> list[Any]:
    cursor = db.cursor()
    cursor.execute(sql, arguments)
    return list(cursor.fetchall())


@squall.setup
def setup(db: pymysql.Connection) -> None:
    query(db, "CREATE DATABASE test")
    query(db, "CREATE TABLE test.t (k BIGINT PRIMARY KEY, v BIGINT NOT NULL)")


def step(db: pymysql.Connection, f: str, what: Any, value: Any, locks: bool) -> Any:
    """Does one step, and returns what it read or wrote."""
    if f == "rp":
        _, (_, least, end), (_, modulus, remainder) = what
        sql = SELECT + (" FOR UPDATE" if locks else "")
        return [list(row) for row in query(db, sql, least, end, modulus, remainder)]
    if f == "r":
        rows = query(db, "SELECT v FROM test.t WHERE k = %s", what)
        return rows[0][0] if rows else None
    if f == "w":
        query(db, UPSERT, what, value)
    elif f == "delete":
        # Without a row it writes nothing, which the history cannot say.
        if not query(db, "DELETE FROM test.t WHERE k = %s RETURNING k", what):
            raise pymysql.Error("there is no row to delete")
    elif f == "sleep":
        time.sleep(what / 1000)
    elif f == "abort":
        raise pymysql.Error("rolled back on request")
    return value


@squall.handle("rows.txn", "isolation.txn")
def transaction(db: pymysql.Connection, op: squall.Op) -> list[Any]:
    done: list[Any] = []
    try:
        db.begin()
        for f, what, value in op.value:
            locks = ["lock", None, None] in done
            done.append([f, what, step(db, f, what, value, locks)])
    except pymysql.Error as error:
        if db.open:
            db.rollback()
        raise squall.Fail(error, closed=not db.open) from error
    db.commit()
    return done


squall.main()
