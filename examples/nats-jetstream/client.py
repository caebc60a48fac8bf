"""A client of NATS JetStream on nothing but the standard library: a set is the messages of a subject.

An `add` is a message published with a request for its acknowledgement; a `read` replays the subject. An identifier
is the sequence number of a message in a work queue, which the client then consumes. Error table:
no responders (503) is `fail`, for nobody took the message; an error in an acknowledgement is `info`.
"""
import json, os, queue, socket, sys, threading, uuid
out = threading.Lock()
PADDING = b" " * int(os.environ.get("PADDING", "0"))

def say(answer):
    with out:
        print(json.dumps(answer), flush=True)

class NoResponders(Exception):
    """Nobody was there to take the message."""

def exactly(file, size):
    """So many bytes: a reply that breaks off must not pass for a shorter one."""
    data = file.read(size)
    if len(data) < size:
        raise OSError("the connection was closed")
    return data

class Connection:
    def __init__(self, ask):
        sock = socket.create_connection((ask["host"], ask["port"]), 2, (ask.get("bind", ""), 0))
        self.file, self.inbox, self.count = sock.makefile("rwb"), "_INBOX." + uuid.uuid4().hex, 0
        self.has_queue = False
        self.line()
        self.send('CONNECT {"verbose":false,"pedantic":false,"headers":true,"no_responders":true}')
        self.send("SUB %s.* 1" % self.inbox)
        # Idempotent: every application that uses the stream says that it wants it.
        self.api("STREAM.CREATE.s", name="s", subjects=["s.*"], num_replicas=3, storage="file")

    def send(self, line, payload=None):
        data = line.encode() + b"\r\n" + (b"" if payload is None else payload + b"\r\n")
        self.file.write(data)
        self.file.flush()

    def line(self):
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise OSError("the connection was closed")
        return line[:-2].decode()

    def message(self):
        """The next message: the words of its first line (MSG, subject, subscription, …), and its payload."""
        while True:
            words = self.line().split(" ")
            if words[0] == "PING":
                self.send("PONG")
            elif words[0] == "-ERR":
                raise OSError(" ".join(words))
            elif words[0] in ("MSG", "HMSG"):
                body = exactly(self.file, int(words[-1]) + 2)[:-2]
                if words[0] == "HMSG":
                    if body.startswith(b"NATS/1.0 503"):
                        raise NoResponders("no responders")
                    body = body[int(words[-2]):]
                if words[1] == "q":
                    self.send("PUB %s 4" % words[3], b"+ACK")
                return words, body

    def request(self, subject, payload):
        self.count += 1
        reply = "%s.%d" % (self.inbox, self.count)
        self.send("PUB %s %s %d" % (subject, reply, len(payload)), payload)
        while True:
            words, body = self.message()
            if words[1] == reply:
                return json.loads(body)

    def api(self, call, **config):
        answer = self.request("$JS.API." + call, json.dumps(config).encode())
        if "error" in answer:
            raise OSError("%s: %s" % (call, answer["error"].get("description")))
        return answer

    def read(self, subject):
        """All messages of a subject, replayed to a subscription of its own: one with a wildcard gets none."""
        self.count += 1
        deliver = "%s.%d.all" % (self.inbox, self.count)
        config = {"deliver_subject": deliver, "deliver_policy": "all", "ack_policy": "none", "filter_subject": subject,
                  "inactive_threshold": 5000000000, "mem_storage": True, "num_replicas": 1}
        self.send("SUB %s 2" % deliver)
        payload = json.dumps({"stream_name": "s", "config": config}).encode()
        made, values, pending = None, [], None
        self.send("PUB $JS.API.CONSUMER.CREATE.s %s.made %d" % (self.inbox, len(payload)), payload)
        while made is None or pending != 0:
            words, body = self.message()
            if words[1] == self.inbox + ".made":
                made = json.loads(body)
                if "error" in made:
                    raise OSError(made["error"].get("description"))
                if pending is None and made["num_pending"] + made["delivered"]["consumer_seq"] == 0:
                    pending = 0
            elif words[2] == "2":
                values.append(int(body))
                # Where an acknowledgement would go: it ends with the delivery's number, a time, and the number of
                # messages that are still to come. Deliveries can be dropped, which is no loss in the stream.
                delivery, _, pending = map(int, words[3].split(".")[-3:])
                if delivery != len(values):
                    raise OSError("delivery %d arrived instead of %d" % (delivery, len(values)))
        self.send("UNSUB 2")
        self.request("$JS.API.CONSUMER.DELETE.s." + made["name"], b"")
        return sorted(values)

    def work(self):
        """Publishes to the work queue, and consumes a message, so that the queue is often empty. Returns the answer."""
        if not self.has_queue:
            self.api("STREAM.CREATE.q", name="q", subjects=["q"], num_replicas=3, storage="file", retention="workqueue")
            self.api("CONSUMER.DURABLE.CREATE.q.w", stream_name="q", config={"durable_name": "w", "ack_policy": "explicit"})
            self.has_queue = True
        self.send("PUB $JS.API.CONSUMER.MSG.NEXT.q.w %s.work 0" % self.inbox, b"")
        return self.request("q", b"0" + PADDING)

def invoke(conn, ask):
    if ask["f"] == "generate":
        answer = conn.work()
        if "error" in answer:
            return {"type": "info", "error": answer["error"].get("description")}
        return {"type": "ok", "value": answer["seq"]}
    subject = "s.%s" % ask["key"]
    if ask["f"] == "read":
        return {"type": "ok", "value": conn.read(subject)}
    answer = conn.request(subject, str(ask["value"]).encode() + PADDING)
    if "error" in answer:
        return {"type": "info", "error": answer["error"].get("description")}
    return {"type": "ok", "meta": {"revision": answer["seq"]}}

def process(asked):
    conn = None
    while (ask := asked.get())["type"] != "close":
        try:
            answer = {"type": "ok"}
            if ask["type"] == "open":
                conn = Connection(ask)
            elif ask["type"] == "invoke":
                answer = invoke(conn, ask)
        except NoResponders as e:
            answer = {"type": "fail", "error": str(e), "closed": True}
        except OSError as e:
            answer = {"type": "info", "error": str(e)}
        say({**answer, "process": ask["process"], "id": ask["id"]})

processes = {}
for line in sys.stdin:
    ask = json.loads(line)
    if ask["type"] == "hello":
        say({"type": "hello", "protocol": 1, "client": "nats.py", "supports": ["set.add", "set.read", "ids.generate"]})
        continue
    if ask["type"] == "open":
        processes[ask["process"]] = queue.Queue()
        threading.Thread(target=process, args=(processes[ask["process"]],), daemon=True).start()
    processes[ask["process"]].put(ask)
