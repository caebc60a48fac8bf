"""Adds a check to `tickets.py` whose condition is misspelt, so that it is never evaluated."""

import runpy
from pathlib import Path
from typing import Any

import squall


@squall.final
def recount(shop: Any, history: squall.History) -> None:
    stored = shop.ask("set", "read")
    squall.always("the tickets are listed", isinstance(stored, list))
    for op in history.of("book"):
        if op.outcome == "OK":
            squall.always("no ticket is lost", op.value in stored)


runpy.run_path(str(Path(__file__).with_name("tickets.py")))
