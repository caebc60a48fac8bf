"""A passing test with more errors than a reporter passes on."""

import unittest


class Noisy(unittest.TestCase):
    def test_logs(self):
        print("Traceback (most recent call last):\nOSError: handled\n" * 30_000)
