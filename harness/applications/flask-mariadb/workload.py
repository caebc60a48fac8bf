"""Increments are retried. Each must count once, and return a total of its own."""

from collections import Counter

import squall

COUNTERS = 4


@squall.operation(key=lambda draw: draw.randrange(COUNTERS), value=lambda d: d.unique)
def increment(app: squall.Node, op: squall.Op) -> int:
    path = f"/counters/{op.key}/{op.value}"
    response = op.retry(lambda: app.http("PUT", path, timeout=0.8), times=2, pause=0.1)
    return int(response.json()["total"])


@squall.final
def audit(app: squall.Node, history: squall.History) -> None:
    for counter in range(COUNTERS):
        total = app.http("GET", f"/counters/{counter}").json()["total"]
        done = [op for op in history.of("increment", "ok") if op.key == counter]
        unsure = sum(op.key == counter for op in history.of("increment", "info"))
        details = (
            f"counter {counter} is {total} after {len(done)} and perhaps {unsure} more"
        )
        squall.always("no increment counts twice", total <= len(done) + unsure, details)
        given = Counter(op.result for op in done)
        for op in done:
            squall.always("no increment is lost", 0 < op.result <= total, details, [op])
            is_unique = given[op.result] == 1
            squall.always("no total is given twice", is_unique, str(op.result), [op])


squall.main()
