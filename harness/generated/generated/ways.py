"""Draws what tests the system: a client for squall's workloads, a workload of its own, commands, or nothing."""

from .dice import Dice
from .project import Map, Project, outside, words
from .system import PYTHON

SUPPORTS = [
    "read",
    "write",
    "cas",
    "delete",
    "set.add",
    "set.read",
    "append.txn",
    "wr.txn",
    "rows.txn",
    "map.read",
    "map.write",
    "map.delete",
    "map.scan",
    "map.delete-range",
    "isolation.txn",
    "queue.enqueue",
    "queue.dequeue",
    "log.send",
    "log.poll",
    "log.txn",
    "log.assign",
    "counter.add",
    "counter.increment",
    "counter.read",
    "ids.generate",
    "bank.transfer",
    "bank.read",
    "skew.insert",
    "lock.acquire",
    "lock.renew",
    "lock.release",
    "lock.write",
    "lease.grant",
    "lease.read",
    "watch.change",
    "watch.watch",
    "replica.change",
    "replica.digest",
]

#: Built-in workloads, with the options that let a run of a few seconds reach their minimum.
WORKLOADS: dict[str, Map] = {
    **{
        name: {}
        for name in [
            "register",
            "set",
            "prefix",
            "queue",
            "counter",
            "log",
            "unique-ids",
            "append",
            "wr",
            "internal",
            "predicates",
            "ordered-map",
            "isolation",
            "bank",
            "long-fork",
            "write-skew",
            "causal",
            "session",
            "causal-reverse",
            "monotonic",
            "watch",
            "replicas",
        ]
    },
    "lock": {
        "fenced": True,
        "ttl": "1s",
        "hold_min": "500ms",
        "hold_max": "1s",
        "sleepers": 0.1,
    },
    "lease": {"time_to_live": "1s", "grace": "3s"},
    "mix": {"of": ["register", "set"]},
}
#: The workload that each other way results in.
IMPLIED = {
    "own": "own",
    "commands": "commands",
    "templates": "commands",
    "health": "health",
}
WAYS = "client*6 own*4 commands*3 templates health*3"


def draw_way(dice: Dice, project: Project) -> None:
    way = dice.pick("way", WAYS)
    if way in ("client", "own"):
        add_client(dice, project, way == "own")
    elif way == "commands":
        add_commands(dice, project)
    elif way == "templates":
        add_templates(dice, project)


CARGO_PROJECT = """[package]
name = "shop"
edition = "2024"

[[test]]
name = "suite"
path = "suite.rs"

[workspace]
"""


def add_client(dice: Dice, project: Project, is_own: bool) -> None:
    package = dice.pick("package", "none*12 python*2 node go")
    settings = {
        "own": is_own and "yes",
        "eventually": is_own
        and package in ("none", "python")
        and dice.one_in("eventually", 3)
        and "yes",
        "model": is_own and package == "python" and dice.one_in("model", 3) and "yes",
    }
    if (
        is_own
        and package == "python"
        and not settings["model"]
        and dice["form"] != "plain"
        and dice["apps"] in ("2", "3")
    ):
        settings["agreement"] = dice.one_in("agreement", 3) and "yes"
    if is_own and package == "python" and not settings["model"]:
        settings["refusals"] = dice.one_in("refusals", 3) and "yes"
    has_peers = dice["form"] != "plain" and dice["apps"] in ("2", "3")
    if is_own and package != "none" and not settings["model"] and has_peers:
        settings["notifies"] = dice.one_in("notifies", 4) and "yes"
        if settings["notifies"] and package == "python":
            settings["in-turn"] = dice.one_in("in-turn", 2) and "yes"
        if settings.get("in-turn"):
            settings["native"] = dice.one_in("native", 2) and "yes"
    client = project.top["client"] = {}
    if package == "none":
        client["command"] = outside("client", **settings)
        if dice.one_in("per_process", 8):
            client |= {"per_process": True, "env": {"STORE_PATIENCE": "3"}}
    else:
        file, *runtime = {
            "python": ["tickets.py", *PYTHON],
            "node": ["tickets.js", "node"],
            "go": ["tickets"],
        }[package]
        project.programs.add(file)
        client["command"] = [*runtime, "{dir}/" + file, *words(settings)]
    if is_own:
        if dice.one_in("finally", 6):
            project.top["test"] = {
                "finally": outside("probe", server=server_for_tests(dice, project))
            }
        return
    project.top["supports"] = SUPPORTS if package == "none" else ["set.add", "set.read"]
    is_conditional = dice.one_in("promises", 3)
    project.top["promises"] = (
        {"default": "sequential", f"sync={dice['sync']}": "linearizable"}
        if is_conditional
        else "linearizable"
    )
    if package != "none":
        dice.limit({"workload": "set causal-reverse"})
    workload = dice.pick(
        "workload", [*(f"{name}*{4 if name == 'mix' else 1}" for name in WORKLOADS)]
    )
    if workload == "replicas":
        dice.limit({"apps": "2 3"})
    if workload == "isolation":
        dice.limit({"trial": "campaign", "fault": "none"})
    if dice["trial"] == "hunt" and dice.one_in("vary-workloads", 4):
        project.vary("workloads")["set"] = {"keys": 2}
    if dice["sync"] == "lazy" and dice["trial"] == "hunt":
        project.top["supports"] = ["read", "write"]


def server_for_tests(dice: Dice, project: Project) -> str:
    role = "app" if "app" in project.roles else "db"
    return "{address}:7000" if dice["form"] == "plain" else f"{{{role}.address}}:7000"


def add_commands(dice: Dice, project: Project) -> None:
    report = dice.pick(
        "report",
        "plain*3 tap*3 junit*3 junit-file*3 words*3 code*3 unittest*2 node-test cargo",
    )
    test = project.top["test"] = {
        "env": {"STORE_SERVER": server_for_tests(dice, project)}
    }
    if report in ("unittest", "node-test", "cargo"):
        if (
            dice["form"] == "roles"
            and dice["apps"] in ("0", "1")
            and dice.one_in("publish", 3)
        ):
            project.roles.get("app", project.roles["db"])["publish"] = {"client": 7777}
            test["env"]["STORE_SERVER"] = "127.0.0.1:7777"
        if dice.one_in("test-setup", 3):
            test["setup"] = ["/bin/mkdir", "/tmp/books"]
            test["env"]["STORE_BOOKS"] = "/tmp/books"
    if report == "node-test":
        project.programs.add("suite.js")
        test |= {"workload": ["node", "suite.js"], "pause": "1s"}
        return
    if report == "cargo":
        # Each run compiles the suite, so a hunt would take minutes.
        dice.limit({"trial": "run campaign"})
        project.programs.add("suite.rs")
        project.files["Cargo.toml"] = CARGO_PROJECT
        flags = dice.pick("cargo-flags", "none --quiet --show-output --nocapture")
        command = "cargo test --offline" + ("" if flags == "none" else f" -- {flags}")
        test |= {"workload": command, "pause": "1s"}
        if dice.one_in("messages", 2):
            test["env"]["STORE_MESSAGES"] = "yes"
        return
    if report == "unittest":
        project.programs.add("suite.py")
        test["workload"] = [*PYTHON, "suite.py"]
        if dice.one_in("reporter", 2):
            test["workload"].remove("-S")
            if dice.one_in("swallows", 2):
                test["env"]["STORE_SWALLOWS"] = "yes"
        if dice.one_in("subtests", 2):
            test["env"]["STORE_SUBTESTS"] = "yes"
        if dice.one_in("quiet", 2):
            test["env"]["STORE_QUIET"] = "yes"
        return
    store = outside
    if report != "junit-file" and dice["form"] != "plain" and dice.one_in("tester", 3):
        project.roles["tester"] = {"command": ["/bin/sleep", "infinity"]}
        test |= {"on": "tester", "spare": True}
        store = project.store
    settings = {
        "report": report.removesuffix("-file"),
        "into": report == "junit-file" and "results.xml",
    }
    test["workload"] = {"tickets are kept": store("check", **settings)}
    ending = dice.pick("ending", "none finally eventually")
    if ending != "none":
        test[ending] = {"audit": store("audit", **settings)}
    explanations: dict[str, Map] = {
        "junit-file": {"reports": "results.xml"},
        "words": {"outage": "shop is closed", "wrong_answer": "books are off"},
        "code": {"violations": [3]},
    }
    test |= explanations.get(report, {})
    if report != "junit-file" and dice.one_in("pace", 3):
        test |= {"concurrency": 2, "pause": "300ms", "timeout": "20s"}


def add_templates(dice: Dice, project: Project) -> None:
    env = {"STORE_SERVER": server_for_tests(dice, project), "STORE_REPORT": "code"}
    test = project.top["test"] = {"env": env, "violations": [3]}
    if project.has_images:
        project.roles["tester"] = {"command": ["/bin/sleep", "infinity"]}
        test |= {"on": "tester", "setup_complete": False}
    else:
        consumer = dice.pick("consumer", "none*3 polls waits watches")
        folder = "templates" if consumer == "none" else "templates-with-consumer"
        if consumer == "none" and dice.one_in("anytime", 3):
            folder = "templates-with-anytime"
        project.programs.add(folder)
        test["templates"] = "{dir}/" + folder
        if consumer != "none":
            env["STORE_CONSUMER"] = consumer
    if dice["consumer"] != "watches" and dice.one_in("one-at-a-time", 4):
        test["concurrency"] = 1
    if dice.one_in("template", 3):
        test["template"] = "main"
