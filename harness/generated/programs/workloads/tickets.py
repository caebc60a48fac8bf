"""Books tickets and audits them. Arguments are NAME=VALUE; `careless` names a mistake of the test's author."""

import asyncio
import ctypes
import itertools
import json
import os
import socket
import struct
import sys
import threading
import time
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import squall

SETTINGS = dict(argument.split("=") for argument in sys.argv[1:])
CARELESS = SETTINGS.get("careless")
RULE = "each ticket is stored once"
POOL = ThreadPoolExecutor(1)
TASKS: list[asyncio.Task[None]] = []


def connect_natively(node: squall.Node) -> socket.socket:
    """Connects as a driver in C does, which the package does not see. An error shows at the first request."""
    family = socket.AF_INET6 if ":" in node.host else socket.AF_INET
    layout = "!H4x16s4x" if ":" in node.host else "!H4s8x"
    host = socket.inet_pton(family, node.host)
    address = struct.pack("=H", family) + struct.pack(layout, node.port, host)
    made = socket.socket(family)
    made.settimeout(2)
    ctypes.CDLL(None).connect(made.fileno(), address, len(address))
    return made


class Shop:
    def __init__(self, node: squall.Node) -> None:
        self.role = node.role
        is_native = SETTINGS.get("native") == "yes"
        self.socket = connect_natively(node) if is_native else node.socket()
        self.replies = self.socket.makefile()

    def ask(self, on: str, f: str, key: int = 0, value: Any = None) -> Any:
        once = int.from_bytes(os.urandom(6), "little")
        request = {"once": once, "on": on, "f": f, "key": key, "value": value}
        self.socket.sendall(json.dumps(request).encode() + b"\n")
        line = self.replies.readline()
        answer = json.loads(line) if line.endswith("\n") else {"type": "info"}
        if answer["type"] != "ok":
            raise squall.Fail() if answer["type"] == "fail" else squall.Info()
        return answer["value"]

    def close(self) -> None:
        self.replies.close()
        self.socket.close()


class Lost(Exception):
    pass


def book(shop: Shop, op: squall.Op) -> None:
    if SETTINGS.get("refusals") == "yes" and os.urandom(1)[0] % 4 == 0:
        raise squall.Fail(f"seat {op.value} is taken")
    shop.ask("set", "add", value=op.value)
    if SETTINGS.get("in-turn") == "yes":
        # The first connection may be refused, so the peers take turns.
        peers = squall.nodes(shop.role)
        for peer in peers[op.value % len(peers) :] + peers:
            peer.socket().close()
    elif SETTINGS.get("notifies") == "yes":
        # The ticket is booked, even if one of these connections is refused.
        with ThreadPoolExecutor(2) as pool:
            list(pool.map(lambda it: it.socket().close(), squall.nodes(shop.role)))
    if CARELESS == "library-assertion":
        unittest.TestCase().assertIn(op.value, shop.ask("set", "read"))
    if CARELESS == "own-exception" and op.value not in shop.ask("set", "read"):
        raise Lost(op.value)
    if CARELESS == "file-is-not-found" and op.value not in shop.ask("set", "read"):
        raise FileNotFoundError(op.value)
    if CARELESS == "worded-os-error" and op.value not in shop.ask("set", "read"):
        raise OSError(5, f"ticket {op.value} is lost")
    if CARELESS in ("cleanup-fails", "cleanup-fails-after-a-lookup"):
        is_booked = False
        tickets = shop.ask("set", "read")
        try:
            if CARELESS == "cleanup-fails":
                demand(op.value in tickets)
            tickets.remove(op.value)
            is_booked = True
        finally:
            if not is_booked:
                raise ConnectionResetError("the booking cannot be cancelled")
    if CARELESS == "cleanup-fails-in-a-collector":
        failures = []
        tickets = shop.ask("set", "read")
        try:
            try:
                demand(op.value in tickets)
            finally:
                if op.value not in tickets:
                    raise ConnectionResetError("the booking cannot be cancelled")
        except AssertionError as error:
            failures.append(error)
        squall.always(RULE, not failures)
    if CARELESS == "parses-nothing":
        texts: Any = {it: str(it) for it in shop.ask("set", "read")}
        json.loads(texts.get(op.value))
    if CARELESS == "in-a-task-group":
        asyncio.run(demand_in_a_task(op.value in shop.ask("set", "read")))


async def demand_in_a_task(condition: bool) -> None:
    async def task() -> None:
        demand(condition)

    if not hasattr(asyncio, "TaskGroup"):
        return await task()
    async with asyncio.TaskGroup() as group:
        group.create_task(task())


async def demand_without_asking(condition: bool) -> None:
    async def task() -> None:
        demand(condition)

    TASKS.append(asyncio.create_task(task()))
    await asyncio.wait(TASKS)


async def forget_a_task(condition: bool) -> None:
    async def task() -> None:
        await asyncio.sleep(0.1)
        squall.always(RULE, condition)

    TASKS.append(asyncio.create_task(task()))


def browse(shop: Shop, op: squall.Op) -> None:
    shop.ask("counter", "read")


def count(shop: Shop, op: squall.Op) -> Any:
    return shop.ask("counter", "increment", op.key)


def wrong_tickets(shop: Shop, history: squall.History) -> list[int]:
    stored = sorted(shop.ask("set", "read"))
    lost = {op.value for op in history.of("book", "ok")} - set(stored)
    return [*lost, *(a for a, b in itertools.pairwise(stored) if a == b)]


def demand(condition: bool) -> None:
    assert condition


def complain(tickets: list[int]) -> None:
    if tickets:
        raise Lost(tickets[0])


def in_a_thread(check: Callable[[], None]) -> None:
    thread = threading.Thread(target=check)
    thread.start()
    thread.join()


def lose_heartbeat() -> None:
    """An application's own driver may end its thread so, which is no error of the test."""
    raise RuntimeError("the heartbeat has failed") from ConnectionRefusedError()


def audit(shop: Shop, history: squall.History) -> None:
    in_a_thread(lose_heartbeat)
    wrong = wrong_tickets(shop, history)
    if CARELESS == "list-of-results":
        squall.always(RULE, [not wrong])
    elif CARELESS == "result-with-reason":
        squall.always(RULE, (not wrong, wrong))
    elif CARELESS == "plain-assert":
        assert not wrong
    elif CARELESS == "library-assertion-at-the-end":
        unittest.TestCase().assertFalse(wrong)
    elif CARELESS == "not-joined":
        threading.Timer(0.1, squall.always, [RULE, not wrong]).start()
    elif CARELESS == "in-a-pool":
        POOL.submit(time.sleep, 0.1)
        POOL.submit(squall.always, RULE, not wrong)
    elif CARELESS == "assert-in-a-thread":
        in_a_thread(lambda: demand(not wrong))
    elif CARELESS == "own-exception-aside":
        in_a_thread(lambda: complain(wrong))
    elif CARELESS == "exit-in-a-thread":
        in_a_thread(lambda: sys.exit("tickets are lost" if wrong else 0))
    elif CARELESS == "task-is-not-asked":
        asyncio.run(demand_without_asking(not wrong))
    elif CARELESS == "future-is-not-asked":
        POOL.submit(demand, not wrong)
    elif CARELESS == "result-is-not-asked":
        from multiprocessing.pool import ThreadPool

        with ThreadPool(1) as pool:
            pool.apply_async(demand, [not wrong]).wait()
    elif CARELESS == "task-is-not-awaited":
        asyncio.run(forget_a_task(not wrong))
    elif CARELESS == "error-in-a-thread":
        in_a_thread(lambda: squall.always(RULE, [not wrong]))
    elif CARELESS is None:
        allowed = int(squall.options.get("allowed_losses", 0))
        squall.always(RULE, len(wrong) <= allowed, wrong[:5])
    if SETTINGS.get("notifies") == "yes":
        failed = {op.value for op in history.of("book", "fail")}
        booked = sorted(failed.intersection(shop.ask("set", "read")))
        squall.always("a refused ticket is not booked", not booked, booked[:5])
    squall.always("the audit has ended", True)


def agree(shop: Shop, history: squall.History) -> bool:
    """A test of convergence compares the nodes only with each other."""
    lists = [Shop(node).ask("set", "read") for node in squall.nodes("app")]
    return all(it == lists[0] for it in lists)


async def prepare(shop: Shop) -> None:
    squall.always("the shop is prepared", False)


squall.connect(Shop)
if CARELESS == "in-a-pool":
    POOL.submit(time.sleep, 0)
if SETTINGS.get("refusals") == "yes":
    squall.operation(read_only=True)(browse)
elif "rare-writes=yes" in Path(__file__).with_name("bug.conf").read_text():
    squall.operation(read_only=True, weight=60)(browse)
if CARELESS == "async-setup":
    squall.setup(prepare)
if SETTINGS.get("own") != "yes":
    squall.handle("set.add", "set.read")(
        lambda shop, op: shop.ask("set", op.f, op.key, op.value)
    )
    if CARELESS == "check-beside-handlers":
        squall.eventually("never")(lambda shop, history: False)
elif SETTINGS.get("model") == "yes":
    squall.operation(key=lambda draw: draw.index // 5)(count)
    if "no-model=yes" in Path(__file__).with_name("bug.conf").read_text():
        squall.final(lambda shop, history: squall.always("the audit has ended", True))
    elif CARELESS == "numbers-as-keys":
        squall.model(initial={})(lambda s, op: ({0: s.get(0, 0) + 1}, s.get(0, 0) + 1))
    else:
        squall.model(initial=0)(lambda state, op: (state + 1, state + 1))
    if CARELESS == "second-model":
        squall.model(initial=0)(lambda state, op: (state, op.result))
elif SETTINGS.get("agreement") == "yes":
    squall.operation(value=lambda draw: draw.unique)(book)
    squall.eventually("the nodes agree")(agree)
else:
    squall.operation(value=lambda draw: draw.unique)(book)
    squall.final(audit)
    if SETTINGS.get("eventually") == "yes":
        squall.eventually("all tickets are listed")(
            lambda shop, history: not wrong_tickets(shop, history)
        )
squall.main()
