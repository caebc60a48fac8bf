"""Fill in `store` and `load` with this project's own code. Let errors of connections through."""

import squall


def store(node: squall.Node, item: int) -> None:
    """Stores an item at `node.host` and `node.port`, and returns once that is acknowledged."""
    raise NotImplementedError("fill in `store`")


def load(node: squall.Node) -> list[int]:
    """Returns all stored items."""
    raise NotImplementedError("fill in `load`")


@squall.operation(value=lambda draw: draw.unique)
def add(node: squall.Node, op: squall.Op) -> None:
    store(node, op.value)


@squall.final
def audit(node: squall.Node, history: squall.History) -> None:
    items = load(node)
    stored = set(items)
    squall.always(
        "nothing is stored twice",
        len(stored) == len(items),
        f"{len(items) - len(stored)} copies",
    )
    for op in history.of("add", "ok"):
        squall.always("nothing is lost", op.value in stored, f"item {op.value}", [op])


squall.main()
