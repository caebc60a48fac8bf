"""`change` makes random changes in the working directory, seeded by the host name. `show` prints what is there."""

import contextlib
import ctypes
import mmap
import os
import random
import shutil
import socket
import sys
import time
import zlib
from collections.abc import Callable
from pathlib import Path

FILES = ["a", "b", "live/a", "live/b", "next/a", "live/../c"]
FOLDERS = [".", "live", "next"]
PAGE = 4096


def with_file(path: str, flags: int, action: Callable[[int], object]) -> None:
    descriptor = os.open(path, flags)
    try:
        action(descriptor)
    finally:
        os.close(descriptor)


def store(descriptor: int, data: bytes, offset: int, flush: str) -> None:
    """Writes through a mapping."""
    if os.fstat(descriptor).st_size < 3 * PAGE:
        os.ftruncate(descriptor, 3 * PAGE)
    with mmap.mmap(descriptor, 0) as memory:
        memory[offset : offset + len(data)] = data
        if flush == "msync":
            memory.flush()
        elif flush == "fsync":
            os.fsync(descriptor)
        os.pwrite(descriptor, b"written", offset // 2)
        memory[offset // 2 + 9] = data[0]


def store_after_mprotect(descriptor: int, data: bytes) -> None:
    """Writes through a mapping that was read-only at first."""
    libc = ctypes.CDLL(None)
    libc.mmap.restype = ctypes.c_void_p
    address = ctypes.c_void_p(
        libc.mmap(
            None, PAGE, mmap.PROT_READ, mmap.MAP_SHARED, descriptor, ctypes.c_long(0)
        )
    )
    libc.mprotect(address, PAGE, mmap.PROT_READ | mmap.PROT_WRITE)
    ctypes.memmove(address, data, min(len(data), os.fstat(descriptor).st_size))
    libc.munmap(address, PAGE)


def swap_folders() -> None:
    if os.path.isdir("next"):
        shutil.rmtree("live", ignore_errors=True)
        os.rename("next", "live")


def step(chance: random.Random) -> None:
    path, other, folder = (
        chance.choice(FILES),
        chance.choice(FILES),
        chance.choice(FOLDERS),
    )
    data, offset = (
        chance.randbytes(chance.randrange(1, 600)),
        chance.randrange(2 * PAGE),
    )
    flags = (
        os.O_RDWR
        | os.O_CREAT
        | chance.choice([0, 0, 0, os.O_TRUNC, os.O_APPEND, os.O_DSYNC])
    )
    flush = chance.choice(["msync", "fsync", "", ""])
    changes: list[tuple[int, Callable[[], object]]] = [
        (8, lambda: with_file(path, flags, lambda file: os.write(file, data))),
        (
            5,
            lambda: with_file(
                path, os.O_RDWR, lambda file: store(file, data, offset, flush)
            ),
        ),
        (
            2,
            lambda: with_file(
                path, os.O_RDWR, lambda file: store_after_mprotect(file, data)
            ),
        ),
        (3, lambda: with_file(path, os.O_RDWR, os.fsync)),
        (3, lambda: with_file(path, os.O_RDWR, os.fdatasync)),
        (1, lambda: with_file(folder, os.O_RDONLY, os.fsync)),
        (3, lambda: os.mkdir(folder)),
        (3, lambda: os.rename(path, other)),
        (1, lambda: os.link(path, other)),
        (2, lambda: os.unlink(path)),
        (1, lambda: os.truncate(path, offset)),
        (1, swap_folders),
    ]
    with contextlib.suppress(FileNotFoundError, FileExistsError):
        chance.choices(
            [change for _, change in changes], [weight for weight, _ in changes]
        )[0]()


def describe(path: Path) -> str:
    return (
        f"{path}/"
        if path.is_dir()
        else f"{path}:{path.stat().st_size}:{zlib.crc32(path.read_bytes()):x}"
    )


if sys.argv[1] == "change":
    generator = random.Random(socket.gethostname())
    for _ in range(generator.randrange(20, 120)):
        step(generator)
else:
    print("files:", *map(describe, sorted(Path().rglob("*"))), flush=True)
    with socket.create_server(("", 7000)):
        time.sleep(600)
