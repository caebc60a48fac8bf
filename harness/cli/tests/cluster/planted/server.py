"""The server of server.c on SQLite, with the variants sqlite-sound and sqlite-unflushed."""

import contextlib
import os
import socket
import sqlite3
import sys
import threading

LOCK = threading.Lock()


def add(database: sqlite3.Connection, key: int, amount: int) -> int:
    """Adds to a counter and returns its value. Exits if the disk fails."""
    with LOCK:
        try:
            if amount != 0:
                upsert = "INSERT INTO counters VALUES (?, ?) ON CONFLICT DO UPDATE SET value = value + ?"
                database.execute(upsert, (key, amount, amount))
            rows = database.execute(
                "SELECT value FROM counters WHERE key = ?", (key,)
            ).fetchall()
        except sqlite3.Error:
            os._exit(1)
    return int(rows[0][0]) if rows else 0


def serve(database: sqlite3.Connection, connection: socket.socket) -> None:
    """Answers the requests of one connection."""
    with connection, contextlib.suppress(OSError):
        for line in connection.makefile():
            key, amount = map(int, line.split())
            connection.sendall(b"%d\n" % add(database, key, amount))


def main() -> None:
    """Recovers the database and accepts connections."""
    address, variant = sys.argv[1:]
    database = sqlite3.connect("state", isolation_level=None, check_same_thread=False)
    database.execute("PRAGMA journal_mode = WAL")
    database.execute(
        "CREATE TABLE IF NOT EXISTS counters (key INTEGER PRIMARY KEY, value INTEGER)"
    )
    # A killed predecessor may have left commits that are not durable yet.
    database.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchall()
    if variant == "sqlite-unflushed":
        database.execute("PRAGMA synchronous = NORMAL")
    listener = socket.create_server((address, 7000))
    while True:
        with contextlib.suppress(ConnectionError):
            threading.Thread(
                target=serve, args=(database, listener.accept()[0])
            ).start()


if __name__ == "__main__":
    main()
