"""Settings and connections that the service and the worker share."""

import os
import sys
from typing import Any

import psycopg2
import redis

BUGS = "none key-after-commit blind-retry oversell dual-write delete-first no-reconnect"
BUG = os.environ.get("BUG", "none")
if BUG not in BUGS.split():
    sys.exit(f"BUG is `{BUG}`, but must be one of: {BUGS}")

ERRORS = (psycopg2.Error, redis.RedisError)
cache = redis.Redis(os.environ["REDIS_HOST"], socket_timeout=0.5)


def connect() -> Any:
    return psycopg2.connect(
        host=os.environ["DB_HOST"],
        user="postgres",
        sslmode="disable",
        connect_timeout=2,
        tcp_user_timeout=700,
        keepalives_idle=1,
        keepalives_interval=1,
        options="-c idle_in_transaction_session_timeout=1500 -c lock_timeout=500",
    )
