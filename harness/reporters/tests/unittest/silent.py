"""Tests that pass although a check has failed. They are kept from the runners' discovery, which would print their errors."""

import asyncio
import gc
import multiprocessing
import threading
import traceback
import unittest
from concurrent import futures
from multiprocessing.pool import ThreadPool

FORK = multiprocessing.get_context("fork")


def check(name):
    if name == "outage":
        raise ConnectionRefusedError
    assert not name, f"lost in {name}"


class Silent(unittest.TestCase):
    def test_a_thread(self):
        thread = threading.Thread(target=check, args=["thread"])
        thread.start()
        thread.join()

    def test_a_process(self):
        process = FORK.Process(target=check, args=["process"])
        process.start()
        process.join()

    def test_a_task(self):
        async def work():
            check("task")

        async def forget():
            await asyncio.wait([asyncio.create_task(work())])

        asyncio.run(forget())
        gc.collect()

    def test_futures(self):
        with futures.ThreadPoolExecutor(1) as pool:
            pool.submit(check, "asked").exception()
            self.assertRaises(AssertionError, list, pool.map(check, ["asked"] * 3))
            pool.submit(check, "future")
        with futures.ProcessPoolExecutor(1, FORK) as pool:
            pool.submit(check, "executor")
        try:
            check("subclass")
        except AssertionError as error:
            Unhashable().set_exception(error)

    def test_pools(self):
        with FORK.Pool(1) as pool:
            self.assertRaises(AssertionError, pool.map, check, ["asked"])
            pool.apply_async(check, ["asked"], error_callback=str).wait()
            pool.apply_async(check, ["apply"]).wait()
            pool.map_async(check, ["outage", "map"], 1).wait()
        with ThreadPool(1) as pool:
            self.assertRaises(AssertionError, list, pool.imap(check, ["asked"]))
            next(pool.imap(check, ["", "imap"]))
            pool.close()
            pool.join()

    def test_printing(self):
        try:
            check("stdout")
        except AssertionError:
            print(traceback.format_exc())
        print("a long log follows\n" * 20_000)

    @classmethod
    def tearDownClass(cls):
        thread = threading.Thread(target=check, args=["fixture"])
        thread.start()
        thread.join()


class Unhashable(futures.Future):
    __hash__ = None
