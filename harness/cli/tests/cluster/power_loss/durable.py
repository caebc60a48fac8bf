"""Checks at its second start what a power loss must leave, and what it must take."""

import os
import socket
from pathlib import Path

assert Path("settings").read_text() == "1\n"
if Path("sized").exists():
    assert Path("sized").read_bytes() == bytes(5000)
    assert os.stat("sized").st_mtime_ns <= int(os.readlink("written"))
else:
    file = os.open("sized", os.O_RDWR | os.O_CREAT)
    os.ftruncate(file, 5000)
    os.write(file, b"never flushed")
    os.symlink(str(os.stat("sized").st_mtime_ns), "written")
    os.fsync(os.open(".", os.O_RDONLY))
listener = socket.create_server(("", 7000))
while True:
    listener.accept()
