"""Reads rustdoc's JSON and finds every public path, following re-exports across crates."""

import json
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

Json = dict[str, Any]
# An item's kind and the path where it is defined. Unlike ids, this is equal in all crates.
Key = tuple[str, str]

FORMAT_VERSION = 57
# What is outside the promise: modules of this name, and crates whose documentation has this sentence.
INTERNAL_MODULE = "internal"
INTERNAL_CRATE = "This crate is internal."
# rustdoc drops the `r#` of keywords that are used as names.
RAW_NAMES = {"gen": "r#gen"}


def tagged(value: Json | str) -> tuple[str, Any]:
    """Splits a serialized Rust enum into its variant and its content."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


class Crate:
    """The rustdoc JSON of one crate."""

    def __init__(self, file: Path) -> None:
        doc = json.loads(file.read_text())
        if doc["format_version"] != FORMAT_VERSION:
            found = doc["format_version"]
            raise SystemExit(f"{file} has format {found}, not {FORMAT_VERSION}: use Rust 1.95")
        self.items: dict[int, Json] = {int(i): item for i, item in doc["index"].items()}
        self.keys: dict[int, Key] = {int(i): (p["kind"], "::".join(p["path"])) for i, p in doc["paths"].items()}
        self.root = self.items[doc["root"]]
        self.name: str = self.root["name"]
        self.is_internal = INTERNAL_CRATE in (self.root["docs"] or "")


@dataclass
class Export:
    """A public item and all of its paths. An item of a third-party crate has no `item`."""

    crate: Crate
    item: Json | None
    paths: list[str] = field(default_factory=list)

    @property
    def path(self) -> str:
        """The shortest path, preferably in the crate that defines the item."""
        own = f"{self.crate.name}::"
        return min(self.paths, key=lambda p: (not p.startswith(own), p.count("::"), p))


class Api:
    """The public items of a set of crates."""

    def __init__(self, files: Iterable[Path]) -> None:
        self.crates = [crate for crate in map(Crate, sorted(files)) if not crate.is_internal]
        self.exports: dict[Key, Export] = {}
        self._defined = {
            crate.keys[i]: (crate, item)
            for crate in self.crates
            for i, item in crate.items.items()
            if i in crate.keys and item["crate_id"] == 0
        }
        for crate in self.crates:
            self._walk(crate, crate.root, crate.name)

    def _walk(self, crate: Crate, module: Json, prefix: str) -> None:
        for name, key in self._children(crate, module):
            if name == INTERNAL_MODULE and key[0] == "module":
                continue
            owner, item = self._defined.get(key, (crate, None))
            path = f"{prefix}::{RAW_NAMES.get(name, name)}"
            self.exports.setdefault(key, Export(owner, item)).paths.append(path)
            if item and key[0] == "module":
                self._walk(owner, item, path)

    def _children(self, crate: Crate, parent: Json) -> Iterator[tuple[str, Key]]:
        kind, inner = tagged(parent["inner"])
        for child in inner["variants" if kind == "enum" else "items"]:
            item = crate.items[child]
            use = item["inner"].get("use")
            if use is None:
                yield item["name"], crate.keys[child]
            elif not use["is_glob"]:
                # rustdoc has no entry for an item of a hidden module, so only its re-exported path is pinned.
                yield use["name"], crate.keys.get(use["id"], ("hidden", f"{crate.name}::{use['source']}"))
            elif use["id"] in crate.items:
                yield from self._children(crate, crate.items[use["id"]])
            else:
                yield from self._children(*self._defined[crate.keys[use["id"]]])
