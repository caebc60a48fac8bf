"""Writes and reads, with a timeout that is shorter than squall's."""

import itertools
import sys
import time

import squall


def ask(node, request):
    with node.socket(timeout=0.5) as server:
        server.sendall(f"{request}\n".encode())
        answer = server.recv(2)
    if answer != b"ok":
        raise squall.Fail("refused") if answer else squall.Info("closed")
    squall.always("it has answered", True)


@squall.operation(value=lambda draw: draw.unique)
def add(node, op):
    ask(node, op.value)


@squall.operation(read_only=True)
def ping(node, op):
    ask(node, "ping")


if sys.argv[1].startswith("keys-"):

    def look_up(node, request):
        try:
            ask(node, request)
        except squall.Fail as error:
            if sys.argv[1] == "keys-refused":
                raise
            raise squall.Info("no database") from error

    @squall.operation(key=lambda draw: draw.randrange(500), read_only=True)
    def view(node, op):
        look_up(node, f"page{op.key}")

    @squall.operation(
        key=lambda draw: draw.randrange(40), value=lambda draw: draw.unique, weight=4
    )
    def like(node, op):
        look_up(node, f"row{op.key}={op.value}")


if sys.argv[1] == "unseen-keys":
    PAGES = itertools.cycle(range(200))

    @squall.operation(read_only=True, weight=4)
    def browse(node, op):
        try:
            ask(node, f"page{next(PAGES)}")
        except (squall.Fail, squall.Info) as error:
            raise squall.Fail("HTTP 503") from error


if sys.argv[1] == "sessions-counted":
    IDS = itertools.count()

    @squall.operation(value=lambda draw: next(IDS))
    def order(node, op):
        ask(node, op.value)

    @squall.final
    def audit(node, history):
        sent = history.of("order", "ok", "fail", "info")
        squall.always("each drawn order was sent", len(sent) == next(IDS))


if sys.argv[1] == "cursor":
    CURSOR = itertools.count()

    @squall.operation(key=lambda draw: next(CURSOR), read_only=True)
    def inspect(node, op):
        try:
            ask(node, f"item{op.key}")
        except squall.Fail as error:
            raise squall.Info("no database") from error

    @squall.final
    def count(node, history):
        sent = history.of("inspect", "ok", "fail", "info")
        squall.always("each drawn key was read", len(sent) == next(CURSOR))


if sys.argv[1] == "shard":

    @squall.operation(key=lambda draw: draw.unique, weight=4)
    def create(node, op):
        try:
            ask(node, f"page{op.key // 10000 % 4}={op.key}")
        except (squall.Fail, squall.Info) as error:
            raise squall.Fail("HTTP 503") from error


if sys.argv[1].startswith("sessions"):

    @squall.operation(key=lambda draw: int(time.monotonic()), read_only=True)
    def resume(node, op):
        squall.always("the session is alive", time.monotonic() - op.key < 3)
        with node.socket(timeout=0.5) as server:
            server.sendall(b"session\n")
            if server.recv(2) != b"ok":
                raise squall.Info("no database")


if sys.argv[1] == "lags":

    @squall.eventually("no work is left")
    def is_idle(node, history):
        with node.socket(timeout=0.5) as server:
            server.sendall(b"idle\n")
            return server.recv(2) == b"ok"


squall.main()
