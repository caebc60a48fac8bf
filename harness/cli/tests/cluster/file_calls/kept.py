"""A store that relies on what crash states keep beside contents.

usage: kept.py setup|write|verify
"""

import ctypes
import os
import stat
import sys
import time
from pathlib import Path

KEEP_SIZE, ZERO_RANGE = 1, 16


def reserved(name, mode):
    file = os.open(name, os.O_RDWR | os.O_CREAT)
    assert not ctypes.CDLL(None).fallocate(
        file, mode, ctypes.c_long(0), ctypes.c_long(65536)
    )


action = sys.argv[1]
if action == "setup":
    os.mkfifo("pipe")
    reserved("log", KEEP_SIZE)
    os.chown("log", 1234, 1234)
    os.mkdir("folder")
    os.symlink("log", "link")
    Path("number").write_text(str(os.stat("folder").st_ino))
elif action == "write":
    os.utime("link", (5, 5), follow_symlinks=False)
    os.utime("folder", (5, 5))
    reserved("second", KEEP_SIZE | ZERO_RANGE)
    Path("stamp").touch()
    time.sleep(1)
    Path("data").write_text("x")
    time.sleep(1)
    Path("stamp").write_text("")
    time.sleep(1)
    os.rename("data", "moved")
    file = os.open("log", os.O_WRONLY | os.O_APPEND)
    for number in range(2):
        # The space is reserved, so the write is whole.
        os.write(file, b"x" * 100)
        os.fsync(file)
        print(number, flush=True)
    Path("folder/new").touch()
else:
    count = len(sys.stdin.read().split())
    assert os.stat("log").st_size >= 100 * count
    assert stat.S_ISFIFO(os.stat("pipe").st_mode) and os.stat("log").st_uid == 1234
    assert os.stat("folder").st_ino == int(Path("number").read_text())
    if count:
        moved = os.stat("moved")
        assert moved.st_mtime < os.stat("stamp").st_mtime < moved.st_ctime
        assert os.stat("second").st_size % 100 == 0
        os.write(os.open("second", os.O_WRONLY | os.O_APPEND), b"x" * 100)
        assert os.lstat("link").st_mtime == 5
        assert (os.stat("folder").st_mtime == 5) != Path("folder/new").exists()
