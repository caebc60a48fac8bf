"""Makes seeded sequences of file calls in the current folder, and prints what each returns.

usage: sequences.py FIRST_SEED COUNT [attributes]
"""

import ctypes
import errno
import os
import random
import stat
import sys
import zlib

LIBC = ctypes.CDLL(None, use_errno=True)
NAMES = ["a", "b", "c", "d", "d/a", "d/e"]
SIZES = [0, 1, 100, 4096, 5000, 20000]
FLAGS = [os.O_RDWR | os.O_CREAT] * 3 + [
    os.O_RDONLY,
    os.O_RDONLY,
    os.O_PATH | os.O_NOFOLLOW,
    os.O_RDWR | os.O_TRUNC,
    os.O_WRONLY | os.O_APPEND,
    os.O_RDWR | os.O_CREAT | os.O_EXCL,
]
UNNAMED = os.O_TMPFILE | os.O_RDWR
KEEP_SIZE, PUNCH_HOLE, FOLLOW = 1, 2, 0x400


def checked(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), "")


def shown(about):
    # File systems differ in the size of a folder, and in whether its subfolders count as links.
    if stat.S_ISDIR(about.st_mode):
        return "folder", about.st_nlink > 0
    return oct(about.st_mode), about.st_nlink, about.st_size


def step(dice, top, files):
    """Draws a call. Returns its description, and a function that makes it."""
    one, other = dice.choice(NAMES), dice.choice(NAMES)
    slot, size, offset = dice.randrange(3), dice.choice(SIZES), dice.choice(SIZES)
    flags, mode = (
        dice.choice(FLAGS),
        dice.choice([0, KEEP_SIZE, KEEP_SIZE | PUNCH_HOLE]),
    )
    file, both = files[slot], {"src_dir_fd": top, "dst_dir_fd": top}
    own = f"/proc/self/fd/{file}"

    def keep(opened):
        files[slot] = opened
        os.close(file)

    def allocate():
        checked(LIBC.fallocate(file, mode, ctypes.c_long(offset), ctypes.c_long(size)))

    def rename(how):
        checked(LIBC.renameat2(top, one.encode(), top, other.encode(), how))

    calls = {
        "open": lambda: keep(os.open(one, flags, 0o644, dir_fd=top)),
        "open twice": lambda: os.close(os.open(one, flags, 0o644, dir_fd=top)),
        "open again": lambda: keep(os.open(own, os.O_RDONLY)),
        "open below": lambda: os.close(os.open("a", flags, 0o644, dir_fd=file)),
        "open unnamed": lambda: keep(os.open("d", UNNAMED, 0o640, dir_fd=top)),
        "write": lambda: os.write(file, bytes([slot + 1]) * size),
        "pwrite": lambda: os.pwrite(file, b"p" * size, offset),
        "read": lambda: zlib.crc32(os.pread(file, 50000, 0)),
        "truncate": lambda: os.ftruncate(file, size),
        "allocate": allocate,
        "fsync": lambda: os.fsync(file),
        "link": lambda: os.link(one, other, **both, follow_symlinks=False),
        "link open": lambda: checked(
            LIBC.linkat(top, own.encode(), top, other.encode(), FOLLOW)
        ),
        "symlink": lambda: os.symlink("b", one, dir_fd=top),
        "unlink": lambda: os.unlink(one, dir_fd=top),
        "rename": lambda: rename(0),
        "rename if free": lambda: rename(1),
        "exchange": lambda: rename(2),
        "mkdir": lambda: os.mkdir(one, dir_fd=top),
        "rmdir": lambda: os.rmdir(one, dir_fd=top),
        "list": lambda: sorted(os.listdir(file)),
        "chmod": lambda: os.fchmod(file, 0o750),
        "utime": lambda: os.utime(file, (size, size)) or os.fstat(file).st_mtime,
        "fstat": lambda: shown(os.fstat(file)),
        "lstat": lambda: shown(os.lstat(one, dir_fd=top)),
    }
    calls["get attribute"] = lambda: os.getxattr(f"/proc/self/fd/{top}/{one}", "user.z")
    calls["remove attribute"] = lambda: os.removexattr(file, "user.z")
    calls["list attributes"] = lambda: sorted(
        it for it in os.listxattr(file) if it.startswith("user.")
    )
    if has_attributes:
        key, value = dice.choice(["user.x", "user.y"]), b"v" * (size % 300)
        calls |= {
            f"set {key}": lambda: os.setxattr(file, key, value),
            f"set {key} if": lambda: os.setxattr(file, key, value, slot),
            f"get {key}": lambda: len(os.getxattr(file, key)),
            f"remove {key}": lambda: os.removexattr(file, key),
        }
    name = dice.choice(
        [*calls, "open", "open", "fstat", "fstat", "link", "unlink", "rename"]
    )
    return (
        f"{name} ({one} {other}, slot {slot}, {size} at {offset}, {flags:o} {mode})",
        calls[name],
    )


def sequence(seed):
    dice = random.Random(seed)
    os.makedirs(f"{seed}/d")
    top = os.open(str(seed), os.O_RDONLY)
    files = [os.open(name, FLAGS[0], 0o644, dir_fd=top) for name in "ab"]
    files.append(os.open("d", os.O_RDONLY, dir_fd=top))
    for number in range(40):
        text, call = step(dice, top, files)
        try:
            result = call()
        except OSError as error:
            result = errno.errorcode[error.errno]
        print(f"call {seed}.{number} {text}: {result}")
    for file in [top, *files]:
        os.close(file)


os.umask(0o022)
first, count = map(int, sys.argv[1:3])
has_attributes = "attributes" in sys.argv
for seed in range(first, first + count):
    sequence(seed)
