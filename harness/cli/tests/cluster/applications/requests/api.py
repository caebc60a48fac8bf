"""Answers with how often it has had a path, and from whom, followed by 300 kB."""

import fcntl
import os
import socket
import ssl
import struct
import sys
import termios
import time
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

seen = Counter()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        seen[self.path] += 1
        body = f"{seen[self.path]} {self.client_address[0]} ".encode() + b"x" * 300_000
        self.send_response(200)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)
        if self.path == "/abort":
            while any(fcntl.ioctl(self.request, termios.TIOCOUTQ, bytes(4))):
                time.sleep(0.001)
            linger = struct.pack("ii", 1, 0)
            self.request.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)
            os.close(self.request.detach())


server = ThreadingHTTPServer(("", 9000), Handler)
server.handle_error = lambda *_: None
if sys.argv[1:]:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("both.pem")
    server.socket = tls.wrap_socket(
        server.socket, server_side=True, do_handshake_on_connect=False
    )
server.serve_forever()
