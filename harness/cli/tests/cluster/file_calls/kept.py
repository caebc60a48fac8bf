"""A store that relies on what crash states keep beside contents.

usage: kept.py setup|write|verify
"""

import ctypes
import os
import stat
import sys
from pathlib import Path

action = sys.argv[1]
if action == "setup":
    os.mkfifo("pipe")
    file = os.open("log", os.O_RDWR | os.O_CREAT)
    assert not ctypes.CDLL(None).fallocate(
        file, 1, ctypes.c_long(0), ctypes.c_long(65536)
    )
    os.chown("log", 1234, 1234)
    os.mkdir("folder")
    os.symlink("log", "link")
    Path("number").write_text(str(os.stat("folder").st_ino))
elif action == "write":
    os.utime("link", (5, 5), follow_symlinks=False)
    os.utime("folder", (5, 5))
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
        assert os.lstat("link").st_mtime == 5
        assert (os.stat("folder").st_mtime == 5) != Path("folder/new").exists()
