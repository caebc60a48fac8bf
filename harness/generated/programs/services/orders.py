"""The workload of `service.py`."""

import squall


@squall.operation(value=lambda draw: draw.unique)
def order(app: squall.Node, op: squall.Op) -> None:
    receipt = app.http("POST", f"/orders/{op.value}").body
    squall.always("the receipt is whole", len(receipt) == 4000)


@squall.final
def audit(app: squall.Node, history: squall.History) -> None:
    books = app.http("POST", "/books").json()
    for op in history.of("order", "ok"):
        squall.always("booked once", books.count(op.value) == 1, ops=[op])


squall.main()
