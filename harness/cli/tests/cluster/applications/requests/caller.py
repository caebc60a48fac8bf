"""Measures faults on requests with real drivers. A wrong effect ends the program."""

import http.client
import json
import socket
import ssl
import subprocess
import sys
import time
import unittest
from pathlib import Path

case = unittest.TestCase()
same, raises = case.assertEqual, case.assertRaises


def wait():
    Path("waiting").touch()
    while not Path("go").exists():
        time.sleep(0.02)


def web(api):
    def send(path):
        api.request("POST", path, b"y" * 2000)
        return api.getresponse()

    def times(path):
        count, address, rest = send(path).read().split()
        same((address.decode(), len(rest)), (api.sock.getsockname()[0], 300_000))
        return int(count)

    def error(path):
        reply = send(path)
        reply.read()
        return reply.status, reply.getheader("Retry-After")

    same(times("/pooled"), 1)
    wait()
    same([error("/first"), error("/first"), times("/first")], [(429, "1")] * 2 + [1])
    same([times("/nth"), error("/nth"), times("/nth")], [1, (503, None), 2])
    same([error("/after"), times("/after")], [(502, None), 2])
    same([times("/twice"), times("/twice")], [1, 3])
    for path in "/slow", "/body":
        begun = time.monotonic()
        same(times(path), 1)
        case.assertGreater(time.monotonic() - begun, 0.2)
    raises(http.client.IncompleteRead, send("/cut").read)
    api.close()
    # The server resets the connection once its reply is acknowledged.
    reply = send("/abort")
    while reply.length:
        case.assertTrue(reply.read(30_000))
        time.sleep(0.02)
    raises(ConnectionRefusedError, socket.create_connection, ("server", 1))


def grpc():
    def etcdctl(*words):
        command = ["etcdctl", "--endpoints=server:2379", "-wjson", *words]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    same(etcdctl("put", "a", "1").returncode, 0)
    wait()
    for error in "ResourceExhausted", "Unavailable", "Internal":
        case.assertIn(error, etcdctl("put", "a", "1").stderr)
    same(etcdctl("put", "a", "1").returncode, 0)
    # The client retries a read on the same connection.
    same(json.loads(etcdctl("get", "a").stdout)["kvs"][0]["version"], 5)


def cache():
    import redis

    server = redis.Redis("server")
    server.ping()
    wait()
    raises(redis.ReadOnlyError, server.incr, "a")
    raises(redis.RedisError, server.pipeline().incr("a").sadd("b", 1).execute)
    same(server.incr("a"), 1)
    raises(redis.RedisError, server.pipeline().incr("a").execute)
    raises(redis.ConnectionError, server.decr, "a", 5)
    same(server.get("a"), b"-4")


def sql(connect, error, code):
    def run(statement):
        cursor = db.cursor()
        cursor.execute(statement)
        return cursor

    def failure(act, *arguments):
        with raises(error) as caught:
            act(*arguments)
        return code(caught.exception)

    db = connect()
    run("CREATE TABLE t (n int)")
    db.commit()
    wait()
    run("INSERT INTO t VALUES (1)")
    codes = [failure(db.commit)]
    run("INSERT INTO t VALUES (2)")
    codes.append(failure(run, "UPDATE t SET n = 0"))
    db.commit()
    run("INSERT INTO t VALUES (3)")
    failure(db.commit)
    db = connect()
    same(list(run("SELECT n FROM t")), [(3,)])
    return codes


def postgresql():
    import psycopg2

    def connect():
        db = psycopg2.connect(host="server", user="postgres")
        db.isolation_level = "SERIALIZABLE"
        return db

    same(sql(connect, psycopg2.Error, lambda it: it.pgcode), ["40001"] * 2)


def mariadb():
    import pymysql

    def connect():
        return pymysql.connect(host="server", user="root", database="mysql")

    same(sql(connect, pymysql.Error, lambda it: it.args[0]), [1213] * 2)


unverified = ssl._create_unverified_context()
{
    "http": lambda: web(http.client.HTTPConnection("server:9000")),
    "tls": lambda: web(http.client.HTTPSConnection("server:9000", context=unverified)),
    "grpc": grpc,
    "redis": cache,
    "postgresql": postgresql,
    "mariadb": mariadb,
    "nothing": Path("waiting").touch,
}[sys.argv[1]]()
Path("checked").touch()
time.sleep(1000)
