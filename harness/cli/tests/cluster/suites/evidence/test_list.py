"""Each class is a suite in one of the styles that people write."""

import contextlib
import os
import select
import socket
import time
import unittest


def ask(request):
    with socket.create_connection(("localhost", 7777), 5) as peer:
        peer.sendall(request.encode())
        return int(peer.recv(99))


def patiently(request):
    while True:
        with contextlib.suppress(OSError, ValueError):
            return ask(request)
        time.sleep(0.1)


def item():
    return "+" + os.urandom(8).hex()


class Swallows(unittest.TestCase):
    def test_adds(self):
        before, after = ask("?"), None
        time.sleep(1)
        with contextlib.suppress(OSError):
            after = ask(item())
        self.assertEqual(after, before + 1)


class Leaves(unittest.TestCase):
    def test_adds(self):
        try:
            self.assertEqual(ask(item()), 1)
            time.sleep(1)
        finally:
            ask("-")


class Retries(unittest.TestCase):
    def test_adds(self):
        before = patiently("?")
        time.sleep(0.2)
        self.assertEqual(patiently(item()), before + 1)


class IsNotAtomic(unittest.TestCase):
    def test_adds_a_pair(self):
        patiently("-")
        with contextlib.suppress(OSError):
            ask(item())
            time.sleep(1)
            ask(item())
        self.assertIn(patiently("?"), [0, 2])


class CleansQuietly(unittest.TestCase):
    def tearDown(self):
        with contextlib.suppress(OSError):
            ask("-")

    def test_adds(self):
        self.assertEqual(ask(item()), 1)
        time.sleep(1)


class InvoiceNotFound(Exception):
    pass


class Raises(unittest.TestCase):
    def test_keeps(self):
        patiently(item())
        time.sleep(1)
        if patiently("?") == 0:
            raise InvoiceNotFound("expected an invoice, but got none")


class CannotCleanUp(unittest.TestCase):
    """Only a restart gives the answer 0, and the next outage meets the clean-up."""

    def check(self, length):
        self.assertGreater(length, 0)

    def test_keeps(self):
        patiently(item())
        time.sleep(1)
        length = patiently("?")
        try:
            self.check(length)
        finally:
            for _ in range(0 if length else 50):
                ask("?")
                time.sleep(0.1)


class CannotCleanUpAfterLookUp(CannotCleanUp):
    def check(self, length):
        return dict.fromkeys(range(length))[0]


class CleansUpQuietly(unittest.TestCase):
    def test_keeps(self):
        patiently(item())
        time.sleep(1)
        length = patiently("?")
        try:
            return dict.fromkeys(range(length))[0]
        finally:
            with contextlib.suppress(OSError, ValueError):
                for _ in range(0 if length else 50):
                    ask("?")
                    time.sleep(0.1)


def look_up():
    CannotCleanUpAfterLookUp().test_keeps()


class Hangs(unittest.TestCase):
    def test_1_keeps(self):
        ask(item())
        time.sleep(3)
        self.assertGreater(ask("?"), 0)

    def test_2_waits(self):
        time.sleep(0 if ask("?") else 99)


class CountsInRedis(unittest.TestCase):
    """It gives a request up in a partition, and TCP delivers that during a later execution."""

    def test_counts(self):
        with socket.create_connection(("db", 6379), 1) as peer:
            peer.sendall(b"DEL visits\r\n")
            peer.recv(99)
            for count in range(1, 101):
                peer.sendall(b"INCR visits\r\n")
                self.assertEqual(int(peer.recv(99)[1:]), count)
                time.sleep(0.01)


class TidiesRedis(unittest.TestCase):
    """The same, but the request arrives between two executions."""

    def test_counts(self):
        with socket.create_connection(("db", 6379), 1) as peer:
            for _ in range(5):
                peer.sendall(b"INCR visits\r\n")
                count = int(peer.recv(99)[1:])
                peer.sendall(b"DEL visits\r\n")
                peer.recv(99)
                self.assertEqual(count, 1)
                time.sleep(0.1)


class ClearsRedisQuietly(unittest.TestCase):
    """Its clean-up ignores that a kill has broken its idle connection, and so leaves an item for the next execution."""

    def ask(self, request):
        with socket.create_connection(("db", 6379), 1) as peer:
            peer.sendall(request + b"\r\n")
            return int(peer.recv(99)[1:])

    def setUp(self):
        self.session = socket.create_connection(("db", 6379), 1)

    def tearDown(self):
        with contextlib.suppress(OSError), self.session:
            self.session.sendall(b"DEL cart\r\n")
            self.session.recv(99)

    def test_asks_before_the_kill(self):
        self.assertEqual(self.ask(b"INCR cart"), 1)
        time.sleep(1.5)

    def test_asks_after_the_kill(self):
        self.test_asks_before_the_kill()
        self.assertEqual(self.ask(b"EXISTS cart"), 1)


class PingsRedis(unittest.TestCase):
    def test_pings(self):
        time.sleep(0.1)
        self.assertEqual(ClearsRedisQuietly().ask(b"EXISTS nothing"), 0)


class StartsSlowly(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        for _ in range(80):
            ask("?")
            time.sleep(0.1)

    def test_1_adds(self):
        self.assertGreater(ask(item()), 0)

    def test_2_adds_more(self):
        for _ in range(20):
            self.assertGreater(ask(item()), 0)
            time.sleep(0.05)


class NeedsData(unittest.TestCase):
    def test_has_one(self):
        self.assertEqual(ask("?"), 1)


class Alone(unittest.TestCase):
    def test_adds(self):
        self.assertEqual(1 + 1, 2)


def timed(test):
    def run(self):
        test(self)

    return run


class ForgetsToAwait(unittest.IsolatedAsyncioTestCase):
    async def check(self):
        self.fail("this does not run")

    async def test_adds(self):
        patiently(item())
        self.check()


class IsDecorated(ForgetsToAwait):
    @timed
    async def test_keeps(self):
        await self.check()


def get(request):
    with socket.create_connection(("app", 8000), 5) as peer, peer.makefile() as reply:
        peer.sendall(f"GET /{request} HTTP/1.0\r\n\r\n".encode())
        words = reply.read().split()
    return int(words[-1]) if words[1:2] == ["200"] and "}" not in words[-1] else None


class AsksAFront(unittest.TestCase):
    def test_adds(self):
        self.assertTrue(get(item()))


class AsksOverTls(unittest.TestCase):
    def get(self, request):
        import http.client
        import ssl

        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        front = http.client.HTTPSConnection("app", 8000, timeout=5, context=context)
        front.request("GET", "/" + request)
        with front.getresponse() as reply:
            return int(reply.read()) if reply.status == 200 else None

    def test_adds(self):
        self.assertTrue(self.get(item()))


class RetriesOverTls(AsksOverTls):
    def patiently(self, request):
        while (length := self.get(request)) is None:
            time.sleep(0.1)
        return length

    def test_adds(self):
        before = self.patiently(item())
        # The kill must fall between both requests, even if a busy machine delays the first.
        time.sleep(3)
        self.assertGreaterEqual(self.patiently("?"), before, "items are gone")


class AuditsOverTls(AsksOverTls):
    def test_adds(self):
        self.assertTrue(self.get("audit"))


class PollsAFront(unittest.TestCase):
    def test_keeps(self):
        while (length := get(item())) is None:
            time.sleep(0.1)
        time.sleep(1)
        for _ in range(30):
            if (get("?") or 0) >= length:
                return
            time.sleep(0.1)
        raise TimeoutError("the list stays short")


class AsksTwice(unittest.TestCase):
    def test_adds(self):
        get("static")
        self.assertTrue(get(item()), "<Response [503]>")


class Reconnects(unittest.TestCase):
    def get(self, request):
        while True:
            with contextlib.suppress(OSError):
                return get(request)
            time.sleep(0.1)

    def test_adds(self):
        self.get("static")
        self.assertTrue(self.get(item()))


class IgnoresItsCleanUp(unittest.TestCase):
    """The front's default for `static` is a wrong answer here."""

    def test_looks_up(self):
        length = get("static")
        get("?")
        return {0: None}[length]


class AsksOften(unittest.TestCase):
    def test_adds(self):
        lengths = [time.sleep(0.1) or get(item()) for _ in range(30)]
        self.assertTrue(all(lengths))


class IgnoresAStatus(Reconnects):
    def test_adds(self):
        lengths = [time.sleep(0.1) or self.get(item()) for _ in range(30)]
        self.assertTrue(all(lengths))


class ExpectsAnError(AsksAFront):
    def test_an_error_page(self):
        time.sleep(0.15)
        self.assertIsNone(get("error"))
        time.sleep(0.15)


class ExpectsMaintenance(AsksAFront):
    def test_a_closed_page(self):
        time.sleep(0.15)
        self.assertIsNone(get("closed"))
        time.sleep(0.15)


class LooksUpAtAFront(unittest.TestCase):
    """A status and a lost item give the same error."""

    def test_keeps(self):
        length = get(item())
        if length:
            time.sleep(1)
            while (length := get("?")) is None:
                time.sleep(0.1)
        return ({"length": length} if length else {})["length"]


class LooksUpQuietly(unittest.TestCase):
    """A failed request and a lost item give the same error."""

    def test_keeps(self):
        length = None
        with contextlib.suppress(OSError, ValueError):
            if ask(item()):
                time.sleep(1)
                length = patiently("?")
        return ({"length": length} if length else {})["length"]


class ClosesADeadSession(unittest.TestCase):
    """Its clean-up touches a connection that the last fault has broken."""

    def test_keeps(self):
        ask(item())
        with socket.create_connection(("db", 7000), 5) as session:
            if not select.select([session], [], [], 1)[0]:
                return
            length = patiently("?")
            time.sleep(0.5)
            try:
                ({"length": length} if length else {})["length"]
            finally:
                with contextlib.suppress(OSError):
                    session.sendall(b"?")
                time.sleep(0.01)


class IgnoresAFixture(ExpectsAnError):
    @classmethod
    def setUpClass(cls):
        cls.length = get(item())
        time.sleep(0.15)

    def test_a_first(self):
        get("static")
        time.sleep(0.15)

    def test_adds(self):
        get("static")
        self.assertTrue(self.length)


class ListsStatuses(unittest.TestCase):
    def test_adds(self):
        get("static")
        self.assertTrue(get(item()), "the statuses were 404 and 503")


class Audits(unittest.TestCase):
    def test_has_items(self):
        self.assertTrue(get("audit"))


class RetriesAtAFront(unittest.TestCase):
    def patiently(self, request):
        while (length := get(request)) is None:
            time.sleep(0.1)
        return length

    def test_keeps(self):
        length = self.patiently(item())
        time.sleep(1.5)
        self.assertEqual(self.patiently("?"), length)
