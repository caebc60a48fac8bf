"""Draws a campaign: one fault, aimed where a sound system survives it and it has something to affect, and settings."""

from dataclasses import dataclass, field

from .dice import Dice
from .forms import file_name, plain_nodes
from .project import Map, Project
from .ways import WORKLOADS


@dataclass(frozen=True)
class Fault:
    limits: dict[str, str] = field(default_factory=dict)
    #: Options for a system with roles, and for a plain one.
    aimed: Map = field(default_factory=dict)
    plain: Map = field(default_factory=dict)
    #: Whether it has something to affect only when the database has started again.
    at_start: bool = False


WITH_ROLES = "roles images compose"
TRAFFIC = {"way": "client own", "apps": "1 2 3"}
WRITES = {"way": "client own"}
LINK = Fault(TRAFFIC, {"between": ["app", "db"]}, {"on": "n1"})
ON_DATABASE = Fault(WRITES, {"on": "db"}, {"on": "n1"})
SIMULATED = Fault({**WRITES, "provider": "simulated"}, {"on": "db"}, {"on": "n1"})
DISK_ERROR = Fault({**WRITES, "form": WITH_ROLES}, {"on": "db", "bounded": False})
# Nothing survives these faults, so they hit a cache.
CACHE = {"form": "roles", "apps": "3", "language": "c", "cache": "yes"}
#: Calls that change nothing, each with a role that makes it.
INPUT_CALLS = {
    "read journal": "db",
    "open journal": "db",
    "accept": "db",
    "connect": "app",
}
LOCAL = {"provider": "local"}

#: A name may go on after a slash, to tell two uses of a fault apart.
FAULTS: dict[str, Fault] = {
    "none": Fault(),
    **dict.fromkeys(
        ["kill", "pause", "stop", "restart-all", "rolling-restart", "crash-loop"],
        Fault(),
    ),
    **dict.fromkeys(
        [
            "partition",
            "flap",
            "delay",
            "loss",
            "duplicate",
            "reorder",
            "corrupt",
            "bandwidth",
            "reset",
            "half-open",
        ],
        LINK,
    ),
    "lost-reply": Fault(TRAFFIC, {"to": "db"}, {"to": "n1"}),
    "topple": Fault(
        {"members": "alike", "leader": "yes", "form": WITH_ROLES}, {"on": "voter"}
    ),
    "rotate": Fault(
        {"apps": "3", "form": WITH_ROLES, "way": "client own"}, {"on": "app"}
    ),
    **dict.fromkeys(["clock", "power-loss", "torn-write", "slow-disk"], ON_DATABASE),
    **dict.fromkeys(["disk-error", "disk-full"], DISK_ERROR),
    "disk-error/open": Fault(
        {**DISK_ERROR.limits, "provider": "simulated", "slow": "none"},
        {**DISK_ERROR.aimed, "calls": ["open"], "files": "journal", "share": 1},
        at_start=True,
    ),
    **dict.fromkeys(
        ["lost-fsync", "bit-flip", "truncate"],
        Fault(CACHE, {"on": "app", "files": "cache"}),
    ),
    "truncate/log": Fault(
        {
            "members": "alike",
            "state": "file both",
            "log": "election",
            "form": WITH_ROLES,
        },
        {"on": "voter", "files": "election.log", "bytes": 10},
    ),
    "stale-read": Fault({**CACHE, **LOCAL}, {"on": "app"}),
    "cpu": Fault({**WRITES, **LOCAL}, {"on": "db"}, {"on": "n1"}),
    "memory": Fault({**CACHE, **LOCAL}, {"on": "app"}),
    **dict.fromkeys(
        [f"failpoint-{it}" for it in ("kill", "power-loss", "torn-write", "stall")],
        SIMULATED,
    ),
    "failpoint-error": Fault(
        {**SIMULATED.limits, "form": WITH_ROLES}, DISK_ERROR.aimed
    ),
    **{
        f"failpoint-error/{call.split()[0]}": Fault(
            {**SIMULATED.limits, **TRAFFIC, "form": WITH_ROLES, "slow": "none"},
            {"on": role, "bounded": False, "before": call, "times": 1},
            at_start=True,
        )
        for call, role in INPUT_CALLS.items()
    },
    "threads": SIMULATED,
    "membership": Fault(
        {"form": "roles", "apps": "3", "membership": "yes", "sync": "fsync"},
        {"on": "app"},
    ),
    "upgrade": Fault(
        {"form": "roles plain", "copy": "write sendfile"},
        {"to": {"copy": "splice"}},
        {"to": {"copy": "splice"}},
    ),
    "maintenance": Fault({"maintenance": "yes", "side": "none idle"}),
}
#: Faults that no described system can have, with the reason.
UNDRAWN = {"restore": "it needs the built-in target etcd"}
SETTINGS = "nodes concurrency rate warm_up time_limit recovery_limit ready_limit op_timeout timing expect liveness"


def choose_fault(dice: Dice) -> None:
    """Comes before the system, which must fit the fault."""
    dice.limit(FAULTS[dice.pick("fault", FAULTS)].limits)


def aimed(dice: Dice, name: str) -> str | Map:
    options = FAULTS[name].plain if dice["form"] == "plain" else FAULTS[name].aimed
    return {name.partition("/")[0]: dict(options)} if options else name


def draw_campaign(dice: Dice, project: Project) -> None:
    is_brief = dice["trial"] == "replay"
    # A consumer that waits can take up all of a brief run, which then hardly writes.
    is_short = is_brief and dice["consumer"] != "waits"
    campaign = project.campaign = {
        "provider": dice["provider"],
        "seed": int(dice["seed"]),
        "targets": [file_name(dice)],
        "warm_up": "1s",
        "time_limit": "3s"
        if is_short
        else "40s"
        if dice["delay"] == "15000"
        else "14s",
        "rate": 100 if dice["workload"] == "mix" else 30 if is_brief else 60,
        "recovery_limit": "30s",
        "faults": [aimed(dice, dice["fault"])],
        "timing": {"on": "1s", "off": "2s", "min": "500ms", "max": "3s"},
    }
    if project.upgrade:
        upgrade = campaign["faults"][0]["upgrade"]
        upgrade["to"] = upgrade["to"] | project.upgrade
    if dice["form"] == "plain":
        campaign["nodes"] = plain_nodes(dice)
    if dice["way"] == "client":
        campaign["workloads"] = [{dice["workload"]: WORKLOADS[dice["workload"]]}]
    if dice["workload"] == "isolation":
        campaign["concurrency"] = 4
    if FAULTS[dice["fault"]].at_start:
        campaign["schedule"] = [
            {"at": "1s", "for": "200ms", "fault": {"kill": {"on": "db"}}},
            {"at": "1100ms", "for": "2s", "fault": campaign["faults"][0]},
        ]
        campaign["faults"] = ["none"]
    if not is_brief:
        add_schedule(dice, campaign)
        add_amendment(dice, campaign)
        add_settings(dice, campaign)


def add_amendment(dice: Dice, campaign: Map) -> None:
    """Gives the main phase its length by an amendment, which also adds a short pause."""
    # The few operations of `isolation` may all miss so short a pause, which makes the run unknown.
    may_pause = dice["provider"] == "simulated" and dice["workload"] != "isolation"
    if may_pause and dice.one_in("amendment", 8):
        pause = {"at": "50ms", "for": "20ms", "fault": aimed(dice, "pause")}
        amendment = {"add": [pause], "end": campaign["time_limit"]}
        campaign["provider"] = {"simulated": {"amendment": amendment}}
        campaign["time_limit"] = "50s"


def add_schedule(dice: Dice, campaign: Map) -> None:
    # A single pause has no effect on a node that another fault has stopped, which makes the run unknown.
    is_harmless = dice["fault"] == "none" or FAULTS[dice["fault"]] is LINK
    if dice["workload"] == "isolation" or not is_harmless:
        return
    pause = {"fault": "pause", "for": "300ms"}
    steps: dict[str, Map] = {
        "every": {"at": "1s", "every": "4s", **pause},
        "plan": {"at": "2s", "plan": {"nodes": [0]}, **pause},
    }
    if dice["way"] in ("client", "own"):
        steps["operations"] = {
            "after": {"ok_operations": 70, "delay": "100ms"},
            "times": 1,
            **pause,
        }
    if dice["members"] != "none" and dice["state"] != "file":
        steps["log"] = {"after": {"log": "became leader"}, "on": "writer", **pause}
    if dice["leader"] == "yes":
        steps["leader"] = {"after": {"event": "leader-change"}, **pause}
    step = dice.pick("schedule", ["none*8", *steps])
    if step != "none":
        campaign["schedule"] = [steps[step]]


def add_settings(dice: Dice, campaign: Map) -> None:
    """Keys that must not change the verdict."""
    groups: dict[str, Map] = {
        "limits": {
            "op_timeout": "3s",
            "ready_limit": "40s",
            "concurrency": 6,
            "liveness": "fail",
            "expect": "valid",
        },
        "store": {
            "name": "nightly",
            "store": "results",
            "keep": "failures",
            "store_limit": "1GiB",
        },
        "mixing": {"swarm": True, "lanes": 1},
        "watchdog": {"watchdog": dice.pick("watchdog-delay", "500ms*3 10s")},
        "stop": {"stop_on_anomaly": True},
        "repeat": {"repeat": 2, "parallel": 2},
    }
    if dice["provider"] == "local":
        groups["pcap"] = {"pcap": True}
    for name, keys in groups.items():
        if dice.one_in(f"campaign-{name}", 20 if name == "repeat" else 6):
            campaign |= {**keys, **campaign}
    if (
        dice["way"] == "client"
        and dice["fault"] not in ("none", "restart-all")
        and dice.one_in("selection", 3)
    ):
        own = {"target": file_name(dice), "workload": dice["workload"]}
        campaign["faults"].append("restart-all")
        campaign["exclude"] = [{**own, "faults": "restart-all"}]
        moved = {key: campaign.pop(key) for key in SETTINGS.split() if key in campaign}
        campaign["overrides"] = [
            {**own, "faults": dice["fault"].partition("/")[0], "set": moved}
        ]
