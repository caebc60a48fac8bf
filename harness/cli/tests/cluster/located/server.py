"""Appends each request to a file that it never flushes, and answers with the file."""

import socket
import threading


def store(file, data):
    file.write(data)  # inner


def serve():
    with (
        socket.create_server(("0.0.0.0", 7000)) as listener,
        open("numbers", "ab+", buffering=0) as file,
    ):
        while True:
            with listener.accept()[0] as peer:
                if data := peer.recv(99):
                    store(file, data[3:])  # outer
                    file.seek(0)
                    peer.sendall(b"ok" + file.read())


threading.Thread(target=serve).start()
