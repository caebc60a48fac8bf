"""The store's client, for the workloads `set` and `own`. Its argument is the sabotage."""

import sys

import squall

SABOTAGE = sys.argv[1]
KEY = 10**6
remembered = []


def ask(node, number):
    if SABOTAGE == "sends-nothing":
        remembered.append(number)
        return [number for number in remembered if number]
    with node.socket(2) as link:
        link.sendall(b"%d\n" % number)
        line = link.makefile().readline()
    if not line.endswith("\n"):
        raise squall.Info("no answer")
    return [int(word) for word in line.split()]


@squall.handle("set.add")
def add(node, op):
    ask(node, (op.key + 1) * KEY + op.value)


@squall.handle("set.read")
def read(node, op):
    if SABOTAGE == "asserts-nothing":
        raise squall.Fail("not implemented")
    return [number % KEY for number in ask(node, 0) if number // KEY == op.key + 1]


@squall.operation(value=lambda draw: draw.unique + 1)
def append(node, op):
    ask(node, op.value)


@squall.final
def audit(node, history):
    stored = ask(node, 0)
    if SABOTAGE != "asserts-nothing":
        for op in history.of("append", "ok"):
            squall.always("nothing is lost", op.value in stored)


squall.main()
