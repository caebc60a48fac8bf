"""Uses locks, inotify, file times and programs in a folder, and prints what it observes. Usage: features.py FOLDER."""

import ctypes
import errno
import fcntl
import os
import struct
import subprocess
import sys
import time
from collections.abc import Callable

ALL_EVENTS = 0xFFF


def wait_for_lock(name: str, lock: Callable[[int, int], object]) -> None:
    """A child takes the lock and ends without releasing it, while the parent waits."""
    ready, tell = os.pipe()
    if (child := os.fork()) == 0:
        held = os.open(name, os.O_RDWR | os.O_CREAT)
        lock(held, fcntl.LOCK_EX)
        os.write(tell, b"!")
        time.sleep(0.1)
        os.write(held, b"written under the lock")
        os._exit(0)
    os.read(ready, 1)
    with open(name, "r+b") as file:
        lock(file.fileno(), fcntl.LOCK_EX)
        print(name, file.read())
    os.waitpid(child, 0)


def lock_description(descriptor: int, _: int) -> None:
    fcntl.fcntl(
        descriptor,
        fcntl.F_OFD_SETLKW,
        struct.pack("hhqqi4x", fcntl.F_WRLCK, 0, 0, 0, 0),
    )


def deadlock() -> None:
    """Two processes each hold one byte and want the other's. Exactly one of them is refused."""
    file = os.open("deadlock", os.O_RDWR | os.O_CREAT)
    ready, tell = os.pipe()

    def is_refused(byte: int) -> bool:
        try:
            fcntl.lockf(file, fcntl.LOCK_EX, 1, byte)
        except OSError as error:
            return error.errno == errno.EDEADLK
        finally:
            fcntl.lockf(file, fcntl.LOCK_UN)
        return False

    fcntl.lockf(file, fcntl.LOCK_EX, 1, 0)
    if (child := os.fork()) == 0:
        fcntl.lockf(file, fcntl.LOCK_EX, 1, 1)
        os.write(tell, b"!")
        os._exit(is_refused(0))
    os.read(ready, 1)
    holder = fcntl.fcntl(
        file, fcntl.F_GETLK, struct.pack("hhqqi4x", fcntl.F_WRLCK, 0, 1, 1, 0)
    )
    print("the child holds it:", struct.unpack("hhqqi4x", holder)[4] == child)
    print(
        "refused:", is_refused(1) + os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    )


def events() -> None:
    libc = ctypes.CDLL(None)
    os.mkdir("watched")
    instance = libc.inotify_init()
    libc.inotify_add_watch(instance, b"watched", ALL_EVENTS)
    with open("watched/new", "wb") as file:
        file.write(b"text")
    os.chmod("watched/new", 0o600)
    os.rename("watched/new", "watched/moved")
    os.unlink("watched/moved")
    os.mkdir("watched/folder")
    os.rmdir("watched/folder")
    os.rmdir("watched")
    data = os.read(instance, 4096)
    while data:
        watch, mask, cookie, length = struct.unpack_from("iIII", data)
        print(watch, hex(mask), cookie != 0, data[16 : 16 + length].rstrip(b"\0"))
        data = data[16 + length :]


def times() -> None:
    os.mkdir("timed")
    with open("timed/topicgroups.db", "wb", buffering=0) as file:
        for path in ("timed", "timed/topicgroups.db"):
            os.utime(path, (1, 2))
        before = time.time() - 0.1
        file.write(b"text")
    print(
        "the file is new:",
        before < os.stat("timed/topicgroups.db").st_mtime <= time.time(),
        os.stat("timed").st_mtime,
    )
    os.unlink("timed/topicgroups.db")
    print(
        "the folder is new:",
        before < os.stat("timed").st_mtime <= time.time(),
        os.stat("timed").st_atime,
    )


def programs() -> None:
    with open("script", "w") as file:
        file.write(
            '#!/bin/sh -e\necho "$0" "$@"; cp -a script copy; ls -l copy | cut -c-10\n'
        )
    os.chmod("script", 0o751)
    print(subprocess.check_output(["./script", "one", "two"]))
    memory = os.memfd_create("code")
    print(os.pwritev(memory, [b"one", b"two"], 2, os.RWF_DSYNC), os.pread(memory, 9, 0))
    with open("script", "rb") as source, open("part", "w+b") as part:
        print(
            os.copy_file_range(source.fileno(), part.fileno(), 7, 2),
            os.pread(part.fileno(), 99, 0),
        )


os.chdir(sys.argv[1])
wait_for_lock("flock", fcntl.flock)
wait_for_lock("lockf", fcntl.lockf)
wait_for_lock("description", lock_description)
deadlock()
times()
programs()
events()
