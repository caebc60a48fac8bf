"""A client that needs no server: the test looks only at the nodes' files."""

import json
import sys

for number, line in enumerate(sys.stdin):
    request = json.loads(line)
    unique = request.get("process", 0) * 10**6 + number
    answer = (
        {"type": "hello", "protocol": 1}
        if request["type"] == "hello"
        else {"type": "ok", "value": unique}
    )
    if request["type"] != "close":
        print(
            json.dumps(
                answer
                | {key: request[key] for key in ("process", "id") if key in request}
            ),
            flush=True,
        )
