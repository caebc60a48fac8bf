"""Passes the path of each request of HTTP on to `server.py`. The argument is its status while that is away, except for `static`.

With the status 200, it reports that in JSON. It uses TLS if `both.pem` is beside it.
"""

import contextlib
import pathlib
import socket
import sys

# The error follows more than one packet of data.
ERROR = b'\n{"data":"%s","errors":["database"]}' % (b"x" * 9000)

listener = socket.create_server(("", 8000))
if (pem := pathlib.Path(__file__).with_name("both.pem")).exists():
    import ssl

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pem)
    listener = context.wrap_socket(listener, True, False)
is_pool_stale = False
while True:
    with contextlib.suppress(OSError, IndexError), listener.accept()[0] as peer:
        request, length = peer.recv(999).split()[1][1:], b""
        with (
            contextlib.suppress(OSError),
            socket.create_connection(("db", 7000), 1) as database,
        ):
            database.sendall(request)
            length = database.recv(99)
        status = b"200" if length or request == b"static" else sys.argv[1].encode()
        status = {b"error": b"500", b"closed": b"503"}.get(request, status)
        # Audits have a pool of their own, whose connection an outage has broken.
        if request == b"audit" and is_pool_stale:
            status = b"500"
        is_pool_stale = not length or is_pool_stale and request != b"audit"
        peer.sendall(b"HTTP/1.0 %s -\r\n\r\n" % status)
        error = ERROR if sys.argv[1] == "200" else b"-1"
        peer.sendall(length or error)
