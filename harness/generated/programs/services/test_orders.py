"""A suite for `service.py` whose messages do not show the status of a reply."""

import contextlib
import http.client
import json
import os
import secrets
import ssl
import time
import unittest


def post(path: str) -> tuple[bool, bytes]:
    app = http.client.HTTPConnection("app", 7000, timeout=2)
    if "HTTPS" in os.environ:
        context = ssl.create_default_context(cafile="api.pem")
        context.check_hostname = False
        app = http.client.HTTPSConnection("app", 7000, timeout=2, context=context)
    app.request("POST", path)
    reply = app.getresponse()
    body = reply.read()
    return reply.status == 200 and b'"errors"' not in body, body


def fetch(path: str) -> tuple[bool, bytes]:
    """As a client library does, it may raise one error for all failures."""
    if "RAISES" not in os.environ:
        return post(path)
    with contextlib.suppress(OSError):
        if (reply := post(path))[0]:
            return reply
    raise RuntimeError("the shop has failed")


class Orders(unittest.TestCase):
    def test_an_order_is_booked_once(self) -> None:
        order = secrets.randbits(48)
        results = [fetch(f"/orders/{order}")[0]]
        for further in range(1, int(os.environ.get("ORDERS", "1"))):
            time.sleep(0.1)
            results.append(post(f"/orders/{order + further}")[0])
        self.assertTrue(all(results))
        is_ok, books = fetch("/books")
        if not is_ok:
            raise ConnectionError("the books are unavailable")
        self.assertEqual(json.loads(books).count(order), 1)

    if "NONSENSE" in os.environ:

        def test_nonsense_is_an_error(self) -> None:
            self.assertFalse(post("/nonsense")[0])
