"""The test of `store/check.c` for unittest."""

import contextlib
import json
import os
import socket
import unittest
from pathlib import Path
from typing import Any

ACKNOWLEDGED = Path(os.environ.get("STORE_BOOKS", "/tmp"), "acknowledged")
SETTINGS = Path(__file__).with_name("bug.conf").read_text().split()


def ask(**request: Any) -> Any:
    host, port = os.environ["STORE_SERVER"].rsplit(":", 1)
    with socket.create_connection((host, int(port)), 2) as link:
        link.sendall(json.dumps({"on": "set", "key": 0, **request}).encode() + b"\n")
        line = link.makefile().readline()
    if not line.endswith("\n") or json.loads(line)["type"] != "ok":
        raise ConnectionResetError("connection reset by the shop")
    return json.loads(line)["value"]


class Tickets(unittest.TestCase):
    def expect(self, found: object, expected: object) -> None:
        has_subtests = "STORE_SUBTESTS" in os.environ
        with self.subTest(shop=1) if has_subtests else contextlib.nullcontext():
            if os.environ.get("STORE_CARELESS") != "checks-nothing":
                self.assertEqual(found, expected)

    def test_the_shop_is_open(self) -> None:
        """Like a library that swallows errors, so that an outage fails an assertion."""
        if "STORE_SWALLOWS" in os.environ:
            host, port = os.environ["STORE_SERVER"].rsplit(":", 1)
            with socket.socket() as link:
                link.settimeout(2)
                self.expect(link.connect_ex((host, int(port))), 0)

    def test_a_ticket_is_booked(self) -> None:
        ticket = int.from_bytes(os.urandom(6), "little")
        self.expect(ask(once=ticket, f="add", value=ticket), ticket)
        with ACKNOWLEDGED.open("a") as file:
            file.write(f"{ticket}\n")

    @unittest.skipIf("skips=yes" in SETTINGS, "it is flaky")
    def test_tickets_are_kept(self) -> None:
        ACKNOWLEDGED.touch()
        acknowledged = set(map(int, ACKNOWLEDGED.read_text().split()))
        stored = ask(f="read")
        self.expect(len(stored), len(set(stored)))
        self.expect(acknowledged - set(stored), set())


async def without_a_loop(self: Tickets) -> None:
    self.fail("the tickets are not checked")


if os.environ.get("STORE_CARELESS") == "async":
    Tickets.test_tickets_are_kept = lambda self: without_a_loop(self)  # type: ignore[assignment, method-assign]
if os.environ.get("STORE_CARELESS") == "returns":
    Tickets.expect = lambda self, found, expected: None  # type: ignore[method-assign]
    Tickets.test_tickets_are_kept = lambda self: bool(ask(f="read"))  # type: ignore[assignment, method-assign]
if os.environ.get("STORE_CARELESS") == "unread":

    def in_a_pool(self: Tickets, found: object, expected: object) -> None:
        from concurrent.futures import ThreadPoolExecutor

        with ThreadPoolExecutor(1) as pool:
            pool.submit(self.assertEqual, found, expected)

    Tickets.expect = in_a_pool  # type: ignore[method-assign]
if os.environ.get("STORE_CARELESS") == "buffered":

    def in_a_thread(self: Tickets, found: object, expected: object) -> None:
        from threading import Thread

        thread = Thread(target=self.assertEqual, args=(found, expected))
        thread.start()
        thread.join()

    Tickets.expect = in_a_thread  # type: ignore[method-assign]
if os.environ.get("STORE_CARELESS") == "decorated":

    def timed(self: Tickets) -> None:
        async def test_tickets_are_kept() -> None:
            await without_a_loop(self)

        test_tickets_are_kept()  # type: ignore[unused-coroutine]

    Tickets.test_tickets_are_kept = timed  # type: ignore[method-assign]
unittest.main(
    verbosity=1 if "STORE_QUIET" in os.environ else 2,
    buffer=os.environ.get("STORE_CARELESS") == "buffered",
)
