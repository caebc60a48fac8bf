"""A client of MariaDB with PyMySQL: lists, kept as text, and accounts.

Whatever goes wrong before COMMIT was sent is `fail`, because nothing commits without it.
After it, the errors 1213 (certification failed) and 1047 (the node has left its cluster)
are `fail`, because the server says that it rolled back; anything else is `info`.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pymysql
import squall

ROLLED_BACK = {1213, 1047}


@squall.connect
def connect(node: squall.Node) -> pymysql.Connection:
    """PyMySQL neither retries nor reconnects by itself."""
    db = pymysql.connect(
        host=node.host,
        port=node.port,
        user="root",
        autocommit=None,  # as the server has it
        connect_timeout=2,
        read_timeout=2,
        write_timeout=2,
    )
    query(db, "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
    return db


def query(db: pymysql.Connection, sql: str, *arguments: object) -> list[Any]:
    cursor = db.cursor()
    cursor.execute(sql, arguments)
    return list(cursor.fetchall())


@contextmanager
def transaction(db: pymysql.Connection) -> Iterator[None]:
    try:
        db.begin()
        yield
    except pymysql.Error as error:
        if db.open:
            db.rollback()
        raise squall.Fail(error, closed=not db.open) from error
    try:
        db.commit()
    except pymysql.Error as error:
        if error.args and error.args[0] in ROLLED_BACK:
            raise squall.Fail(error) from error
        raise


@squall.setup
def setup(db: pymysql.Connection) -> None:
    query(db, "CREATE DATABASE test")
    for table in (
        "lists (k BIGINT PRIMARY KEY, v TEXT NOT NULL)",
        "accounts (k INT PRIMARY KEY, v INT NOT NULL)",
    ):
        query(db, f"CREATE TABLE test.{table} ENGINE=InnoDB")


@squall.handle("append.txn")
def lists(db: pymysql.Connection, op: squall.Op) -> list[Any]:
    append = "INSERT INTO test.lists VALUES (%s, %s) ON DUPLICATE KEY UPDATE v = CONCAT(v, %s)"
    done = []
    with transaction(db):
        for f, key, value in op.value:
            if f == "append":
                query(db, append, key, str(value), f",{value}")
                done.append([f, key, value])
            else:
                rows = query(db, "SELECT v FROM test.lists WHERE k = %s", key)
                held = [int(v) for v in rows[0][0].split(",")] if rows else None
                done.append([f, key, held])
    return done


def balances(db: pymysql.Connection, opening: dict[str, int]) -> dict[str, int]:
    """An account that was never written has its opening balance."""
    accounts = [int(account) for account in opening]
    rows = query(db, "SELECT k, v FROM test.accounts WHERE k IN %s", accounts)
    return {**opening, **{str(account): balance for account, balance in rows}}


@squall.handle("bank.read")
def read(db: pymysql.Connection, op: squall.Op) -> dict[str, int]:
    with transaction(db):
        return balances(db, op.value)


@squall.handle("bank.transfer")
def transfer(db: pymysql.Connection, op: squall.Op) -> str | None:
    """As applications do it: read both balances, then write both."""
    payer, payee, amount = (
        str(op.value["from"]),
        str(op.value["to"]),
        op.value["amount"],
    )
    with transaction(db):
        held = balances(db, dict.fromkeys((payer, payee), op.value["opening"]))
        if held[payer] < amount:
            return "insufficient"
        replace = "REPLACE INTO test.accounts VALUES (%s, %s)"
        query(db, replace, int(payer), held[payer] - amount)
        query(db, replace, int(payee), held[payee] + amount)
    return None


squall.main()
