"""Draws a sound storage engine with the two commands of crash states."""

from .dice import Dice
from .project import Project, outside


def draw_storage(dice: Dice) -> Project:
    layout = dice.pick("layout", "journal header rename")
    settings = {
        "layout": layout,
        "sync": dice.pick("flush", "fsync fdatasync"),
        "header": layout == "header" and dice.pick("header", "O_DSYNC O_SYNC msync"),
        "banner": dice.one_in("banner", 4) and "yes",
        "index": dice.one_in("index", 4) and "yes",
        "asserts": dice.one_in("verify-asserts", 4) and "yes",
        "library": dice.one_in("library", 4) and "yes",
        "asserts_success": dice.one_in("asserts-success", 5) and "yes",
        "records": dice.pick("records", "4 8"),
    }
    if layout == "header" and dice["records"] == "8":
        settings["batches"] = dice.one_in("batches", 2) and "yes"
    project = Project()
    project.top = {"name": "engine"}
    may_lose = dice.pick("may_lose", "no*5 power-loss kill")
    if may_lose != "no":
        project.top["may_lose"] = {"within": "2s", "by": may_lose}
    test = project.top["test"] = {
        "write": outside("write", **settings),
        "verify": outside("verify", loses_by=may_lose != "no" and may_lose, **settings),
    }
    if settings["asserts_success"]:
        test["outage"] = "is unavailable"
    if may_lose != "no":
        # Only this layout can tell damage from a loss.
        dice.limit({"layout": "rename"})
    if dice.one_in("crash-keys", 4):
        crashes = ["kill", "power-loss", "torn-write", "disk-error"]
        test |= {"crashes": crashes, "sector": 4096, "states": 2000}
    if dice.one_in("trouble", 4):
        # The engine says this when its disk fails.
        project.top["trouble"] = ["stopping:"]
    if dice.one_in("engine-setup", 5):
        project.top["setup"] = [{"command": outside("mark", file="prepared")}]
    return project
