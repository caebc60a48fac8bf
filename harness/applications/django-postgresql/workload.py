"""Customers compete for seats, and each is told who holds the seat."""

import squall


@squall.operation(key=lambda draw: draw.index, value=lambda draw: draw.unique)
def book(office: squall.Node, op: squall.Op) -> int:
    response = office.http("PUT", f"/seats/{op.key}/{op.value}")
    return int(response.json()["holder"])


@squall.final
def audit(office: squall.Node, history: squall.History) -> None:
    tickets = office.http("GET", "/tickets").json()
    for op in history.of("book", "ok"):
        holder = tickets.get(str(op.key))
        details = f"seat {op.key} went to {op.result}, and now has {holder}"
        squall.always("a seat keeps its holder", holder == op.result, details, [op])
    asked = {(str(op.key), op.value) for op in history.of("book", "ok", "info")}
    others = set(tickets.items()) - asked
    squall.always("each ticket was asked for", not others, str(sorted(others)))


squall.main()
