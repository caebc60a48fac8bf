"""Uses the package as a test would. Its folder is the working directory."""

import socket
import sys

import squall


@squall.model(initial=[])
def stack(state, op):
    if op.f == "push":
        return [*state, op.value], op.value
    return state[:-1], (state or [None])[-1]


def history(popped):
    pushes = [
        {"f": "push", "input": n, "output": n, "start": n, "end": n} for n in (1, 2)
    ]
    return [
        *pushes,
        {"f": "pop", "input": None, "output": popped, "start": 3, "end": 4},
    ]


def refusal(call):
    try:
        call()
    except squall.SquallError as error:
        return str(error)


assert squall.check(history(2), stack)
assert "#2" in squall.check(history(1), stack).violations[0].explanation
write = {"f": "write", "value": 1, "start": 0, "end": 1}
assert squall.check(
    [write, {"f": "read", "value": 1, "start": 2, "end": 3}], "register"
)
assert not squall.check(
    [write, {"f": "read", "value": 2, "start": 2, "end": 3}], "register"
)
assert "missing.edn" in refusal(lambda: squall.check("missing.edn", "register"))
assert "missing.yaml" in refusal(lambda: squall.run("missing.yaml"))

flags = {
    "provider": "simulated",
    "faults": "none",
    "rate": 20,
    "warm_up": "0s",
    "time_limit": "1s",
}
result = squall.run(target={sys.argv[1]: {"mode": "audit"}}, seed=1, **flags)
assert not result and [violation.name for violation in result.violations] == [
    "the first is blamed"
]
assert "on purpose" in repr(result)

# A refused connection is a definite failure only if the operation has made none before.
with socket.create_server(("127.0.0.1", 0)) as server, socket.socket() as deaf:
    deaf.bind(("127.0.0.1", 0))
    node = squall.Node(
        {"name": "n1", "address": "127.0.0.1", "port": deaf.getsockname()[1]}
    )
    raised = []
    for _ in range(2):
        try:
            node.socket()
        except (squall.Fail, squall.Info) as error:
            raised.append(type(error))
        node.socket(port=server.getsockname()[1]).close()
assert raised == [squall.Fail, squall.Info]
