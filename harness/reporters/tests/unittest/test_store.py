import contextlib
import json
import socket
import subprocess
import sys
import time
import unittest

import freezegun


def connect():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        try:
            socket.create_connection(closed.getsockname())
        except OSError as error:
            raise RuntimeError("no store") from error


class Store(unittest.TestCase):
    def test_passes(self):
        pass

    @unittest.skip("later")
    def test_skips(self):
        pass

    def test_asserts(self):
        self.id = 7
        assert len("a") == 2

    def test_connects(self):
        connect()

    def test_replaced(self):
        try:
            {}["absent"]
        finally:
            connect()

    def test_handled(self):
        try:
            {}["absent"]
        except KeyError:
            connect()

    def test_parses(self):
        with contextlib.ExitStack() as stack:
            stack.callback(connect)
            json.loads(None)

    def test_groups(self):
        try:
            raise ExceptionGroup("tasks", [TypeError()])
        finally:
            connect()

    def test_rewords(self):
        try:
            try:
                {}["absent"]
            finally:
                connect()
        except Exception as error:
            raise RuntimeError("no order") from error

    def test_polls(self):
        def check():
            with contextlib.ExitStack() as stack:
                stack.callback(connect)
                raise LookupError("not yet")

        try:
            check()
        except (TypeError, LookupError):
            pass

    def test_collects(self):
        failures = []
        for key in "ab":
            try:
                with contextlib.ExitStack() as stack:
                    stack.callback(connect)
                    self.assertEqual(key, "c")
            except AssertionError as error:
                failures.append(error)
        self.assertEqual(failures, [])

    def test_collects_slowly(self):
        failures = []
        for key in "ab":
            try:
                with contextlib.ExitStack() as stack:
                    stack.callback(connect)
                    self.assertEqual(key, "c")
            except AssertionError as error:
                failures.append(error)
                time.sleep(0.1)
        self.assertEqual(failures, [])

    def test_counts_losses(self):
        lost = 0
        for key in "ab":
            try:
                with contextlib.ExitStack() as stack:
                    stack.callback(connect)
                    {}[key]
            except KeyError:
                lost += 1
        self.assertEqual(lost, 0)

    def test_convicts(self):
        try:
            with contextlib.ExitStack() as stack:
                stack.callback(connect)
                {}["absent"]
        except KeyError:
            self.fail("it is lost")

    def test_tries_again(self):
        for _ in range(3):
            try:
                with contextlib.ExitStack() as stack:
                    stack.callback(connect)
                    self.assertEqual(1, 2)
                    break
            except AssertionError as error:
                last = error
        else:
            raise last

    def test_expects(self):
        with self.assertRaises(KeyError), contextlib.ExitStack() as stack:
            stack.callback(connect)
            {}["absent"]

    def test_clock(self):
        frozen = freezegun.freeze_time("2001-01-01")
        frozen.start()
        self.addClassCleanup(frozen.stop)

    def test_subtests(self):
        for number in (1, 2):
            with self.subTest(number=number):
                self.assertEqual(number, 1)

    def test_nests(self):
        unittest.TestSuite([Store("test_asserts")]).run(unittest.TestResult())
        subprocess.run(
            [sys.executable, "-m", "unittest", "absent"],
            capture_output=True,
            check=False,
        )


class Broken(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        connect()

    def test_fixture(self):
        pass
