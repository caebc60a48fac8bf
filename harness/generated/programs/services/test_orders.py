"""A suite for `service.py` whose messages do not show the status of a reply."""

import contextlib
import gzip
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
    return post_on(app, path)


def post_on(app: http.client.HTTPConnection, path: str) -> tuple[bool, bytes]:
    app.request("POST", path)
    reply = app.getresponse()
    body = reply.read()
    if reply.getheader("Content-Encoding"):
        body = gzip.decompress(body)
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

    if "COUNTS" in os.environ:

        def test_each_order_adds_one(self) -> None:
            """An order that an earlier execution has given up may arrive meanwhile."""
            app = http.client.HTTPConnection("app", 7000, timeout=1)
            counts = []
            for _ in range(10):
                post_on(app, f"/orders/{secrets.randbits(48)}")
                counts.append(len(json.loads(post_on(app, "/books")[1])))
                time.sleep(0.1)
            self.assertEqual(counts, list(range(counts[0], counts[0] + 10)))

    if "SESSION" in os.environ:

        def test_an_order_outlives_its_session(self) -> None:
            order = secrets.randbits(48)
            session = http.client.HTTPConnection("app", 7000, timeout=1)
            is_booked = post_on(session, f"/orders/{order}")[0]
            time.sleep(2)
            try:
                is_ok, books = post("/books")
                if is_booked and is_ok:
                    json.loads(books).index(order)
            finally:
                time.sleep(0.05)
                with contextlib.suppress(OSError, http.client.HTTPException):
                    post_on(session, "/pages/1")
                time.sleep(0.05)

    if "NONSENSE" in os.environ:

        def test_nonsense_is_an_error(self) -> None:
            self.assertFalse(post("/nonsense")[0])
