"""A client of MongoDB with its usual driver. A register is a document with the field `v`.

Applications are led to the primary, so on a secondary every operation is `fail`, before
anything is sent. Otherwise a write is `fail` only if no member was there to send it to,
if the member refused it because it is not the primary (NotWritablePrimary), or if no
document had the expected value. That last answer proves nothing about the value: MongoDB
promises the order of real time only for updates that change something. Anything else
that goes wrong is `info`.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import squall
from pymongo import MongoClient, errors
from pymongo.read_concern import ReadConcern
from pymongo.write_concern import WriteConcern

NOT_WRITABLE_PRIMARY = 10107


@squall.connect
def connect(node: squall.Node) -> MongoClient:
    """One connection, to one member, and no retries."""
    client = MongoClient(
        node.host,
        node.port,
        directConnection=True,
        maxPoolSize=1,
        retryWrites=False,
        retryReads=False,
        serverSelectionTimeoutMS=1500,
        socketTimeoutMS=10000,
    )
    client.admin.command("ping")
    return client


@contextmanager
def on_primary(client: MongoClient) -> Iterator[Any]:
    """The collection of registers. Errors that certainly changed nothing become `fail`."""
    write = str(squall.options.get("write", "majority"))
    try:
        if not client.squall.command("hello")["isWritablePrimary"]:
            raise squall.Fail("not the primary")
        yield client.squall.get_collection(
            "registers",
            read_concern=ReadConcern(squall.options.get("read", "linearizable")),
            write_concern=WriteConcern(int(write) if write.isdigit() else write),
        )
    except (errors.ServerSelectionTimeoutError, errors.DuplicateKeyError) as error:
        raise squall.Fail(error) from error
    except errors.NotPrimaryError as error:
        if error.details.get("code") == NOT_WRITABLE_PRIMARY:
            raise squall.Fail(error) from error
        raise


@squall.handle("read")
def read(client: MongoClient, op: squall.Op) -> Any:
    with on_primary(client) as registers:
        found = registers.find_one({"_id": op.key})
    return found and found["v"]


@squall.handle("write")
def write(client: MongoClient, op: squall.Op) -> None:
    with on_primary(client) as registers:
        registers.update_one({"_id": op.key}, {"$set": {"v": op.value}}, upsert=True)


@squall.handle("cas")
def cas(client: MongoClient, op: squall.Op) -> None:
    old, new = op.value
    with on_primary(client) as registers:
        if old is None:
            registers.insert_one({"_id": op.key, "v": new})
            return
        result = registers.update_one({"_id": op.key, "v": old}, {"$set": {"v": new}})
    if not result.matched_count:
        raise squall.Fail("another value")


squall.main()
