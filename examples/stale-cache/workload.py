"""Editors look at a price and then change it."""

from __future__ import annotations

import psycopg2
import squall


# The editors move on to new articles, because a later change would repair a stale entry.
@squall.operation(key=lambda draw: draw.index, value=lambda draw: draw.unique)
def reprice(app: squall.Node, op: squall.Op) -> int:
    before = int(app.http("GET", f"/prices/{op.key}").json())
    app.http("PUT", f"/prices/{op.key}/{op.value}")
    return before


@squall.eventually("the cache agrees with the database")
def fresh(app: squall.Node, history: squall.History) -> bool | str:
    [node] = squall.nodes("db")
    db = psycopg2.connect(host=node.host, user="postgres", sslmode="disable")
    sql = db.cursor()
    sql.execute("select article, price from prices order by article")
    prices = dict(sql.fetchall())
    db.close()
    unsure = history.of("reprice", "info")
    squall.sometimes(
        "a change that reported an error is stored",
        any(prices.get(op.key) == op.value for op in unsure),
    )
    for article, price in prices.items():
        shown = app.http("GET", f"/prices/{article}").json()
        if shown != price:
            return f"article {article} costs {price}, but {shown} is shown"
    return True


squall.main()
