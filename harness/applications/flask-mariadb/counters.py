"""Counters whose increments count once, however often they are requested."""

import os
from contextlib import closing

import flask
import pymysql


def connect() -> pymysql.Connection:
    return pymysql.connect(
        host=os.environ["DB_HOST"],
        user="root",
        database="app",
        connect_timeout=2,
        read_timeout=5,
        write_timeout=5,
        # MariaDB would keep the locks of a server that has vanished for eight hours.
        init_command="SET idle_transaction_timeout = 5",
    )


def total(sql: pymysql.cursors.Cursor, table: str, key: int) -> int:
    sql.execute(f"SELECT total FROM {table} WHERE id = %s", [key])
    row = sql.fetchone()
    return int(row[0]) if row else 0


def read(counter: int) -> dict[str, int]:
    with closing(connect()) as db:
        return {"total": total(db.cursor(), "counters", counter)}


def increment(counter: int, request: int) -> dict[str, int]:
    with closing(connect()) as db:
        sql = db.cursor()
        try:
            sql.execute("INSERT INTO requests VALUES (%s, NULL)", [request])
        except pymysql.IntegrityError:
            return {"total": total(sql, "requests", request)}
        sql.execute(
            "INSERT INTO counters VALUES (%s, 1) ON DUPLICATE KEY UPDATE total = total + 1",
            [counter],
        )
        new = total(sql, "counters", counter)
        sql.execute("UPDATE requests SET total = %s WHERE id = %s", [new, request])
        db.commit()
        return {"total": new}


app = flask.Flask(__name__)
app.get("/counters/<int:counter>")(read)
app.put("/counters/<int:counter>/<int:request>")(increment)
