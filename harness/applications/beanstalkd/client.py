"""A queue is a tube. A job counts as dequeued when it has been reserved and deleted."""

import squall


@squall.connect
class Beanstalk:
    def __init__(self, node: squall.Node) -> None:
        with node.socket() as connection:
            self.stream = connection.makefile("rwb")
        self.watched = "default"

    def line(self) -> str:
        line = self.stream.readline()
        if not line.endswith(b"\r\n"):
            raise squall.Info("the connection was closed")
        return line.decode().strip()

    def ask(self, command: str, *expected: str) -> list[str]:
        self.stream.write(f"{command}\r\n".encode())
        self.stream.flush()
        words = self.line().split()
        if words[0] not in expected:
            raise squall.Info(" ".join(words))
        return words

    def watch_only(self, tube: str) -> None:
        if tube != self.watched:
            self.ask(f"watch {tube}", "WATCHING")
            self.ask(f"ignore {self.watched}", "WATCHING")
            self.watched = tube

    def close(self) -> None:
        self.stream.close()


@squall.handle("queue.enqueue")
def enqueue(server: Beanstalk, op: squall.Op) -> None:
    body = str(op.value)
    server.ask(f"use queue{op.key}", "USING")
    server.ask(f"put 0 0 5 {len(body)}\r\n{body}", "INSERTED")


@squall.handle("queue.dequeue")
def dequeue(server: Beanstalk, op: squall.Op) -> int | str | None:
    server.watch_only(f"queue{op.key}")
    reply = server.ask("reserve-with-timeout 0", "RESERVED", "TIMED_OUT")
    if reply[0] == "TIMED_OUT":
        return None
    # A job may be any bytes, so only its length says where it ends.
    body = server.stream.read(int(reply[2]) + 2)[:-2]
    server.ask(f"delete {reply[1]}", "DELETED")
    return int(body) if body.isdigit() else repr(body)


squall.main()
