"""Runs together with the suite for unittest."""

import time

import pytest
from test_store import connect

attempts = []


@pytest.fixture
def leaky():
    yield
    connect()


def test_cleans(leaky):
    pass


@pytest.mark.xfail
def test_todo():
    connect()


@pytest.mark.flaky(reruns=1)
def test_retries():
    attempts.append(1)
    if len(attempts) == 1:
        pytest.fail("first attempt")


@pytest.mark.timeout(0.2, func_only=True)
def test_hangs():
    time.sleep(10)


def test_travels(time_machine):
    time_machine.move_to(0)


def test_pytester(pytester):
    pytester.makepyfile("def test_inner(): assert False")
    pytester.runpytest().assert_outcomes(failed=1)
