"""A store that flushes its log only now and then. With `shards` it has two logs, and flushes only the first."""

import json
import os
import socket
import sys
import time

way = sys.argv[1]
logs = [open(name, "a+b", 0) for name in ["even", "odd"]]  # noqa: SIM115
os.fsync(os.open(".", os.O_RDONLY))
values = {}
for log in logs:
    log.seek(0)
    values.update(json.loads(line) for line in log.read().splitlines())
server = socket.create_server(("", 7000))
flushed = time.monotonic()
while True:
    with server.accept()[0].makefile("rw") as stream:
        line = stream.readline()
        if not line:
            continue
        key, value = json.loads(line)
        if value is not None:
            values[key] = value
            log = logs[key % 2 if way == "shards" else 0]
            log.write(line.encode())
        if time.monotonic() > flushed + 0.5 and way != "never":
            os.fsync(logs[0].fileno())
            flushed = time.monotonic()
        print(json.dumps(values.get(key)), file=stream, flush=True)
