"""Workloads for counter.c. The argument says what is checked."""

import sys
from concurrent.futures import Future

import squall

CHECKS = sys.argv[1]


class Overflow(OSError):
    pass


class Underflow(Exception):
    pass


def complain_once(complaints):
    if complaints:
        raise Overflow(complaints.pop())


def ask(node, verb, number):
    with node.socket(2) as link:
        link.sendall(b"%s %d\n" % (verb, number))
        line = link.makefile().readline()
    if not line.endswith("\n"):
        raise squall.Info("no answer")
    if line == "no\n":
        raise squall.Fail("the counter is closed")
    return None if line == "ok\n" else int(line)


if CHECKS == "arithmetic":

    @squall.operation(value=lambda draw: draw.unique)
    def double(node, op):
        squall.always("it doubles", ask(node, b"double", op.value) == 2 * op.value)

elif CHECKS == "gives-up":
    errors = []

    @squall.operation(value=lambda draw: draw.unique)
    def add(node, op):
        if errors:
            raise ConnectionError("the connection is closed")
        try:
            total = ask(node, b"add", op.value)
        except (OSError, squall.Fail, squall.Info) as error:
            errors.append(error)
            raise
        squall.always("the total grows", total > 0)

elif CHECKS == "built-in":

    @squall.handle("counter.add")
    def add(node, op):
        ask(node, b"add", op.value)

    squall.handle("counter.read")(lambda node, op: ask(node, b"sum", 0))

elif CHECKS == "logs-in":
    acknowledged = []

    @squall.connect
    def connect(node):
        if ask(node, b"get", 0) < len(acknowledged):
            raise squall.Info("the login has failed")
        return node

    @squall.operation(value=lambda draw: draw.unique)
    def add(node, op):
        acknowledged.append(ask(node, b"add", op.value))

    @squall.final
    def audit(node, history):
        squall.always("the total is a number", ask(node, b"get", 0) >= 0)

elif CHECKS == "complains":
    connects, audits = ["once more", "in connect"], ["in audit"]

    @squall.connect
    def connect(node):
        complain_once(connects)
        return node

    @squall.operation(value=lambda draw: draw.index)
    def add(node, op):
        ask(node, b"add", op.value)
        if op.value == 1:
            future = Future()
            future.set_exception(Underflow("in a future"))
            future.result()
        if op.value % 5 == 4:
            raise (Overflow if op.value % 2 else Underflow)("in add")

    @squall.final
    def audit(node, history):
        if audits:
            raise Overflow(audits.pop())
        squall.always("the total is a number", ask(node, b"get", 0) >= 0)

elif CHECKS in ("agreement", "eventually", "second-try"):
    tries = []

    @squall.operation(value=lambda draw: draw.unique)
    def add(node, op):
        ask(node, b"add", op.value)

    @squall.eventually("two reads agree")
    def agree(node, history):
        tries.append(ask(node, b"get", 0))
        if CHECKS == "second-try":
            return len(tries) > 1
        return tries[-1] == ask(node, b"get", 0)

    if CHECKS == "eventually":
        squall.eventually("all is counted")(
            lambda node, history: ask(node, b"get", 0) >= len(history.of("add", "ok"))
        )

else:

    @squall.operation(value=lambda draw: draw.unique)
    def add(node, op):
        total = ask(node, b"add", op.value)
        assert CHECKS != "few" or total < 600, "too many"
        if CHECKS == "few-or-raise" and total >= 600:
            raise Overflow("too many")
        if CHECKS == "few-or-retry" and total == 600:
            complaints = ["too many"]
            op.retry(lambda: complain_once(complaints), pause=0)

    @squall.final
    def audit(node, history):
        total, acknowledged = ask(node, b"get", 0), len(history.of("add", "ok"))
        squall.always("the total is a number", total >= 0)
        if CHECKS in ("losses", "both"):
            squall.always("nothing is lost", total >= acknowledged)
        if CHECKS == "both":
            squall.always("nothing is added twice", total <= len(history.of("add")))
        if CHECKS == "assert":
            assert total >= acknowledged, "an addition is lost"
        if CHECKS == "raise" and total < acknowledged:
            raise OSError("an addition is lost")


squall.main()
