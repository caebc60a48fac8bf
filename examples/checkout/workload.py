"""Customers order, and each confirmed order must be stored and charged once."""

from collections import Counter

import squall


@squall.operation(value=lambda draw: draw.unique)
def order(app: squall.Node, op: squall.Op) -> None:
    app.http("POST", f"/orders/{op.value}")


@squall.final
def audit(app: squall.Node, history: squall.History) -> None:
    books = app.http("GET", "/books").json()
    charges, orders = Counter(books["charges"]), set(books["orders"])
    for op in history.of("order"):
        squall.always("no order is charged twice", charges[op.value] <= 1, ops=[op])
    for op in history.of("order", "ok"):
        squall.always("a confirmed order is paid", op.value in charges, ops=[op])
        squall.always("a confirmed order is stored", op.value in orders, ops=[op])


squall.main()
