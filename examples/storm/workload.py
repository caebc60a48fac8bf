"""Sends numbers into the topology. Each that Storm acknowledges must get its square."""

import time

import redis
import squall

LISTS = ["numbers", "pending-0", "pending-1"]


@squall.connect
def connect(node: squall.Node) -> redis.Redis:
    return redis.Redis(node.host, node.port, decode_responses=True)


@squall.operation(value=lambda draw: draw.unique)
def send(db: redis.Redis, op: squall.Op) -> None:
    db.rpush("numbers", op.value)


@squall.eventually("Storm acknowledges every number")
def acknowledged(db: redis.Redis, history: squall.History) -> bool | str:
    # A transaction, because spouts move numbers from one list to another.
    with db.pipeline() as lengths:
        for name in LISTS:
            lengths.llen(name)
        waiting = sum(lengths.execute())
    return f"{waiting} numbers are waiting" if waiting else True


@squall.final
def squared(db: redis.Redis, history: squall.History) -> None:
    # Storm does not wait for tuples without an anchor, so the last ones may be under way.
    time.sleep(5)
    squares = db.hgetall("squares")
    for op in history.of("send", "ok"):
        is_right = squares.get(str(op.value)) == str(op.value**2)
        squall.always("no tuple is lost", is_right, f"number {op.value}", [op])
    squall.sometimes("Storm replays a tuple", db.exists("replayed"))


squall.main()
