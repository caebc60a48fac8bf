"""A stand-in for NAME, so that the skeleton runs as it is: the first node serves, the others pass on to it.

It flushes each write to a journal before it answers, so it survives kills and power losses."""
import os, socket, socketserver, sys, threading

address, port = sys.argv[1], int(sys.argv[2])
first = address.rsplit(".", 1)[0] + ".1"
store = {}
turn = threading.Lock()

def recover():
    journal = open("journal", "a+b", buffering=0)
    journal.seek(0)
    # A power loss can leave zeros, or a part of the last line.
    whole, newline, _ = journal.read().partition(b"\0")[0].rpartition(b"\n")
    store.update(line.split() for line in whole.decode().splitlines())
    journal.truncate(len(whole + newline))
    os.fsync(journal.fileno())
    os.fsync(os.open(".", os.O_RDONLY))
    return journal

def save(key, value):
    line = f"{key} {value}\n".encode()
    try:
        if journal.write(line) < len(line):
            raise OSError("the disk is full")
        os.fsync(journal.fileno())
    except OSError as error:
        print("cannot write:", error, flush=True)
        os._exit(1)
    store[key] = value

class Serve(socketserver.StreamRequestHandler):
    def handle(self):
        try:
            self.serve()
        except OSError:
            pass  # the client hung up

    def serve(self):
        upstream = None if address == first else socket.create_connection((first, port)).makefile("rw")
        for line in self.rfile:
            if upstream:
                upstream.write(line.decode())
                upstream.flush()
                answer = upstream.readline()
            else:
                with turn:
                    answer = act(line.decode().split()) + "\n"
            self.wfile.write(answer.encode())

def act(words):
    if words[0] == "get":
        return store.get(words[1], "none")
    if words[0] == "cas" and store.get(words[1], "none") != words[2]:
        return "mismatch"
    save(words[1], words[-1])
    return "done"

class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 128  # all clients connect at once

journal = recover()
Server((address, port), Serve).serve_forever()
