"""Executes each transaction once, however often it arrives. As a script, it creates the tables."""

import json
import sqlite3
from contextlib import closing
from typing import Any
from wsgiref.types import StartResponse, WSGIEnvironment

SCHEMA = """
PRAGMA journal_mode = WAL;
CREATE TABLE elements (position INTEGER PRIMARY KEY, list INTEGER, element INTEGER);
CREATE INDEX by_list ON elements (list);
CREATE TABLE replies (request TEXT PRIMARY KEY, reply TEXT);
"""


def connect() -> sqlite3.Connection:
    db = sqlite3.connect("lists.db", isolation_level=None)
    db.execute("PRAGMA synchronous = FULL")
    return db


def execute(db: sqlite3.Connection, f: str, key: int, value: int | None) -> list[Any]:
    if f == "append":
        db.execute("INSERT INTO elements VALUES (NULL, ?, ?)", [key, value])
        return [f, key, value]
    query = "SELECT element FROM elements WHERE list = ? ORDER BY position"
    return [f, key, [element for (element,) in db.execute(query, [key])] or None]


def transact(request: str, steps: list[list[Any]]) -> str:
    with closing(connect()) as db:
        db.execute("BEGIN IMMEDIATE")
        query = "SELECT reply FROM replies WHERE request = ?"
        if earlier := db.execute(query, [request]).fetchone():
            return str(earlier[0])
        reply = json.dumps([execute(db, *step) for step in steps])
        db.execute("INSERT INTO replies VALUES (?, ?)", [request, reply])
        db.execute("COMMIT")
        return reply


def application(request: WSGIEnvironment, respond: StartResponse) -> list[bytes]:
    reply = "{}"
    if request["REQUEST_METHOD"] == "POST":
        steps = json.load(request["wsgi.input"])
        reply = transact(request["HTTP_IDEMPOTENCY_KEY"], steps)
    length = str(len(reply))
    respond(
        "200 OK", [("Content-Type", "application/json"), ("Content-Length", length)]
    )
    return [reply.encode()]


if __name__ == "__main__":
    with closing(connect()) as new:
        new.executescript(SCHEMA)
