"""Customers order articles, and repeat an order with the same key if it fails."""

from collections import Counter

import squall


@squall.operation(key=lambda draw: draw.index // 2, value=lambda draw: draw.unique)
def order(app: squall.Node, op: squall.Op) -> str:
    headers = {"Idempotency-Key": str(op.value)}
    reply = op.retry(lambda: app.http("POST", f"/orders/{op.key}", None, headers, 1.2))
    squall.sometimes("an article sells out", reply.status == 409)
    return str(reply.json())


@squall.eventually("every charge has its event")
def events(
    app: squall.Node, history: squall.History
) -> bool | tuple[str, list[squall.Op]]:
    books = app.http("GET", "/books").json()
    missing = set(books["charges"]) - set(books["events"])
    orders = [op for op in history.of("order") if op.value in missing]
    return not missing or (f"no event for {sorted(missing)}", orders)


@squall.final
def audit(app: squall.Node, history: squall.History) -> None:
    books = app.http("GET", "/books").json()
    charges = Counter(books["charges"])
    for op in history.of("order"):
        times = charges[op.value]
        text = f"order {op.value} was charged {times} times"
        squall.always("no order is charged twice", times <= 1, text, [op])
        squall.always("a sale is charged", times or op.result != "sold", text, [op])
    for article, units in books["stock"]:
        sales = [op for op in history.of("order", "ok") if op.key == article]
        text = f"{units} of article {article}"
        squall.always("stock is not negative", units >= 0, text, sales)


squall.main()
