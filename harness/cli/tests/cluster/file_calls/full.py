"""Prepares files, waits for a full disk, and prints what calls on them return.

With the argument `fill` it fills the disk itself.
"""

import contextlib
import ctypes
import errno
import mmap
import os
import sys
import time

LIBC = ctypes.CDLL(None, use_errno=True)
SIZE = 65536
DATA = b"x" * SIZE
KEEP_SIZE, PUNCH_HOLE = 1, 2
MAPPINGS = []
SPARE = (f"other{number}" for number in range(4200))


def allocate(file, mode, size):
    if LIBC.fallocate(file, mode, ctypes.c_long(0), ctypes.c_long(size)):
        raise OSError(ctypes.get_errno(), "")


def written(name):
    file = os.open(name, os.O_RDWR | os.O_CREAT)
    os.write(file, DATA)
    return file


def append(file):
    return os.pwrite(file, DATA[:4096], SIZE)


def nothing(file):
    return file


def extend(file):
    os.ftruncate(file, 4 * SIZE)


def reserve(file):
    allocate(file, KEEP_SIZE, 4 * SIZE)


def punch(file):
    allocate(file, KEEP_SIZE | PUNCH_HOLE, SIZE)


def store(file):
    extend(file)
    MAPPINGS.append(mmap.mmap(file, 0))
    MAPPINGS[0][SIZE] = 1


# What is done to a written file before the disk is full, and afterwards.
CASES = {
    "append": (nothing, append),
    "overwrite": (nothing, lambda file: os.pwrite(file, DATA, 0)),
    "overwrite and append": (nothing, lambda file: os.pwrite(file, DATA * 2, 0)),
    "extend": (nothing, extend),
    "write into a hole": (extend, append),
    "write into a punched hole": (punch, lambda file: os.pwrite(file, DATA, 0)),
    "write into a mapped page": (store, append),
    "reserve": (nothing, reserve),
    "reserve a hole": (extend, lambda file: allocate(file, 0, 4 * SIZE)),
    "append to reserved": (reserve, append),
    "removed": (lambda _: os.unlink("removed"), append),
    "free blocks": (nothing, lambda _: os.statvfs(".").f_bavail),
    "free blocks of a file": (nothing, lambda file: os.fstatvfs(file).f_bavail),
}


def fill(file):
    """Writing back frees blocks that ext4 had reserved, so this takes rounds."""
    size = None
    while size != (size := os.fstat(file).st_size):
        LIBC.syncfs(file)
        with contextlib.suppress(OSError):
            while True:
                os.write(file, DATA[:4096])
    # The last blocks may be too few for another extent of that file, and enough for a new one.
    with contextlib.suppress(OSError):
        for name in SPARE:
            with open(name, "ab", buffering=0) as spare:
                spare.write(DATA[:4096])


def wait_until_full(file):
    with contextlib.suppress(OSError):
        while True:
            os.write(file, DATA[:4096])
            time.sleep(0.02)


files = {name: written(name) for name in [*CASES, "filler"]}
for name, (prepare, _) in CASES.items():
    prepare(files[name])
# More files than a disk keeps unflushed.
for number in range(4200):
    other = os.open(f"other{number}", os.O_WRONLY | os.O_CREAT)
    os.ftruncate(other, 0)
    os.close(other)
os.close(os.open("done", os.O_CREAT))
for name, (_, call) in CASES.items():
    (fill if sys.argv[1:] == ["fill"] else wait_until_full)(files["filler"])
    try:
        result = call(files[name])
    except OSError as error:
        result = errno.errorcode[error.errno]
    print(f"call {name}: {result}")
