"""A client of Hazelcast with its usual library. A register is an atomic reference.

Hazelcast says of no refusal of a change that it certainly had no effect, so whatever goes
wrong with one is `info`.
"""

from __future__ import annotations

from typing import Any

import squall
from hazelcast import HazelcastClient
from hazelcast.invocation import InvocationService

# The library has no setting that turns all of its retries off.
InvocationService._should_retry = lambda self, invocation, error: False


@squall.connect
def connect(node: squall.Node) -> HazelcastClient:
    """One connection, to one member."""
    try:
        return HazelcastClient(
            cluster_name="squall",
            cluster_members=[f"{node.host}:{node.port}"],
            smart_routing=False,
            cluster_connect_timeout=2,
            connection_timeout=2,
            invocation_timeout=10,
            reconnect_mode="OFF",
        )
    except Exception as error:
        raise squall.Fail(repr(error)) from error


@squall.handle("read", "write", "cas")
def invoke(client: HazelcastClient, op: squall.Op) -> Any:
    try:
        register = client.cp_subsystem.get_atomic_reference(f"r{op.key}").blocking()
        if op.f == "read":
            return register.get()
        if op.f == "write":
            register.set(op.value)
            return None
        return None if register.compare_and_set(*op.value) else "mismatch"
    # Without its retries, the library may let errors of any type through.
    except Exception as error:
        raise squall.Info(repr(error)) from error


squall.main()
