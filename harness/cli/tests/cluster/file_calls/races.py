"""Reads a file while another process replaces it and flushes the disk, and prints what went wrong."""

import ctypes
import os
from pathlib import Path

file, new = Path("file"), Path("new")
file.write_bytes(b"\1")
writer = os.fork()
if not writer:
    for number in range(1500):
        size = number % 200 + 1
        new.write_bytes(bytes([size]) * size)
        new.rename(file)
    os._exit(0)
wrong, folder, libc = set(), os.open(".", os.O_RDONLY), ctypes.CDLL(None)
while not (ended := os.waitpid(writer, os.WNOHANG))[0]:
    try:
        data = file.read_bytes()
        if not data or data != data[:1] * data[0]:
            wrong.add("mixed")
    except OSError as error:
        wrong.add(error.strerror)
    libc.syncfs(folder)
print("call results:", sorted(wrong), ended[1])
