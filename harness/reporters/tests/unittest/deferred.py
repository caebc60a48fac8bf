"""Tests whose bodies would not run. The reporter changes their results, so they are kept from the runners' discovery."""

import unittest


class Plain(unittest.TestCase):
    async def test_unawaited(self):
        pass


class Awaited(unittest.IsolatedAsyncioTestCase):
    async def test_sleeps(self):
        pass

    async def test_yields(self):
        yield


class Unchecked(unittest.TestCase):
    async def tearDown(self):
        pass

    def test_unfinished(self):
        pass
