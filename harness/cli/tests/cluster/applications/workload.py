"""One workload for each value of the option `mode`. It never binds an address."""

import socket

import squall


def ask(node, line):
    with socket.create_connection((node.host, node.port), 1) as front:
        front.sendall(line.encode() + b"\n")
        reply = front.makefile().readline().strip()
    if not reply:
        raise squall.Info("closed")
    return reply


def mode():
    return squall.options["mode"]


def count(node, line):
    reply = ask(node, "relay A " + line)
    if reply == "error":
        raise squall.Info("no reply from back")
    return int(reply)


@squall.operation(key=lambda draw: draw.index % 3, value=lambda draw: draw.unique)
def work(node, op):
    print("this goes to the log")
    if mode() == "paths":
        squall.always(
            "it is a front", node.role == "front" and len(squall.nodes("front")) == 2
        )
        reached = [name for name in "AB" if ask(node, f"relay {name} get") != "error"]
        return [node.name, *reached]
    if mode() in ("COMMIT", "add"):
        times = op.retry(
            lambda: count(node, f"{mode()} {op.value}"), times=20, pause=0.1
        )
        squall.always(
            "applied once", times == 1, f"{op.value} was applied {times} times"
        )
        return times
    if mode() == "typo":
        return {}["missing"]
    if mode() == "crash" and op.value == 50_000:
        ask(node, "relay A crash")
    squall.sometimes("reached", mode() != "unreached")
    return (
        count(node, f"add {op.key}")
        if mode() != "split"
        else int(ask(node, f"add {op.key}"))
    )


@squall.eventually("it settles")
def settles(node, history):
    if mode() == "stuck-jobs":
        return "two are stuck", history[1:3]
    return mode() != "stuck" or f"still stuck after {len(history) > 0}"


@squall.final
def audit(node, history):
    squall.always("the first is blamed", mode() != "audit", "on purpose", history[:1])


@squall.model(initial=0)
def counter(state, op):
    if mode() == "bad-model":
        return state.missing
    return (
        (state + 1, state + 1) if mode() in ("shared", "split") else (state, op.result)
    )


squall.main()
