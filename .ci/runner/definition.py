"""What the modules of the runner share about the YAML of workflows and actions."""

from collections.abc import Iterable
from typing import Any

import yaml

Node = dict[str, Any]


class Unsupported(Exception):
    """The file is wrong, or uses what the runner does not imitate. No condition of a step gets past this."""


class Failed(Exception):
    """A step fails, as it would on GitHub."""

    def __init__(self, why: str, code: int = 1) -> None:
        super().__init__(why)
        self.code = code


def read_yaml(text: str, name: str) -> Node:
    try:
        node = yaml.safe_load(text)
    except yaml.YAMLError as error:
        raise Unsupported(f"{name} is no valid YAML; correct it: {error}") from None
    if not isinstance(node, dict):
        raise Unsupported(f"{name} is {node!r}; write keys with values")
    # YAML 1.1 reads the key `on` as true.
    return {"on" if key is True else key: value for key, value in node.items()}


def check_keys(node: Iterable[str], known: Iterable[str], what: str) -> None:
    """Refuses what would otherwise be ignored, because the run would then prove nothing about it."""
    names = sorted(known)
    for key in node:
        if key not in names:
            raise Unsupported(
                f"{what} has `{key}`, but the runner knows only: {', '.join(names)};"
                " correct it, or add it to .ci/runner"
            )
