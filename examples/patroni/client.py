"""A client of PostgreSQL with psycopg2: an element of a set is a row.

Applications are led to the primary, so on a standby every operation is `fail`, before
anything is sent. The error 25006 says that the server is a standby by now, and did
nothing. Anything else that goes wrong with an `add` is `info`. So is a warning: if the
wait for a synchronous standby is cancelled, the server warns and then reports success,
although only the primary may have the row.
"""

from __future__ import annotations

import select
from typing import Any

import psycopg2
import squall
from psycopg2 import extensions

READ_ONLY_TRANSACTION = "25006"


def wait(db: extensions.connection) -> None:
    """libpq has no timeout for answers. If this raises, psycopg2 closes the connection."""
    while (state := db.poll()) != extensions.POLL_OK:
        reads = state == extensions.POLL_READ
        poller = select.poll()
        poller.register(db, select.POLLIN if reads else select.POLLOUT)
        # A commit may wait long for a standby; a connection is made at once.
        if not poller.poll(30_000 if reads else 2000):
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
        self.db.autocommit = True
        self.is_primary = False

    def query(self, sql: str, *arguments: object) -> list[Any]:
        """The first column of each row."""
        self.db.notices.clear()
        cursor = self.db.cursor()
        cursor.execute(sql, arguments)
        # These statements cause no notices but warnings, whose text may be translated.
        if self.db.notices:
            raise squall.Info(self.db.notices[-1])
        return [row[0] for row in cursor] if cursor.description else []

    def on_primary(self, sql: str, *arguments: object) -> list[Any]:
        # A primary that becomes a standby closes its connections.
        if not self.is_primary:
            try:
                self.is_primary = self.query("SELECT pg_is_in_recovery()") == [False]
            except (psycopg2.Error, OSError, squall.Info) as error:
                raise squall.Fail(error, closed=True) from error
        if not self.is_primary:
            raise squall.Fail("a standby")
        try:
            return self.query(sql, *arguments)
        except psycopg2.Error as error:
            if error.pgcode == READ_ONLY_TRANSACTION:
                raise squall.Fail(f"{error.pgcode}: {error}") from error
            raise

    def close(self) -> None:
        self.db.close()


@squall.handle("set.add")
def add(postgres: Connection, op: squall.Op) -> None:
    postgres.on_primary("INSERT INTO elements VALUES (%s, %s)", op.key, op.value)


@squall.handle("set.read")
def read(postgres: Connection, op: squall.Op) -> list[int]:
    return postgres.on_primary("SELECT v FROM elements WHERE k = %s", op.key)


extensions.set_wait_callback(wait)

squall.main()
