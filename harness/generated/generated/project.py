"""A user's folder: a description, perhaps a campaign, and the programs."""

import json
import re
from dataclasses import dataclass, field
from typing import Any

Map = dict[str, Any]


@dataclass
class Project:
    has_images: bool = False
    #: The description with roles. `forms` rewrites it as a plain one or a Compose file.
    top: Map = field(default_factory=lambda: {"name": "shop", "roles": {}})
    campaign: Map = field(default_factory=dict)
    #: The content of `bug.conf`, which every part of the native program reads.
    bug: dict[str, str] = field(default_factory=dict)
    #: Files of `build.Programs` that the folder needs, besides the native program.
    programs: set[str] = field(default_factory=set)
    #: More files of the folder, by name.
    files: dict[str, str] = field(default_factory=dict)
    #: Arguments of `squall run` and `squall hunt` that the system needs.
    flags: list[str] = field(default_factory=list)
    #: More options that an upgrade changes.
    upgrade: Map = field(default_factory=dict)

    @property
    def roles(self) -> dict[str, Map]:
        roles: dict[str, Map] = self.top["roles"]
        return roles

    def store(self, part: str, **settings: object) -> list[str]:
        """A command on a node."""
        if not self.has_images:
            return outside(part, **settings)
        return ["/bin/store", part, *words(settings), "conf=/etc/bug.conf"]

    def data(self, name: str) -> str:
        """The path below the data directory of a file in a program's working directory."""
        return f"data/{name}" if self.has_images else name

    def print_at_start(self, line: bytes) -> None:
        """The database gets each half of a byte as a letter, so that `bug.conf` itself has no secret."""
        self.bug["prints"] = "".join(chr(ord("a") + int(it, 16)) for it in line.hex())

    def vary(self, key: str) -> Map:
        values: Map = self.top.setdefault("vary", {}).setdefault(key, {})
        return values


def words(settings: Map) -> list[str]:
    return [f"{name}={value}" for name, value in settings.items() if value]


def outside(part: str, **settings: object) -> list[str]:
    """A command that sees the project's folder."""
    return ["{dir}/bin/store", part, *words(settings), "conf={dir}/bug.conf"]


def yaml(value: Any, indent: str = "") -> str:
    """Block style for maps that are too long for a line."""
    line = flow(value)
    if isinstance(value, dict) and (not indent or len(line) > 100):
        lines = (
            f"\n{indent}{flow(key)}:{yaml(item, indent + '  ')}"
            for key, item in value.items()
        )
        return "".join(lines)
    return " " + line


def flow(value: Any) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{flow(k)}: {flow(v)}" for k, v in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(flow, value)) + "]"
    is_word = isinstance(value, str) and re.fullmatch(r"[a-zA-Z][\w./=-]*", value)
    if is_word and value not in ("yes", "no", "true", "false", "null"):
        return str(value)
    return json.dumps(value)
