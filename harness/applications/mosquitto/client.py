"""A register is the retained message of a topic. All packets are shorter than 128 bytes."""

import squall

CONNECT, CONNACK, PUBLISH, PUBACK = 0x10, 0x20, 0x30, 0x40
SUBSCRIBE, UNSUBSCRIBE, UNSUBACK = 0x82, 0xA2, 0xB0
RETAIN, QOS_1 = 0x01, 0x02
# A connection has one request at a time.
PACKET_ID = b"\0\1"


def text(value: str) -> bytes:
    return len(value).to_bytes(2, "big") + value.encode()


@squall.connect
class Broker:
    def __init__(self, node: squall.Node) -> None:
        self.socket = node.socket()
        # MQTT 3.1.1, a clean session, no keepalive, and a name that the broker chooses.
        self.send(CONNECT, text("MQTT") + b"\4\2\0\0" + text(""))
        if self.receive() != (CONNACK, b"\0\0"):
            raise squall.Fail("the broker refused the connection")

    def send(self, kind: int, body: bytes) -> None:
        self.socket.sendall(bytes([kind, len(body)]) + body)

    def exactly(self, count: int) -> bytes:
        data = b""
        while len(data) < count:
            more = self.socket.recv(count - len(data))
            if not more:
                raise squall.Info("the connection was closed")
            data += more
        return data

    def receive(self) -> tuple[int, bytes]:
        kind, length = self.exactly(2)
        return kind, self.exactly(length)

    def close(self) -> None:
        self.socket.close()


@squall.handle("write")
def write(broker: Broker, op: squall.Op) -> None:
    message = text(f"registers/{op.key}") + PACKET_ID + str(op.value).encode()
    broker.send(PUBLISH | QOS_1 | RETAIN, message)
    assert broker.receive() == (PUBACK, PACKET_ID)


@squall.handle("read")
def read(broker: Broker, op: squall.Op) -> int | None:
    topic = text(f"registers/{op.key}")
    broker.send(SUBSCRIBE, PACKET_ID + topic + b"\0")
    broker.send(UNSUBSCRIBE, PACKET_ID + topic)
    value = None
    while (packet := broker.receive())[0] != UNSUBACK:
        if packet[0] == PUBLISH | RETAIN:
            value = int(packet[1].removeprefix(topic))
    return value


squall.main()
