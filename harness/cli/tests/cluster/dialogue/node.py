"""The second node sends requests to the first, and prints which of them were acknowledged before any reply."""

import fcntl
import socket
import sys
import termios
import threading
import time

EXPECTED = {
    "new": True,
    "in a dialogue": False,
    "later": True,
    "after that": True,
    "large": True,
    "TCP_QUICKACK": True,
}


def serve(peer):
    while request := peer.recv(65536):
        # On a busy machine, one read can return several requests.
        if request.endswith(b"?"):
            peer.send(b"!")
        elif request.endswith(b"q"):
            peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)


def observe(server):
    def is_acknowledged(request, seconds=0.02):
        server.sendall(request)
        time.sleep(seconds)
        return not any(fcntl.ioctl(server, termios.TIOCOUTQ, bytes(4)))

    def talk():
        for _ in range(3):
            server.send(b"?")
            server.recv(1)

    seen = {"new": is_acknowledged(b".")}
    talk()
    seen["in a dialogue"] = is_acknowledged(b".")
    seen["later"] = is_acknowledged(b"", 0.1)
    seen["after that"] = is_acknowledged(b".")
    talk()
    seen["large"] = is_acknowledged(bytes(4000))
    talk()
    seen["TCP_QUICKACK"] = is_acknowledged(b"q")
    return seen


index, first, tries = sys.argv[1:]
# On a busy machine, a try can be too late to see the delay.
for _ in range(int(tries) * int(index)):
    while (server := socket.socket()).connect_ex((first, 7000)):
        time.sleep(0.1)
    seen = observe(server)
    print("as expected" if seen == EXPECTED else seen, flush=True)
    if seen == EXPECTED:
        break
listener = socket.create_server(("", 7000))
while True:
    threading.Thread(target=serve, args=[listener.accept()[0]]).start()
