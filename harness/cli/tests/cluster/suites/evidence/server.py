"""A durable list on port 7000. A line `+ID` adds to it, `-` empties it, and each is answered with its length."""

import os
import socket
import sys
import time

BUG = sys.argv[1]
if BUG == "restarts-slowly" and os.path.exists("items"):
    time.sleep(7)
if BUG == "forgets" or not os.path.exists("items"):
    open("items", "w").close()
if BUG == "starts-slowly":
    time.sleep(1.5)
listener = socket.create_server(("", 7000))
while True:
    with listener.accept()[0] as peer, open("items", "r+") as file:
        try:
            request, items = peer.recv(99).decode(), file.read().split()
            if request[:1] == "+" and (BUG == "repeats" or request not in items):
                items.append(request)
                print(request, file=file, flush=True)
            elif request == "-":
                items = []
                file.truncate(0)
            peer.sendall(b"%d" % len(items))
        except OSError:
            pass
