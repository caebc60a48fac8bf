"""The workload of `service.py`."""

import sys

import squall


@squall.operation(value=lambda draw: draw.unique)
def order(app: squall.Node, op: squall.Op) -> None:
    receipt = app.http("POST", f"/orders/{op.value}").body
    squall.always("the receipt is whole", len(receipt) == 4000)


def view(app: squall.Node, op: squall.Op) -> None:
    app.http("POST", f"/pages/{op.key}")


if "pages" in sys.argv:
    squall.operation(key=lambda draw: draw.randrange(200), read_only=True)(view)


@squall.final
def audit(app: squall.Node, history: squall.History) -> None:
    books = app.http("POST", "/books").json()
    for op in history.of("order", "ok"):
        squall.always("booked once", books.count(op.value) == 1, ops=[op])


squall.main()
