"""Makes seeded random calls on the files of a folder, and prints each result. Usage: calls.py FOLDER SEED COUNT."""

import errno
import os
import random
import stat
import sys
from collections.abc import Callable

NAMES = ["a", "b", "d", "e", "d/a", "d/e", "e/b", "link", "link/a", "d/../a", "d/e/f"]
ENDINGS = [""] * 12 + ["/", "/."]
FLAGS = [os.O_CREAT, os.O_CREAT, os.O_EXCL, os.O_TRUNC, os.O_APPEND, os.O_NOFOLLOW]


def describe(status: os.stat_result) -> str:
    is_file = stat.S_ISREG(status.st_mode)
    return stat.filemode(status.st_mode) + (
        f" {status.st_size} {status.st_nlink}" if is_file else ""
    )


def write(path: str, flags: int) -> str:
    descriptor = os.open(path, os.O_RDWR | flags, 0o640)
    try:
        os.write(descriptor, path.encode())
        return f"{describe(os.fstat(descriptor))} {os.pread(descriptor, 99, 0)!r}"
    finally:
        os.close(descriptor)


def rename(old: str, new: str) -> None:
    # The folders `d` and `d/e` may be the machine's, which an overlay cannot rename.
    if not os.path.isdir(old) or old.rstrip("/.") not in ("d", "d/e"):
        os.rename(old, new)


def set_time(path: str, nanos: int) -> int:
    os.utime(path, ns=(0, nanos))
    return os.stat(path).st_mtime_ns


def step(chance: random.Random) -> str:
    one, other = (chance.choice(NAMES) + chance.choice(ENDINGS) for _ in range(2))
    flags, number = chance.choice(FLAGS) | chance.choice(FLAGS), chance.randrange(64)
    calls: dict[str, Callable[[], object]] = {
        "write": lambda: write(one, flags),
        "mkdir": lambda: os.mkdir(one),
        "rmdir": lambda: os.rmdir(one),
        "unlink": lambda: os.unlink(one),
        "rename": lambda: rename(one, other),
        "link": lambda: os.link(one, other),
        "symlink": lambda: os.symlink(other.replace("../", ""), one),
        "readlink": lambda: os.readlink(one),
        "stat": lambda: describe(os.stat(one)),
        "lstat": lambda: describe(os.lstat(one)),
        "list": lambda: sorted(os.listdir(one)),
        "truncate": lambda: os.truncate(one, number),
        "chmod": lambda: os.chmod(one, 0o700 | number),
        "utime": lambda: set_time(one, number),
    }
    name = chance.choice(list(calls))
    try:
        result = calls[name]()
    except OSError as error:
        result = errno.errorcode[error.errno or 0]
        # Versions of Linux check a rename's final slashes and its paths' nesting in different orders.
        if (
            name == "rename"
            and result in ("ENOTDIR", "ENOTEMPTY", "EINVAL")
            and "/" in (one[-1], other[-1])
        ):
            result = "refused"
    return f"{name} {one} {other} {flags:o}: {result}"


os.umask(0o022)
os.chdir(sys.argv[1])
generator = random.Random(int(sys.argv[2]))
print("\n".join(step(generator) for _ in range(int(sys.argv[3]))))
