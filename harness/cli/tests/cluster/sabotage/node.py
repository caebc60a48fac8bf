#!/usr/bin/python3 -S
"""A durable set as a single node of Maelstrom. Its argument is the sabotage."""

import json
import os
import signal
import sys

sabotage = sys.argv[1] if os.path.exists("elements") else None
if sabotage == "never-restarts":
    sys.exit(1)
if sabotage == "crash-loop":
    signal.alarm(1)
with open("elements", "w+" if sabotage == "loses-everything" else "a+") as elements:
    for message in map(json.loads, sys.stdin):
        body = message["body"]
        reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
        while sabotage == "endless-loop":
            pass
        if sabotage == "hangs" and body["type"] != "init":
            continue
        if body["type"] == "add":
            print(body["element"], file=elements, flush=True)
        if body["type"] == "read":
            elements.seek(0)
            reply["value"] = [int(line) for line in elements]
        print(
            json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}),
            flush=True,
        )
