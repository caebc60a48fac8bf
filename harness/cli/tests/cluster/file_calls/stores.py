"""Stores that are correct on Linux by unusual means, and some that are not.

usage: stores.py KIND write|verify|serve
"""

import contextlib
import ctypes
import mmap
import os
import sys
import time
from pathlib import Path

LIBC = ctypes.CDLL(None, use_errno=True)
LIBC.mmap.restype = ctypes.c_void_p
FOLDER = os.open(".", os.O_RDONLY)
PAGE, COUNT, MAP_FIXED = mmap.PAGESIZE, 3, 0x10
MAPPINGS = []


def unnamed(number):
    """The flush of a file saves the name that it has just got."""
    file = os.open(".", os.O_TMPFILE | os.O_RDWR)
    os.write(file, b"record")
    os.fsync(file)
    os.link(f"/proc/self/fd/{file}", f"r{number}", dst_dir_fd=FOLDER)
    os.fsync(file)


def flushed(name, data):
    file = os.open(name, os.O_RDWR | os.O_CREAT | os.O_TRUNC)
    os.write(file, data)
    os.fsync(file)
    os.fsync(FOLDER)
    return file


def punched(number):
    """Giving back space beyond the end does not change the length."""
    file = flushed(f"r{number}", b"record")
    assert not LIBC.fallocate(file, 3, ctypes.c_long(PAGE), ctypes.c_long(15 * PAGE))


def adjacent(number):
    """One `msync` covers the mappings of two files."""
    files = [flushed(name, bytes(6)) for name in ("other", f"r{number}")]
    start = LIBC.mmap(None, 2 * PAGE, 0, mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS, -1, 0)
    for place, file in enumerate(files):
        address = ctypes.c_void_p(start + place * PAGE)
        LIBC.mmap(address, PAGE, 3, mmap.MAP_SHARED | MAP_FIXED, file, 0)
        ctypes.memmove(address, b"record", 6)
    assert not LIBC.msync(ctypes.c_void_p(start), 2 * PAGE, 4)


def cleared(number):
    """A punched hole is saved with the names that follow it."""
    file = flushed(f"r{number}", b"x" * PAGE + b"record")
    assert not LIBC.fallocate(file, 3, ctypes.c_long(0), ctypes.c_long(PAGE))
    flushed(f"marker{number}", b"")


def synced(number):
    """`syncfs` saves the stores to a mapping."""
    MAPPINGS.append(mmap.mmap(flushed(f"r{number}", bytes(200 * PAGE + 6)), 0))
    MAPPINGS[-1][:] = bytes(200 * PAGE) + b"record"
    assert not LIBC.syncfs(FOLDER)


def sealed(number):
    """A file is complete if it is read-only, or older than today."""
    file = flushed(f"r{number}", b"record")
    os.fchmod(file, 0o444)
    os.utime(file, (5, 5))


def hasty(number):
    """Wrong: a file has its name before it has its mode."""
    file = flushed("new", b"record")
    os.rename("new", f"r{number}")
    os.fchmod(file, 0o444)


def retrying(number):
    """Wrong too: it repeats a failed flush. The unused mapping must not hide that."""
    file = flushed(f"r{number}", b"unused")
    MAPPINGS.append(mmap.mmap(file, 0))
    os.pwrite(file, b"record", 0)
    try:
        os.fsync(file)
    except OSError:
        os.fsync(file)


def after_a_library(number, flush):
    """A library writes a record and ignores the error of its flush. `flush` gets a descriptor of each of the two."""
    own = flushed(f"r{number}", b"unused")
    library = os.open(f"r{number}", os.O_RDWR)
    os.pwrite(library, b"record", 0)
    with contextlib.suppress(OSError):
        os.fsync(library)
    flush(own, library)


def doubting(number):
    """A descriptor that was open all the time hears of the error too."""
    after_a_library(number, lambda own, _: os.fsync(own))


def doubting_all(number):
    """So does `syncfs`."""
    after_a_library(number, lambda own, _: LIBC.syncfs(own) and sys.exit(1))


def reopening(number):
    """Wrong: a new descriptor hears of no error, although it has the number of an old one."""

    def flush(own, _):
        os.close(own)
        os.fsync(os.open(f"r{number}", os.O_RDWR))

    after_a_library(number, flush)


def unsealing(number):
    """Wrong too: its `verify` leaves modes that it does not accept."""
    sealed(number)


def verify(numbers):
    for number in numbers:
        assert Path(f"r{number}").read_bytes().lstrip(b"\0") == b"record", number
    for file in Path().glob("r*"):
        is_sealed = not file.stat().st_mode & 0o200, file.stat().st_mtime == 5
        assert kind != "hasty" or is_sealed[0], file
        if kind == "unsealing" and file.name[1:] in numbers:
            assert is_sealed[0], file
            file.chmod(0o644)
        assert not any(is_sealed) or file.read_bytes() == b"record", file
        assert all(is_sealed) or kind != "sealed" or file.name[1:] not in numbers, file


kind, action = sys.argv[1:]
add = globals()[kind]
if action == "write":
    for number in range(COUNT):
        add(number)
        print(number, flush=True)
elif action == "verify":
    verify(sys.stdin.read().split())
else:
    # One record for each life. The count outlives the power loss, because it is not on the faulty disk.
    count = Path("/tmp/count")
    number = len(count.read_bytes()) if count.exists() else 0
    verify(range(number))
    add(number)
    count.write_bytes(bytes(number + 1))
    Path("/tmp/done").touch()
    time.sleep(1000)
