"""Plants a secret that the database prints, and searches everything that squall writes for it."""

import base64
import html
import json
import urllib.parse
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from .dice import Dice
from .project import Project

#: The part of every line of a secret that is searched for. Its length is a multiple of three, as Base64 needs.
MARK = "Hush7Quince9"
WORDS = "hushed quinces"
VALUES = {
    "word": MARK,
    "signs": f"{MARK}/grün&<it's>+",
    "lines": f"{MARK}first\n{MARK}second",
    "phrase": f"{WORDS} beside old garden walls",
}
ENCODINGS: dict[str, Callable[[str], bytes]] = {
    "plain": str.encode,
    "json": lambda it: json.dumps(it).encode(),
    "python": lambda it: repr(it.encode()).encode(),
    "url": lambda it: urllib.parse.quote_plus(it).encode(),
    "html": lambda it: html.escape(it).encode(),
    "latin-1": lambda it: it.encode("latin-1"),
    "utf-16": lambda it: it.encode("utf-16-le"),
    "hex": lambda it: it.encode().hex().encode(),
    "base64": lambda it: base64.b64encode(it.encode()),
}
PLACES = ".env .env.local test.env bin/.env option url argument settings"
SOUGHT = {ENCODINGS[name](MARK) for name in ("plain", "utf-16", "hex", "base64")}
SOUGHT.add(WORDS.encode())


def plant(dice: Dice, project: Project) -> None:
    if not dice.one_in("secret", 3):
        return
    value = VALUES[dice.pick("secret-value", VALUES)]
    of_upgrade = " upgrade*8" if dice["fault"] == "upgrade" else ""
    place = dice.pick("secret-place", PLACES + of_upgrade)
    if place == "settings":
        # Only exports and traces look for secrets in the files of programs, so the database does not print this one.
        project.bug["db_password"] = MARK
        dice.pick("handed-on", "yes")
        return
    if place == "argument":
        dice.limit({"secret-value": "word", "programs": "no"})
        project.roles["db"]["command"].append(f"--password={value}")
    elif place == "url":
        login = urllib.parse.quote(value, safe="")
        project.files[".env"] = f"DATABASE_URL=store://shop:{login}@db/shop\n"
    elif place == "upgrade":
        project.top["options"]["admin_password"] = ""
        project.upgrade["admin_password"] = value
        # Another process would need the secret in a variable.
        dice.limit({"handed-on": "no"})
    elif place == "option" and dice["form"] != "compose":
        project.top["options"]["admin_password"] = value
    else:
        project.files[place.replace("option", ".env")] = f'DB_PASSWORD="{value}"\n'
    if dice["secret-value"] == "phrase":
        # The error is so long that a quotation of it ends within the secret.
        dice.limit({"secret-encoding": "plain"})
        project.bug["prints-an-error"] = "yes"
    project.print_at_start(ENCODINGS[dice.pick("secret-encoding", ENCODINGS)](value))
    dice.one_in("handed-on", 4)


def has_secret(data: bytes) -> bool:
    return any(it in data for it in SOUGHT)


def leaks(folders: Iterable[Path]) -> Iterator[Path]:
    for path in (it for folder in folders for it in folder.rglob("*")):
        is_file = path.is_file() and not path.is_symlink()
        if has_secret(bytes(path)) or is_file and has_secret(path.read_bytes()):
            yield path
