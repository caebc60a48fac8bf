"""A client of the HTTP interface of SeaweedFS's filers: a register is a file.

404 to a read says that there is no such file. Whatever goes wrong with a write is `info`.
"""

from __future__ import annotations

from http.client import HTTPConnection

import squall


@squall.connect
class Filer:
    def __init__(self, node: squall.Node) -> None:
        if squall.options.get("filer") == "first":
            node = squall.nodes()[0]
        self.name = node.name
        self.http = HTTPConnection(node.host, node.port)
        self.http.sock = node.socket(timeout=5)
        self.http.auto_open = 0  # a connection that broke stays broken

    def request(
        self, op: squall.Op, method: str, body: str | None, *expected: int
    ) -> squall.Response:
        op.meta["node"] = self.name
        self.http.request(method, f"/registers/{op.key}", body)
        answer = self.http.getresponse()
        text = answer.read()
        if answer.status not in expected:
            raise squall.Info(f"HTTP {answer.status}: {text[:200]!r}")
        return squall.Response(answer.status, text)

    def close(self) -> None:
        self.http.close()


@squall.handle("read")
def read(filer: Filer, op: squall.Op) -> int | None:
    status, text = filer.request(op, "GET", None, 200, 404)
    try:
        return int(text) if status == 200 else None
    except ValueError as error:
        raise squall.Info(f"not a number: {text[:200]!r}") from error


@squall.handle("write")
def write(filer: Filer, op: squall.Op) -> None:
    filer.request(op, "PUT", str(op.value), 201)


squall.main()
