"""Clients transfer money, and auditors add up both ledgers."""

import squall


@squall.operation(
    key=lambda draw: draw.unique, value=lambda draw: draw.randint(1, 100), weight=3
)
def transfer(coordinator: squall.Node, op: squall.Op) -> None:
    coordinator.http("POST", f"/transfers/{op.key}/{op.value}")


@squall.operation(read_only=True)
def audit(coordinator: squall.Node, op: squall.Op) -> int:
    ledgers = coordinator.http("GET", "/ledgers").json()
    total: int = sum(ledgers["east"].values()) + sum(ledgers["west"].values())
    squall.always("money is conserved", total == 0, f"the ledgers add up to {total}")
    return total


@squall.final
def reconcile(coordinator: squall.Node, history: squall.History) -> None:
    ledgers = coordinator.http("GET", "/ledgers").json()
    for op in history.of("transfer"):
        east, west = (ledgers[side].get(str(op.key), 0) for side in ("east", "west"))
        text = f"transfer {op.key} changed east by {east} and west by {west}"
        squall.always("money is conserved", east + west == 0, text, [op])
        if op.outcome == "ok":
            squall.always(
                "a confirmed transfer is booked", west == op.value, text, [op]
            )
        squall.sometimes(
            "an interrupted transfer commits", op.outcome == "info" and east
        )


squall.main()
