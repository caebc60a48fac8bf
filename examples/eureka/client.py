"""A client of Eureka. A set is an application, and its elements are the instances.

Each instance sends heartbeats to the server that it registered with. Only what could not
be sent is `fail`; anything else that goes wrong is `info`.
"""

from __future__ import annotations

import json
import os
import threading
import time
from http.client import HTTPConnection, HTTPException, NotConnected

import squall

HEARTBEATS = os.environ.get("HEARTBEATS", "yes") == "yes"
HEARTBEAT_SECONDS = 5
HEADERS = {"Accept": "application/json", "Content-Type": "application/json"}
DATA_CENTER = "com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo"

# Each node has a client program of its own, so these instances share one server.
registered: list[str] = []
# Never released: the first process starts the heartbeats of all.
beating = threading.Lock()


def open_connection(node: squall.Node) -> HTTPConnection:
    connection = HTTPConnection(node.host, node.port)
    connection.sock = node.socket(timeout=10)
    connection.auto_open = 0  # a request never opens another connection
    return connection


def call(
    eureka: HTTPConnection, method: str, path: str, body: str | None = None
) -> tuple[int, bytes]:
    try:
        eureka.request(method, path, body, HEADERS)
    except NotConnected as error:  # nothing was sent
        raise squall.Fail(repr(error), closed=True) from error
    answer = eureka.getresponse()
    return answer.status, answer.read()


def send_heartbeats(node: squall.Node) -> None:
    eureka = None
    while True:
        due = time.monotonic() + HEARTBEAT_SECONDS
        try:
            eureka = eureka or open_connection(node)
            for path in registered.copy():
                call(eureka, "PUT", path)
        except (OSError, HTTPException, squall.Fail):
            eureka = None
        time.sleep(max(0, due - time.monotonic()))


@squall.connect
def connect(node: squall.Node) -> HTTPConnection:
    if HEARTBEATS and beating.acquire(blocking=False):
        threading.Thread(target=send_heartbeats, args=(node,), daemon=True).start()
    return open_connection(node)


@squall.handle("set.add")
def add(eureka: HTTPConnection, op: squall.Op) -> None:
    path = f"/eureka/apps/SET{op.key}"
    instance = {
        "instanceId": str(op.value),
        "app": f"SET{op.key}",
        "hostName": str(op.value),
        "ipAddr": "192.0.2.1",
        "status": "UP",
        "dataCenterInfo": {"@class": DATA_CENTER, "name": "MyOwn"},
        "leaseInfo": {
            "renewalIntervalInSecs": HEARTBEAT_SECONDS,
            "durationInSecs": 3600,
        },
    }
    status, text = call(eureka, "POST", path, json.dumps({"instance": instance}))
    if status != 204:
        raise squall.Info(f"status {status}: {text[:200]!r}")
    registered.append(f"{path}/{op.value}")


@squall.handle("set.read")
def read(eureka: HTTPConnection, op: squall.Op) -> list[int]:
    status, text = call(eureka, "GET", f"/eureka/apps/SET{op.key}")
    if status == 404:
        return []
    if status != 200:
        raise squall.Info(f"status {status}: {text[:200]!r}")
    try:
        return [
            int(i["instanceId"]) for i in json.loads(text)["application"]["instance"]
        ]
    except (ValueError, LookupError) as error:
        raise squall.Info(f"an unexpected answer: {text[:200]!r}") from error


squall.main()
