"""Clients order transfers by inserting sagas into east."""

from __future__ import annotations

from typing import Any

import psycopg2
import squall


@squall.connect
def connect(node: squall.Node) -> Any:
    db = psycopg2.connect(host=node.host, user="postgres", sslmode="disable")
    db.autocommit = True
    return db


def query(db: Any, text: str) -> dict[int, Any]:
    sql = db.cursor()
    sql.execute(text)
    return dict(sql.fetchall())


# Every third amount is more than west accepts.
@squall.operation(
    key=lambda draw: draw.unique, value=lambda draw: 30 * (draw.index % 3 + 1)
)
def transfer(east: Any, op: squall.Op) -> None:
    east.cursor().execute("insert into sagas values (%s, %s)", [op.key, op.value])


@squall.eventually("every saga ends")
def ended(east: Any, history: squall.History) -> bool | str:
    left = query(
        east, "select id, state from sagas where state not in ('done', 'refunded')"
    )
    return not left or f"still running: {left}"


@squall.final
def reconcile(east: Any, history: squall.History) -> None:
    [west] = squall.nodes("west")
    sums = "select transfer, sum(amount) from ledger group by transfer"
    debits, credits = query(east, sums), query(connect(west), sums)
    states = query(east, "select id, state from sagas")
    for op in history.of("transfer", "ok"):
        state, changes = (
            states.get(op.key),
            (debits.get(op.key, 0), credits.get(op.key, 0)),
        )
        text = f"transfer {op.key} of {op.value} is {state}, and changed the ledgers by {changes}"
        moved = op.value if state == "done" else 0
        squall.always(
            "money moves once or not at all", changes == (-moved, moved), text, [op]
        )
        squall.sometimes("a transfer is refunded", state == "refunded")


squall.main()
