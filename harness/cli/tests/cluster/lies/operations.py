"""Every operation of the client protocol, implemented correctly on a view of the store's data.

A view has `get` and `put` for immutable values, the time `now`, and the `session` of the client.
"""


class Refused(Exception):
    """The operation had no effect."""


def push(view, kind, key, element):
    """Appends to a list, and returns the element's position."""
    elements = view.get(kind, key, ())
    view.put(kind, key, (*elements, element))
    return len(elements)


def add(view, kind, key, amount, initial=0):
    total = view.get(kind, key, initial) + amount
    view.put(kind, key, total)
    return total


def register(view, f, key, value):
    if f == "read":
        return view.get("register", key, None)
    if f == "cas" and view.get("register", key, None) != value[0]:
        return "mismatch"
    view.put("register", key, value[1] if f == "cas" else value)
    return value


def grow_only_set(view, f, key, value):
    if f == "read":
        return view.get("set", key, ())
    push(view, "set", key, value)
    return value


def append(view, f, key, steps):
    def run(f, key, value):
        if f == "r":
            return view.get("list", key, ())
        push(view, "list", key, value)
        return value

    return [[f, key, run(f, key, value)] for f, key, value in steps]


def read_write(view, f, key, steps):
    return [
        [f, key, register(view, "read" if f == "r" else "write", key, value)]
        for f, key, value in steps
    ]


def rows(view, f, key, steps):
    def result(f, what, value):
        if f != "rp":
            return register(view, "read" if f == "r" else "write", what, value)
        _, (_, least, end), (_, modulus, remainder) = what
        found = ([key, register(view, "read", key, None)] for key in range(least, end))
        return [
            row for row in found if row[1] is not None and row[1] % modulus == remainder
        ]

    return [[f, what, result(f, what, value)] for f, what, value in steps]


def ordered_map(view, f, key, value):
    if f in ("read", "delete"):
        old = view.get("map", key, None)
        if f == "delete" and old is not None:
            view.put("map", key, None)
        return old if f == "read" else {"value": old}
    if f == "write":
        view.put("map", key, value)
        return value
    least = value.get("from", value.get("after", -1) + 1)
    end = value.get("to", value.get("through", float("inf")) + 1)
    keys = (key for kind, key in view.data if kind == "map" and least <= key < end)
    found = (
        [key, view.get("map", key, None)]
        for key in sorted(keys, reverse="reverse" in value)
    )
    rows = [row for row in found if row[1] is not None][: value.get("limit")]
    for gone, _ in rows if f == "delete-range" else ():
        view.put("map", gone, None)
    return [row[0] if "keys-only" in value else row for row in rows]


def fifo(view, f, key, value):
    if f == "enqueue":
        push(view, "queue", key, value)
        return value
    elements = view.get("queue", key, ())
    view.put("queue", key, elements[1:])
    return elements[0] if elements else None


def log(view, f, key, value):
    if f == "send":
        _, key, message = value[0]
        return [["send", key, [push(view, "log", key, message), message]]]
    if f == "assign":
        view.session["positions"] = dict.fromkeys(value, 0)
        return value
    positions, polled = view.session.get("positions", {}), {}
    for key, position in positions.items():
        polled[key] = list(enumerate(view.get("log", key, ())))[position:]
        positions[key] += len(polled[key])
    return [["poll", polled]]


def counter(view, f, key, value):
    if f != "read":
        total = add(view, "counter", key, value)
        return total if f == "increment" else value
    return (
        view.get("counter", key, 0)
        if key is not None
        else {k: view.get("counter", k, 0) for k in value}
    )


def ids(view, f, key, value):
    return add(view, "ids", None, 1)


def bank(view, f, key, value):
    if f == "read":
        return {
            account: view.get("bank", int(account), opening)
            for account, opening in value.items()
        }
    if view.get("bank", value["from"], value["opening"]) < value["amount"]:
        return "insufficient"
    add(view, "bank", value["from"], -value["amount"], value["opening"])
    add(view, "bank", value["to"], value["amount"], value["opening"])
    return value


def skew(view, f, key, value):
    if view.get("skew", key, None) is not None:
        raise Refused("the row exists")
    view.put("skew", key, 1)
    return value


def lock(view, f, key, value):
    holder, ttl, until = view.get("lock", key, (None, 0, 0))
    if f == "acquire":
        if view.now < until:
            raise Refused("the lock is taken")
        token, ttl = add(view, "tokens", None, 1), view.granted(value / 1000)
        view.put("lock", key, (token, ttl, view.now + ttl))
        return [token, token]
    token = value[0] if f == "release" else value
    if holder != token or view.now >= until:
        return "refused" if f == "write" else "lost"
    if f == "write":
        before = view.get("resource", key, None)
        view.put("resource", key, token)
        return [token, before]
    view.put("lock", key, (token, ttl, view.now + ttl if f == "renew" else 0))
    return value if f == "renew" else "released"


def lease(view, f, key, value):
    if f == "grant":
        view.put("lease", key, value)
        view.put("expiry", key, view.now + view.granted(value))
        return view.granted(value)
    written, expiry = view.get("lease", key, None), view.get("expiry", key, 0)
    return written if view.now < expiry else None


def watch(view, f, key, value):
    changes = view.get("changes", None, ())
    if f == "watch":
        numbered = list(enumerate(changes, 1))[value[0] - 1 :]
        return [
            [[revision, key, new] for key, new in writes]
            for revision, writes in numbered
            if writes
        ]
    writes = tuple(
        (view.mixed(k), new)
        for k, new in value
        if new is not None or view.get("watched", k, None)
    )
    if not writes:
        return None
    for changed, new in writes:
        view.put("watched", changed, new)
    # A second replica gets the change as it was sent.
    push(view, "replica", None, tuple(map(tuple, value)))
    return push(view, "changes", None, writes) + 1


def replica(view, f, node, revision):
    changes = view.get("replica" if node else "changes", None, ())
    return [
        hash(changes[:revision]) if revision <= len(changes) else None,
        0,
    ]


OBJECTS = {
    "register": register,
    "set": grow_only_set,
    "append": append,
    "wr": read_write,
    "rows": rows,
    "map": ordered_map,
    "queue": fifo,
    "log": log,
    "counter": counter,
    "ids": ids,
    "bank": bank,
    "skew": skew,
    "lock": lock,
    "lease": lease,
    "watch": watch,
    "replica": replica,
}
