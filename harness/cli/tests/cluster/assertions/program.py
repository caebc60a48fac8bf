"""A server and a client that report in the format of the Antithesis SDKs: `program.py WAY PART`.

WAY is `library`, `file` (emptied at each start, as by older SDKs) or `sdk`. PART is `client`, or the server's bug.
"""

import ctypes
import json
import os
import socket
import sys

way, part = sys.argv[1:]
if way == "file":
    path = os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"]
    output = os.open(path, os.O_RDWR | os.O_CREAT)
    os.ftruncate(output, 0)
    print(f'Assertion output will be sent to: "{path}"\n', flush=True)
else:
    library = ctypes.CDLL("/usr/lib/libvoidstar.so")
    library.fuzz_get_random.restype = ctypes.c_uint64


def write(text):
    if way == "file":
        os.write(output, text.encode() + b"\n")
    else:
        library.fuzz_json_data(text.encode(), len(text))


def line(name, kind, condition, hit=True, must_hit=True):
    body = {
        "id": name,
        "message": name,
        "assert_type": kind,
        "condition": condition,
        "hit": hit,
    }
    body |= {"must_hit": must_hit, "location": {"file": "ledger.go", "begin_line": 42}}
    return json.dumps({"antithesis_assert": body | {"details": {"sum": "<b>7</b>"}}})


def client():
    write(line("the client starts", "reachability", True))
    for number, text in enumerate(sys.stdin):
        request = json.loads(text)
        # A run whose client sends nothing is unknown.
        with socket.socket(type=socket.SOCK_DGRAM) as link:
            link.sendto(b"?", ("n1", 7000))
        answer = {key: request[key] for key in ("process", "id") if key in request}
        answer |= (
            {"type": "hello", "protocol": 1}
            if request["type"] == "hello"
            else {"type": "ok"}
        )
        if request["type"] != "close":
            print(
                json.dumps(
                    answer | ({"value": number} if request["type"] == "invoke" else {})
                ),
                flush=True,
            )


def report(is_first_life):
    write(line("Go application under test compiled with CGO enabled", "always", False))
    write(line("a snapshot is sent", "sometimes", False, hit=False))
    write(line("the log is corrupt", "reachability", False, hit=False, must_hit=False))
    write(line("the queue is full", "sometimes", False))
    write(line("the server restarts", "sometimes", not is_first_life))
    balanced = line(
        "the ledger is balanced",
        "always",
        not (is_first_life and part in ("first-life", "torn")),
    )
    write(balanced[:-9] if part == "torn" else balanced)
    if part == "restart" and not is_first_life:
        write(line("the ledger is lost", "reachability", False, must_hit=False))
    if way == "library":
        drawn = library.fuzz_get_random()
        write(json.dumps({"drawn": drawn}))
        guidance = {
            "id": "depth",
            "guidance_type": "numeric",
            "maximize": True,
            "hit": True,
        }
        write(
            json.dumps(
                {
                    "antithesis_guidance": guidance
                    | {"guidance_data": {"left": drawn % 99, "right": 0}}
                }
            )
        )
        first = library.init_coverage_module(5000, b"ledger.sym")
        for edge in range(5000 if is_first_life else 10):
            library.notify_coverage(first + edge)


def report_with_sdk(is_first_life):
    from antithesis import assertions, lifecycle

    lifecycle.setup_complete({})
    assertions.always(
        not is_first_life, "the ledger is balanced", {"sum": float("nan")}
    )


def server():
    is_first_life = not os.path.exists("/tmp/started")
    os.makedirs("/tmp/started", exist_ok=True)
    (report_with_sdk if way == "sdk" else report)(is_first_life)
    door = socket.create_server(("0.0.0.0", 7000))
    while True:
        door.accept()[0].close()


(client if part == "client" else server)()
