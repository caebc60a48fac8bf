"""The workload of `service.py`."""

import itertools
import sys
import time

import squall

IS_COUNTED = "counted" in sys.argv
numbers = itertools.count()


@squall.operation(value=lambda draw: next(numbers) if IS_COUNTED else draw.unique)
def order(app: squall.Node, op: squall.Op) -> None:
    receipt = app.http("POST", f"/orders/{op.value}").body
    squall.always("the receipt is whole", len(receipt) == 4000)


def view(app: squall.Node, op: squall.Op) -> None:
    app.http("POST", f"/pages/{op.key}")


if "pages" in sys.argv:
    squall.operation(key=lambda draw: draw.randrange(200), read_only=True)(view)
if IS_COUNTED:
    # Recovery looks in vain for such a key, and must not use up numbers meanwhile.
    @squall.operation(key=lambda _: int(time.monotonic()), read_only=True)
    def view_the_news(app: squall.Node, op: squall.Op) -> None:
        app.http("POST", f"/pages/news-{op.key}")


@squall.final
def audit(app: squall.Node, history: squall.History) -> None:
    books = app.http("POST", "/books").json()
    for op in history.of("order", "ok"):
        squall.always("booked once", books.count(op.value) == 1, ops=[op])
    if IS_COUNTED:
        failed = {op.value for op in history.of("order", "fail", "info")}
        missing = set(range(next(numbers))) - failed - set(books)
        squall.always("no number is missing", not missing, sorted(missing))


squall.main()
