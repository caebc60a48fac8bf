"""A client of etcd's JSON gateway.

A write is a transaction: it puts the new value, and reads the key as it was after this
process's last write. If etcd no longer has that revision, it refuses the transaction, and
nothing of it may happen: `fail`. Any other error of a write is `info`.
"""

from __future__ import annotations

import base64
import json
import os
from http.client import HTTPConnection
from typing import Any

import squall

BEFORE = os.environ.get("BEFORE") == "yes"


def coded(text: object) -> str:
    return base64.b64encode(str(text).encode()).decode()


@squall.connect
class Connection:
    def __init__(self, node: squall.Node) -> None:
        self.http = HTTPConnection(node.host, node.port)
        self.http.sock = node.socket(timeout=5)
        self.http.auto_open = 0  # a connection that broke stays broken
        self.last_revision: str | None = None

    def post(self, path: str, body: object) -> Any:
        self.http.request("POST", f"/v3/kv/{path}", json.dumps(body))
        answer = self.http.getresponse()
        text = answer.read()
        if b"required revision has been compacted" in text:
            raise squall.Fail("required revision has been compacted")
        if answer.status != 200:
            raise squall.Info(f"HTTP {answer.status}: {text[:200]!r}")
        return json.loads(text)

    def close(self) -> None:
        self.http.close()


@squall.handle("read")
def read(etcd: Connection, op: squall.Op) -> int | None:
    found = etcd.post("range", {"key": coded(f"r{op.key}")}).get("kvs")
    try:
        return int(base64.b64decode(found[0]["value"])) if found else None
    except (ValueError, LookupError) as error:
        raise squall.Info(f"an unexpected answer: {found}") from error


@squall.handle("write")
def write(etcd: Connection, op: squall.Op) -> None:
    key = coded(f"r{op.key}")
    steps = [{"request_put": {"key": key, "value": coded(op.value)}}]
    if BEFORE and etcd.last_revision:
        steps.append({"request_range": {"key": key, "revision": etcd.last_revision}})
    etcd.last_revision = None
    answer = etcd.post("txn", {"success": steps})
    etcd.last_revision = answer.get("header", {}).get("revision")
    if etcd.last_revision is None:
        raise squall.Info(f"an answer without a revision: {answer}")


squall.main()
