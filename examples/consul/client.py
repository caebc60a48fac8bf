"""A client of Consul's HTTP interface: a register is a key.

`No cluster leader` says that nothing was done, and so does the answer `false` to a
compare-and-set. Whatever else goes wrong with a change is `info`.
"""

from __future__ import annotations

import base64
import json
import os
from http.client import HTTPConnection
from typing import Any

import squall

READS = os.environ.get("READS", "default")


@squall.connect
def connect(node: squall.Node) -> HTTPConnection:
    connection = HTTPConnection(node.host, node.port)
    connection.sock = node.socket(timeout=5)
    connection.auto_open = 0  # a connection that broke stays broken
    return connection


def request(
    consul: HTTPConnection, method: str, path: str, body: str | None = None
) -> Any:
    consul.request(method, f"/v1/kv/{path}", body)
    answer = consul.getresponse()
    text = answer.read()
    if b"No cluster leader" in text:
        raise squall.Fail("No cluster leader")
    if answer.status not in (200, 404):
        raise squall.Info(f"HTTP {answer.status}: {text[:200]!r}")
    return json.loads(text) if answer.status == 200 else None


def get(consul: HTTPConnection, key: int, mode: str) -> tuple[int | None, int]:
    """The value and the index of its last change; `None` and 0 if there is nothing."""
    found = request(consul, "GET", f"r{key}" if mode == "default" else f"r{key}?{mode}")
    if not found:
        return None, 0
    try:
        return int(base64.b64decode(found[0]["Value"])), found[0]["ModifyIndex"]
    except (ValueError, LookupError) as error:
        raise squall.Info(f"an unexpected answer: {found}") from error


@squall.handle("read")
def read(consul: HTTPConnection, op: squall.Op) -> int | None:
    return get(consul, op.key, READS)[0]


@squall.handle("write")
def write(consul: HTTPConnection, op: squall.Op) -> None:
    if not request(consul, "PUT", f"r{op.key}", str(op.value)):
        raise squall.Info("the write was not confirmed")


@squall.handle("cas")
def cas(consul: HTTPConnection, op: squall.Op) -> str | None:
    old, new = op.value
    held, index = get(consul, op.key, "consistent")
    if held != old:
        return "mismatch"
    if not request(consul, "PUT", f"r{op.key}?cas={index}", str(new)):
        raise squall.Fail("the key has changed")
    return None


squall.main()
