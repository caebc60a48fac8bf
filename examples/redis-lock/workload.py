"""Clients increment the counter. A model says what they may get."""

import squall


@squall.operation()
def increment(app: squall.Node, op: squall.Op) -> int:
    reply = app.http("POST", "/increment", timeout=4)
    if reply.status == 409:
        raise squall.Fail("fenced off")
    return int(reply.json())


@squall.model(initial=0)
def counter(state: int, op: squall.Op) -> tuple[int, int]:
    return state + 1, state + 1


@squall.final
def overtaken(app: squall.Node, history: squall.History) -> None:
    squall.sometimes("an old holder is fenced off", history.of("increment", "fail"))


squall.main()
