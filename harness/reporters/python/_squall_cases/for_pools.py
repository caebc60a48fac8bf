"""Watches the futures, pools and processes of any Python that a command starts."""

from __future__ import annotations

import atexit
from typing import Any

from . import lines, withheld
from .unread import Unread

unread = Unread(withheld.pass_on_error)
atexit.register(unread.release_all)
# squall leaves its reporters out of a command that has passed without any line.
lines.append({"withheld": "", "has_died": False})


def install(module: Any) -> None:
    if module.__name__ == "multiprocessing.pool":
        unread.watch_pools(module)
    elif module.__name__ == "multiprocessing.process":
        withheld.watch_processes(module)
    else:
        unread.watch_futures(module)
