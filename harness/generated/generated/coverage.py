"""Compares what the generator draws with what the binary offers, so that nothing is added without being drawn."""

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .campaigns import UNDRAWN
from .pair import draw_pair
from .project import Map
from .ways import IMPLIED

PAIRS = 4000
#: Keys that no generated system can have, with the reason.
ELSEWHERE = "the nodes would be on other machines, or speak Maelstrom's protocol"
EXEMPT = {
    f"campaign Provider.{name}": ELSEWHERE for name in ("ssh", "attach", "maelstrom")
}


def keys_in(value: Any, node: Map, schema: Map, owner: str = "") -> Iterator[str]:
    """The keys of the schema that a document uses, as `Definition.key`. With `...` as the value, all its keys."""
    if "$ref" in node:
        name = node["$ref"].rsplit("/", 1)[1]
        if value is not ...:
            yield from keys_in(value, schema["definitions"][name], schema, name)
        return
    for branch in [
        *node.get("allOf", []),
        *node.get("anyOf", []),
        *node.get("oneOf", []),
    ]:
        yield from keys_in(value, branch, schema, owner)
    properties = node.get("properties", {})
    if value is ...:
        yield from (f"{owner}.{key}" for key in properties)
    elif isinstance(value, str) and value in properties:
        # A name without options stands for `{name: {}}`.
        yield f"{owner}.{value}"
    elif isinstance(value, list) and isinstance(node.get("items"), dict):
        for item in value:
            yield from keys_in(item, node["items"], schema, owner)
    elif isinstance(value, dict):
        for key, item in value.items():
            if key in properties:
                yield f"{owner}.{key}"
            child = properties.get(key, node.get("additionalProperties"))
            if isinstance(child, dict):
                yield from keys_in(item, child, schema, owner)


def listed(squall: Path, what: str) -> set[str]:
    done = subprocess.run(
        [squall, "list", what, "--format", "json"], check=True, capture_output=True
    )
    items = json.loads(done.stdout)["items"]
    # Maelstrom's workloads need its nodes, which have no description.
    return {
        f"{what} {it['name']}"
        for it in items
        if it.get("kind") != "workloads of Maelstrom"
    }


def undrawn(squall: Path, schemas: Path) -> list[str]:
    """The keys, faults and workloads that no sound twin of the first seeds has."""
    loaded = {
        it: json.loads((schemas / f"{it}.schema.json").read_text())
        for it in ("target", "campaign")
    }
    missing = listed(squall, "faults") | listed(squall, "workloads")
    for kind, schema in loaded.items():
        for owner, node in [("", schema), *schema["definitions"].items()]:
            missing |= {f"{kind} {key}" for key in keys_in(..., node, schema, owner)}
    missing -= EXEMPT.keys() | {f"faults {name}" for name in UNDRAWN}
    role_keys = loaded["target"]["definitions"]["Role"]["properties"]
    for seed in range(PAIRS):
        if not missing:
            break
        pair = draw_pair(seed, {})
        workload = IMPLIED.get(pair.dice["way"], pair.dice["workload"])
        missing -= {f"faults {pair.dice['fault']}", f"workloads {workload}"}
        for name, document in pair.documents(pair.sound).items():
            kind = name.removesuffix(".yaml")
            if kind in loaded:
                missing -= {
                    f"{kind} {key}"
                    for key in keys_in(document, loaded[kind], loaded[kind])
                }
        # A plain description is one role, so its keys are those of a role.
        missing -= {
            f"target .{key}" for key in role_keys if f"target Role.{key}" not in missing
        }
    return sorted(missing)
