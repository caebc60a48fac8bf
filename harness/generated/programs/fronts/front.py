"""The application of `store/front.c` in Python. Arguments: the database's host, and a file to copy at the start."""

import shutil
import socket
import socketserver
import sys
import time
from typing import BinaryIO


class Conversation(socketserver.StreamRequestHandler):
    database: BinaryIO | None = None

    def forward(self, line: bytes) -> bytes:
        answer = b'{"type":"fail","error":"no database","closed":true}\n'
        for _ in range(2):
            try:
                if not self.database:
                    with socket.create_connection((sys.argv[1], 7000), 2) as link:
                        self.database = link.makefile("rwb")  # type: ignore[assignment]
                assert self.database
                answer = b'{"type":"info"}\n'
                self.database.write(line)
                self.database.flush()
                if (reply := self.database.readline()).endswith(b"\n"):
                    return reply
            except OSError as error:
                print(time.time(), error, flush=True)
            self.database = None
        return answer

    def handle(self) -> None:
        try:
            for line in self.rfile:
                if line.endswith(b"\n"):
                    self.wfile.write(self.forward(line))
        except OSError as error:
            print(time.time(), error, flush=True)


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 1024


shutil.copyfile(sys.argv[2], "copy")
Server(("", 7000), Conversation).serve_forever()
