"""Drives each saga: new -> debited -> done, or new -> debited -> refused -> refunded.

It exits at any unexpected error, and resumes from the stored states after its restart.
"""

import os
import sys
import time
import uuid
from typing import Any

import psycopg2

BUG = os.environ["BUG"]
if BUG not in ("none", "fresh-key"):
    sys.exit(f"BUG is `{BUG}`, but must be none or fresh-key")

# Without timeouts and keepalives, a connection whose other end has vanished waits for ever.
SETTINGS = (
    "user=postgres sslmode=disable connect_timeout=3 keepalives_idle=2 keepalives_interval=1 "
    "keepalives_count=3 tcp_user_timeout=5000 options='-c tcp_keepalives_idle=2 -c tcp_keepalives_interval=1'"
)
east, west = (
    psycopg2.connect(SETTINGS, host=os.environ[host])
    for host in ("EAST_HOST", "WEST_HOST")
)


def book(db: Any, saga: int, step: str, amount: int) -> None:
    """Adds an entry to a ledger, unless it has one with the same idempotency key."""
    key = str(uuid.uuid4()) if BUG == "fresh-key" else f"{saga}/{step}"
    insert = "insert into ledger values (%s, %s, %s) on conflict do nothing"
    db.cursor().execute(insert, [key, saga, amount])


def advance(saga: int, amount: int, state: str) -> str:
    """Does the next step. Entries in east commit together with the new state."""
    if state == "new":
        book(east, saga, "debit", -amount)
        return "debited"
    if state == "refused":
        book(east, saga, "refund", amount)
        return "refunded"
    try:
        with west:
            book(west, saga, "credit", amount)
    except psycopg2.IntegrityError:
        return "refused"
    print(f"{saga} credited in west", flush=True)
    time.sleep(0.1)  # sends the receipt
    return "done"


while True:
    with east, east.cursor() as sql:
        sql.execute(
            "select * from sagas where state not in ('done', 'refunded') order by id"
        )
        if row := sql.fetchone():
            sql.execute(
                "update sagas set state = %s where id = %s", [advance(*row), row[0]]
            )
    if not row:
        time.sleep(0.1)
