"""POST /ids returns SECOND-NODE-SEQUENCE. The sequence starts anew in every second."""

import os
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

import redis

BUG, NODE = os.environ["BUG"], os.environ["NODE"]
if BUG not in ("none", "trusts-clock"):
    sys.exit(f"BUG is `{BUG}`, but must be none or trusts-clock")

# Gives a node each second at most once: the one that it asks for, or the next unused one.
RESERVE = """
    local second = math.max(tonumber(ARGV[1]), (redis.call('get', KEYS[1]) or 0) + 1)
    redis.call('set', KEYS[1], second)
    return second"""
store = redis.Redis(os.environ["REDIS_HOST"])
second = sequence = 0


def generate() -> str:
    global second, sequence
    now = int(time.time())
    if BUG == "trusts-clock":
        if now != second:
            second, sequence = now, 0
    elif now > second:
        # The comparison alone would not do: a restart forgets `second`.
        second, sequence = store.eval(RESERVE, 1, f"second:{NODE}", now), 0
    sequence += 1
    return f"{second}-{NODE}-{sequence}"


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = generate().encode()
        self.wfile.write(
            b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)
        )


HTTPServer(("", 8000), Handler).serve_forever()
