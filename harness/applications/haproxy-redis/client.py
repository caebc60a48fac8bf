"""Sets over HTTP."""

from typing import Any

import squall


def request(proxy: squall.Node, method: str, path: str) -> squall.Response:
    response = proxy.http(method, path)
    if response.status != 200:
        raise squall.Info(f"status {response.status}")
    return response


@squall.handle("set.add")
def add(proxy: squall.Node, op: squall.Op) -> None:
    request(proxy, "PUT", f"/sets/{op.key}/{op.value}")


@squall.handle("set.read")
def read(proxy: squall.Node, op: squall.Op) -> Any:
    return request(proxy, "GET", f"/sets/{op.key}").json()


squall.main()
