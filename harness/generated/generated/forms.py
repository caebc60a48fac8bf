"""Writes the same system as a description with roles, a plain one, roles with images, or a Compose file."""

import copy
import json
import re

from .dice import Dice
from .project import Map, Project

IMAGE = "store:1"
#: It has test templates too, which run unless the description has other tests.
TESTER_IMAGE = "tester:1"
#: Keys of a role that Compose has under the same name.
SHARED_KEYS = (
    "image",
    "command",
    "entrypoint",
    "user",
    "working_dir",
    "stop_signal",
    "volumes",
    "depends_on",
)


def file_name(dice: Dice) -> str:
    return "compose.yaml" if dice["form"] == "compose" else "target.yaml"


def plain_nodes(dice: Dice) -> int:
    """The database is on the first node, and applications on the others."""
    return {"0": 1, "2": 3, "3": 5}[dice["apps"]]


def description(dice: Dice, project: Project) -> Map:
    top = copy.deepcopy(project.top)
    if dice["form"] == "plain":
        return plain(dice, top)
    if project.has_images:
        for role in top["roles"].values():
            use_image(dice, role)
        if dice["way"] == "templates":
            top["roles"]["tester"]["image"] = TESTER_IMAGE
    return compose(dice, top) if dice["form"] == "compose" else top


def plain(dice: Dice, top: Map) -> Map:
    programs = []
    for name, role in top.pop("roles").items():
        on = {"db": "first", "app": "rest"}.get(name, "all")
        own = role.pop("programs", None) or [
            {"name": name, "command": role.pop("command")}
        ]
        env = {"env": role.pop("env")} if "env" in role else {}
        programs += [
            {**program, **env, "on": on} for program in own if program["command"]
        ]
        top.setdefault("ports", {}).update(role.pop("ports", {}))
        if name == "voter":
            top["ready"] = [top["ready"], role["ready"]]
        for key in role.keys() - {"count", "clients", "depends_on"}:
            top.setdefault(key, role[key])
    top.setdefault("vary", {})["nodes"] = [plain_nodes(dice)]
    return {**dict(sorted(top.items())), "programs": programs}


def use_image(dice: Dice, role: Map) -> None:
    role |= {"image": IMAGE, "volumes": ["./bug.conf:/etc/bug.conf:ro"]}
    if dice.one_in("container", 3) and not role.get("once"):
        role |= {"user": "1000", "working_dir": "/data", "stop_signal": "SIGTERM"}
        if "command" in role and "sleep" not in role["command"]:
            role["entrypoint"] = role.pop("command")


def compose(dice: Dice, top: Map) -> Map:
    if dice["sync"] == "lazy" and dice.one_in("secret-name", 3):
        # The variable's name suggests a secret, but its default still decides the conditions.
        text = re.sub(
            r'("|option\.)sync(=lazy|":|\})', r"\1key_sync\2", json.dumps(top)
        )
        top = json.loads(text)
    options = top.pop("options")
    services = {
        name: service(dice, role, options) for name, role in top.pop("roles").items()
    }
    return {"name": top.pop("name"), "services": services, "x-squall": top}


def service(dice: Dice, role: Map, options: Map) -> Map:
    made = {key: role.pop(key) for key in SHARED_KEYS if key in role}
    for key in made.keys() & {"command", "entrypoint"}:
        made[key] = [
            re.sub(
                r"\{option\.(\w+)\}", lambda it: f"${{{it[1]}:-{options[it[1]]}}}", word
            )
            for word in made[key]
        ]
    if "count" in role:
        made["deploy"] = {"replicas": role.pop("count")}
    if "restart" in role:
        made["restart"] = role.pop("restart").replace("always", "unless-stopped")
    if "client" in role.get("ports", {}):
        made["expose"] = [role.pop("ports")["client"]]
    if "command" in role.get("ready", {}) and dice.one_in("healthcheck", 2):
        made["healthcheck"] = {"test": ["CMD", *role.pop("ready")["command"]]}
    return made | ({"x-squall": role} if role else {})
