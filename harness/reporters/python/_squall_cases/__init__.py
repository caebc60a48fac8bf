"""Loads a reporter when its runner or pool is imported. Other programs pay only for this file."""

from __future__ import annotations

import os
import sys
import time

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

PATH = os.environ.get("SQUALL_CASES", "")
STARTED = time.time()
# Libraries that fake the time leave this way to the monotonic clock alone.
CLOCK_OFFSET = time.time() - time.clock_gettime(time.CLOCK_MONOTONIC)
REPORTERS = {
    "unittest.suite": "for_unittest",
    "_pytest.config": "for_pytest",
    "concurrent.futures._base": "for_pools",
    "multiprocessing.pool": "for_pools",
    "multiprocessing.process": "for_pools",
}


class Finder:
    """Finds what the other finders do, and adds a step to the loading of a runner."""

    def __init__(self) -> None:
        self.searching: set[str] = set()

    def invalidate_caches(self) -> None:
        pass

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Any:
        if name not in REPORTERS or name in self.searching:
            return None
        from importlib.util import find_spec

        self.searching.add(name)
        try:
            spec = None if name in sys.modules else find_spec(name)
        finally:
            self.searching.discard(name)
        # Only the loader of a single file has a name. Others are shared between modules.
        if spec and getattr(spec.loader, "name", None) == name:
            install_after(spec.loader, REPORTERS[name])
        return spec


def install_after(loader: Any, reporter: str) -> None:
    from contextlib import suppress
    from importlib import import_module

    execute = loader.exec_module

    def exec_module(module: Any) -> None:
        loader.exec_module = execute
        execute(module)
        try:
            import_module(f"{__name__}.{reporter}").install(module)
        except Exception as error:  # noqa: BLE001 - squall warns of it
            with suppress(Exception):
                import_module(f"{__name__}.lines").tell_broken(module.__name__, error)

    with suppress(AttributeError):
        loader.exec_module = exec_module
