"""Counters whose increments count once, however often they are requested."""

import base64
import http.client
import json
import os
import random
from contextlib import closing
from typing import Any

import flask

MEMBERS = os.environ["MEMBERS"].split(",")


def encode(value: object) -> str:
    return base64.b64encode(str(value).encode()).decode()


def call(member: str, method: str, body: dict[str, Any]) -> Any:
    with closing(http.client.HTTPConnection(member, timeout=2)) as connection:
        connection.request("POST", f"/v3/kv/{method}", json.dumps(body))
        response = connection.getresponse()
        if response.status != 200:
            flask.abort(503)
        return json.load(response)


def get(member: str, key: str) -> tuple[int, int]:
    """A number and the revision of its last change. Both are 0 if the key is missing."""
    for found in call(member, "range", {"key": key}).get("kvs", []):
        return int(base64.b64decode(found["value"])), int(found["mod_revision"])
    return 0, 0


def read(counter: int) -> dict[str, int]:
    return {"total": get(random.choice(MEMBERS), encode(f"counters/{counter}"))[0]}


def increment(counter: int, request: int) -> dict[str, int]:
    member = random.choice(MEMBERS)
    key, receipt = encode(f"counters/{counter}"), encode(f"requests/{request}")
    while True:
        total, revision = get(member, key)
        transaction = {
            "compare": [
                {"key": key, "target": "MOD", "mod_revision": revision},
                {"key": receipt, "target": "MOD", "mod_revision": 0},
            ],
            "success": [
                {"request_put": {"key": name, "value": encode(total + 1)}}
                for name in (key, receipt)
            ],
        }
        if call(member, "txn", transaction).get("succeeded"):
            return {"total": total + 1}
        if earlier := get(member, receipt)[0]:
            return {"total": earlier}


app = flask.Flask(__name__)
app.get("/counters/<int:counter>")(read)
app.put("/counters/<int:counter>/<int:request>")(increment)
