"""A store that deletes its log some commits after a checkpoint, and repairs everything when it closes.

usage: checkpoint.py careful|careless write|verify
"""

import os
import sys
from pathlib import Path

FOLDER = os.open(".", os.O_RDONLY)


def save(name, data):
    with open(name, "ab", buffering=0) as file:
        while data:
            data = data[file.write(data) :]
        os.fsync(file.fileno())
    os.fsync(FOLDER)


kind, action = sys.argv[1:]
if action == "write":
    memory = b""
    for number in range(6):
        record = b"<%d>" % number
        save("new" if number else "old", record)
        memory += record
        print(number, flush=True)
        try:
            if number == 0:
                save("checkpoint", memory)
        except OSError:
            if kind == "careful":
                sys.exit(1)
        if number == 4:
            os.unlink("old")
    save("all", memory)
else:
    stored = b"".join(file.read_bytes() for file in Path().iterdir())
    for number in sys.stdin.read().split():
        assert f"<{number}>".encode() in stored, f"lost {number}"
