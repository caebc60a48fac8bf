"""Writes more files than a process may usually open, and checks at its second start that none was kept unflushed."""

import os
import socket
from pathlib import Path

files = [Path(f"file-{number}") for number in range(1500)]
if files[0].exists():
    kept = [file.name for file in files if file.read_bytes()]
    assert not kept, f"{len(kept)} files kept their data"
else:
    for file in files:
        file.write_text("never flushed")
    os.fsync(os.open(".", os.O_RDONLY))
listener = socket.create_server(("", 7000))
while True:
    listener.accept()
