"""A client of etcd's JSON gateway. Whatever goes wrong with a change is `info`."""

from __future__ import annotations

import base64
import json
from http.client import HTTPConnection
from typing import Any

import squall


@squall.connect
def connect(node: squall.Node) -> HTTPConnection:
    connection = HTTPConnection(node.host, node.port)
    connection.sock = node.socket(timeout=5)
    connection.auto_open = 0  # a connection that broke stays broken
    return connection


def coded(text: object) -> str:
    return base64.b64encode(str(text).encode()).decode()


def post(etcd: HTTPConnection, path: str, body: object) -> Any:
    etcd.request("POST", f"/v3/kv/{path}", json.dumps(body))
    answer = etcd.getresponse()
    text = answer.read()
    if answer.status != 200:
        raise squall.Info(f"HTTP {answer.status}: {text[:200]!r}")
    return json.loads(text)


@squall.handle("read")
def read(etcd: HTTPConnection, op: squall.Op) -> int | None:
    found = post(etcd, "range", {"key": coded(f"r{op.key}")}).get("kvs")
    try:
        return int(base64.b64decode(found[0]["value"])) if found else None
    except (ValueError, LookupError) as error:
        raise squall.Info(f"an unexpected answer: {found}") from error


@squall.handle("write")
def write(etcd: HTTPConnection, op: squall.Op) -> None:
    post(etcd, "put", {"key": coded(f"r{op.key}"), "value": coded(op.value)})


@squall.handle("cas")
def cas(etcd: HTTPConnection, op: squall.Op) -> str | None:
    key, (old, new) = coded(f"r{op.key}"), op.value
    if old is None:
        compare = {"key": key, "target": "CREATE", "create_revision": "0"}
    else:
        compare = {"key": key, "target": "VALUE", "value": coded(old)}
    put = {"request_put": {"key": key, "value": coded(new)}}
    answer = post(etcd, "txn", {"compare": [compare], "success": [put]})
    return None if answer.get("succeeded") else "mismatch"


squall.main()
