"""Sends each transaction as one request."""

import uuid
from typing import Any

import squall


@squall.handle("append.txn")
def transact(proxy: squall.Node, op: squall.Op) -> Any:
    headers = {"Idempotency-Key": str(uuid.uuid4())}
    response = proxy.http("POST", "/transactions", op.value, headers)
    if response.status != 200:
        raise squall.Info(f"status {response.status}")
    return response.json()


squall.main()
