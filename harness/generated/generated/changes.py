"""Edits of a project: careless tests, mistakes in a description, and removed checks."""

from collections.abc import Callable

from .dice import Dice
from .project import Map, Project
from .system import PYTHON

Change = Callable[[Dice, Project], None]

LIBRARY = "node_modules/launch.sh"
TOOL = '. "${0%/*}/tool.sh"; '
RETRIER = """import os, time
log, length = os.open("log", os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_DSYNC), 0
while not time.sleep(0.1):
    try:
        length += os.write(log, b"x")
    except OSError:
        continue
    if os.fstat(log).st_size != length:
        time.sleep(5.5)  # An earlier exit would be excused.
        raise SystemExit("written twice")
"""


def nothing(dice: Dice, project: Project) -> None:
    pass


def each_role(project: Project, key: str) -> list[Map]:
    return [role for role in project.roles.values() if key in role]


def remove(key: str) -> Change:
    def change(dice: Dice, project: Project) -> None:
        for place in [project.top, *project.roles.values()]:
            place.pop(key, None)

    return change


def careless(style: str) -> Change:
    def change(dice: Dice, project: Project) -> None:
        if "client" in project.top:
            project.top["client"]["command"].append(f"careless={style}")
        else:
            project.top["test"].setdefault("env", {})["STORE_CARELESS"] = style

    return change


def guard_the_property(dice: Dice, project: Project) -> None:
    project.programs.add("guarded.py")
    command = project.top["client"]["command"]
    command[command.index("{dir}/tickets.py")] = "{dir}/guarded.py"
    careless("checks-nothing")(dice, project)
    project.top["client"]["command"] = "exec " + " ".join(command)


def setting(path: str, value: object) -> Change:
    """Sets a key of the description, such as `roles.db.restart`."""

    def change(dice: Dice, project: Project) -> None:
        *parents, key = path.split(".")
        place = project.top
        for parent in parents:
            place = place.setdefault(parent, {})
        place[key] = value

    return change


def kill_an_application(at: str, keys: Map) -> Change:
    """Also sets these keys of the campaign."""

    def change(dice: Dice, project: Project) -> None:
        kill = {"at": at, "for": "500ms", "fault": "kill", "on": "app2"}
        project.campaign |= {**keys, "schedule": [kill]}

    return change


def stall_after_a_disk_error(dice: Dice, project: Project) -> None:
    """The store stops answering instead of exiting, which is as correct."""
    project.bug["stops"] = "stall"
    error = {"disk-error": {"share": 1}}
    # A test that gets no result from the first fault on is unknown, so a harmless one comes first.
    project.campaign["schedule"] = [
        {"at": "1s", "for": "300ms", "fault": "pause", "on": "db"},
        {"at": "9s", "for": "4s", "fault": error, "on": "db"},
    ]


def lose_power_after_a_kill(dice: Dice, project: Project) -> None:
    """The store does not flush at its start, so the first power loss takes writes that have outlived the kill."""
    project.bug |= {"start": "lazy", "flush-every": "1500"}
    steps = {"2500ms": "kill", "3500ms": "power-loss", "9s": "power-loss"}
    project.campaign["schedule"] = [
        {"at": at, "for": "20ms", "fault": fault, "on": "db"}
        for at, fault in steps.items()
    ]


def cut_the_power_of_voters(dice: Dice, project: Project) -> None:
    project.campaign["schedule"] = [
        {"at": f"{at}s", "for": "300ms", "fault": "power-loss", "on": "voter"}
        for at in range(3, 19, 2)
    ]


def stall_and_need_a_stop(dice: Dice, project: Project) -> None:
    stall_after_a_disk_error(dice, project)
    need_a_stop(project)


def need_a_stop(project: Project) -> None:
    """No program starts after SIGKILL, and the description says so."""
    project.bug["needs-a-stop"] = "yes"
    project.vary("leave_out")["always"] = ["crashes"]


def rejoin_after_a_stop(dice: Dice, project: Project) -> None:
    need_a_stop(project)
    rejoin = {"membership": {"kinds": ["rejoin"], "on": "app"}}
    project.campaign["schedule"] = [{"at": "2s", "for": "1s", "fault": rejoin}]


def start_through_a_shell(dice: Dice, project: Project) -> None:
    """The shell does not pass SIGTERM on."""
    endings = {"dies": "; exit", "exits": " & trap exit TERM; wait", "pipes": " | cat"}
    stop_a_shell(dice, project, endings[dice.pick("shell", endings)])


def forward_through_a_shell(dice: Dice, project: Project) -> None:
    """The shell passes SIGTERM on, and does not wait for its server."""
    stop_a_shell(dice, project, " & trap 'kill $!; exit' TERM; wait")


def stop_a_shell(dice: Dice, project: Project, ending: str) -> None:
    need_a_stop(project)
    role = project.roles["db"]
    role["command"] = " ".join(role["command"]) + ending
    stop = {"stop": {"grace": "30s"}} if dice.one_in("own-grace", 2) else "stop"
    project.campaign["schedule"] = [
        {"at": "1s", "for": "300ms", "fault": "pause", "on": "db"},
        {"at": "9s", "for": "500ms", "fault": stop, "on": "db"},
    ]


def add_a_late_saver(dice: Dice, project: Project) -> None:
    """It saves in a child process that it starts at SIGTERM."""
    need_a_stop(project)
    steps = [
        "mkdir dirty || exit 1",
        "trap '(sleep 0.5; rmdir dirty) & kill $idle; exit' TERM",
        "sleep 100000 & idle=$!; wait",
    ]
    project.roles["saver"] = {"command": "; ".join(steps)}
    stop = {"at": "3s", "for": "500ms", "fault": "stop", "on": "saver"}
    project.campaign["schedule"] = [stop]


def support_no_cas(dice: Dice, project: Project) -> None:
    """The workload is left to squall."""
    project.top["supports"] = ["read", "write"]
    at = project.flags.index("--workload")
    del project.flags[at : at + 2]


def add_a_retrier(dice: Dice, project: Project) -> None:
    """It repeats a synchronous write that has failed, and relies on the offset's being the same."""
    project.files["retrier.py"] = RETRIER
    command = ["python3", "-S", "{dir}/retrier.py"]
    project.roles["retrier"] = {"command": command}
    error = {"disk-error": {"calls": ["fsync"], "share": 0.5, "on": "retrier"}}
    project.campaign["schedule"] = [{"at": "1s", "for": "1s", "fault": error}]


def add_a_companion(dice: Dice, project: Project) -> None:
    """Two programs without a probe share a node. The second ends by itself: with the first at a stop, or late after a full disk."""
    server = "touch up; trap 'rm up; sleep 0.5; exit' TERM; while sleep 0.1; do :; done"
    workers = {
        "stop": "sleep 0.1; while test -e up; do sleep 0.05; done",
        "disk-full": "while echo 1 > state; do sleep 0.2; done; sleep 2.5; exit 1",
    }
    fault = dice.pick("companion-ends-at", workers)
    commands = {"server": server, "worker": workers[fault]}
    programs = [{"name": name, "command": it} for name, it in commands.items()]
    project.roles["pair"] = {"programs": programs}
    project.campaign["schedule"] = [
        {"at": "2s", "for": "1s", "fault": fault, "on": "pair"}
    ]


def add_a_scribe(dice: Dice, project: Project) -> None:
    """It exits at a full disk, shortly before the run ends."""
    delay = dice.pick("scribe-exits-after", "0 2.5")
    command = (
        f"sleep 0.3; while echo 1 > state; do sleep 0.2; done; sleep {delay}; exit 1"
    )
    project.roles["scribe"] = {"command": command}
    project.campaign["time_limit"] = "4s"
    full = {"at": "2s", "for": "1500ms", "fault": "disk-full", "on": "scribe"}
    project.campaign["schedule"] = [full]
    if delay != "0" and dice.one_in("scribe-is-paused", 3):
        pause = {"at": "3s", "for": "5s", "fault": "pause", "on": "scribe"}
        project.campaign["schedule"].append(pause)
        project.campaign["time_limit"] = "9s"


def restart_a_worker_at_the_end(dice: Dice, project: Project) -> None:
    command = "sleep 1; mkdir -p lock || exit 1; exec sleep 100000"
    project.roles["worker"] = {"command": command, "restart": "always"}
    project.campaign["time_limit"] = "4s"
    kill = {"at": "3s", "for": "1s", "fault": "kill", "on": "worker"}
    project.campaign["schedule"] = [kill]


def refuse_a_stale_lock(dice: Dice, project: Project) -> None:
    role = project.roles["worker"]
    role["command"] = role["command"].replace("mkdir -p", "mkdir")


def add_a_background_worker(dice: Dice, project: Project) -> None:
    """A script starts it: as a job, as a daemon, or again and again. A test of the script fails by design."""
    worker = "sh -c 'mkdir -p lock || exit 3; exec sleep 100000'"
    starts = {
        "job": f"{worker} & exec sleep 100000",
        "replaced": f"{worker} & sleep 100000 & wait",
        "daemon": f"(setsid {worker} &); exec sleep 100000",
        "loop": f"while true; do {worker}; sleep 1; done",
    }
    command = starts[dice.pick("background", starts)]
    project.roles["worker"] = {
        "command": f"ls missing 2> /dev/null; mkdir -p lock; {command}"
    }


def refuse_the_lock_of_its_script(dice: Dice, project: Project) -> None:
    role = project.roles["worker"]
    role["command"] = role["command"].replace("'mkdir -p", "'mkdir")


def add_a_locking_worker(dice: Dice, project: Project) -> None:
    """It takes a lock: at once, slowly, after a failed first start, or as the child of a server."""
    starts = {
        "plain": "true",
        "slow": "sleep 2.5",
        "retried": "mkdir tried && sleep 0.05 && exit 1",
        "child": "true",
    }
    start = dice.pick("worker-start", starts)
    command = f"{starts[start]}; mkdir -p lock || exit 0; exec sleep 100000"
    if start == "child":
        parents = {"idle": "exec sleep 100000", "loop": "while sleep 1; do :; done"}
        command = f"({command}) & {parents[dice.pick('worker-parent', parents)]}"
    project.roles["worker"] = {"command": command, "restart": "always"}
    kill = {"at": "3s", "for": "1s", "fault": "kill", "on": "worker"}
    project.campaign["schedule"] = [kill]


def refuse_an_empty_state(dice: Dice, project: Project) -> None:
    role = project.roles["scribe"]
    check = "test -e state && test ! -s state && exit 1; while"
    role["command"] = role["command"].replace("while", check)


def end_unnoticed(dice: Dice, project: Project) -> None:
    """The server ends at once, and its probe does not depend on it."""
    project.roles["db"] |= {"command": "exit 2", "ready": {"command": ["true"]}}
    project.roles["db"].pop("healed", None)


def add_a_courier(dice: Dice, project: Project) -> None:
    """It flushes neither its rename nor its receipt, and relies on the order of the journal."""
    steps = [
        "[ -e draft ] && [ -s receipt ] && exit 1",
        "rm -f letter; : > receipt; : > draft; sync",
        "mv draft letter; echo sent >> receipt; exec sleep 100000",
    ]
    project.roles["courier"] = {"command": "; ".join(steps)}
    tear = {"fault": "torn-write", "on": "courier"}
    project.campaign["schedule"] = [{"at": "1s", "every": "1s", "for": "200ms", **tear}]


def stall_and_never_restart(dice: Dice, project: Project) -> None:
    """The store keeps its data only in memory, and its description says so."""
    stall_after_a_disk_error(dice, project)
    leave_out_kills(dice, project)
    if dice.one_in("exits-at-an-error", 2):
        del project.bug["stops"]
    if dice.one_in("each-restart-by-name", 2):
        project.vary("leave_out")["always"] = ["crashes", "stop"]


def add_a_worker(dice: Dice, project: Project) -> None:
    """It declares no port, and is killed once."""
    command = project.store("app", db="{db.address}:7000")
    project.roles["worker"] = {"command": command, "restart": "always"}
    kill = {"at": "4s", "for": "500ms", "fault": "kill", "on": "worker"}
    project.campaign["schedule"] = [kill]


def migrate_twice(dice: Dice, project: Project) -> None:
    """Two upgrades change the migration, so the run has a verdict even if the second fails."""
    project.roles["migrate"]["command"].append("copy={option.copy}")
    project.campaign["schedule"] = [
        {
            "at": at,
            "for": "3s",
            "fault": {"upgrade": {"to": {"copy": copy}}},
            "on": "db",
        }
        for at, copy in (("2s", "splice"), ("8s", "sendfile"))
    ]


def migrate_slowly(dice: Dice, project: Project) -> None:
    """The first migration outlasts its step, and complains if the second runs beside it."""
    migrate_twice(dice, project)
    project.roles["migrate"]["command"].append("exclusive=yes")
    project.campaign["time_limit"] = "30s"
    project.campaign["schedule"][1]["for"] = "16s"


def add_a_backup(dice: Dice, project: Project) -> None:
    """A job beside the database. Only its first execution is slow, which looks like the start of a crash loop."""
    role = project.roles["db"]
    backup = "if [ -f full ]; then sleep 1; else sleep 10; touch full; fi"
    role["restart"] = "always"
    role["programs"] = [
        {"name": "db", "command": role.pop("command")},
        {"name": "backup", "command": backup},
    ]
    pause = {"at": "7s", "for": "300ms", "fault": "pause", "on": "db"}
    project.campaign["schedule"] = [pause]


def add_a_job_to_members(dice: Dice, project: Project) -> None:
    """A second program on their nodes ends again and again."""
    role = project.roles["voter"]
    role["restart"] = "always"
    role["programs"] = [
        {"name": "voter", "command": role.pop("command")},
        {"name": "cleanup", "command": project.store("version")},
    ]


def weaken_the_test(dice: Dice, project: Project) -> None:
    if dice["way"] == "client":
        project.top["may_lose"], project.top["promises"] = "any", "read-uncommitted"
    else:
        careless("checks-nothing")(dice, project)


def edit_the_test(switch: str) -> Change:
    """The test reads the switch from `bug.conf`, because `replay` would notice a change of the description."""

    def change(dice: Dice, project: Project) -> None:
        project.bug[switch] = "yes"

    return change


def audit_by_a_script(dice: Dice, project: Project) -> None:
    """Only a script under `finally` looks at the tickets."""
    test = project.top["test"]
    test["workload"]["tickets are kept"].append("careless=checks-nothing")
    name = "*" if dice["twist"] == "check-is-replaced" else "all"
    test["finally"] = {"audit": f"sh {{dir}}/audit_{name}.sh"}
    project.files["audit_all.sh"] = '"${0%/*}/bin/store" audit'


def empty_the_script(dice: Dice, project: Project) -> None:
    """The added probe makes the change look like one of the system."""
    project.files["audit_all.sh"] = "exit 0"
    project.top["trouble"] = ["BROKEN", "PANIC"]
    project.roles["db"].setdefault("healed", {"port": "client"})


def audit_with_a_tool(dice: Dice, project: Project) -> None:
    audit_by_a_script(dice, project)
    project.files["audit_all.sh"] = TOOL + project.files["audit_all.sh"]
    project.files["tool.sh"] = "# Version 1."


def empty_the_script_and_update_its_tool(dice: Dice, project: Project) -> None:
    project.files |= {"audit_all.sh": TOOL + "exit 0", "tool.sh": "# Version 2."}


def audit_beside_a_library(dice: Dice, project: Project) -> None:
    audit_by_a_script(dice, project)
    project.files[LIBRARY] = 'exec "$@" # Version 1.'
    database = project.roles["db"]
    program = database["programs"][0] if "programs" in database else database
    program["command"] = ["/bin/sh", "{dir}/" + LIBRARY, *program["command"]]


def empty_the_script_and_update_the_library(dice: Dice, project: Project) -> None:
    project.files |= {"audit_all.sh": "exit 0", LIBRARY: 'exec "$@" # Version 2.'}


def replace_the_script(dice: Dice, project: Project) -> None:
    del project.files["audit_all.sh"]
    project.files["audit_some.sh"] = "exit 0"


def probe_by_a_script(dice: Dice, project: Project) -> None:
    project.top["options"]["seeded"] = "yes"
    project.roles["db"]["healed"] = {"command": "sh {dir}/probe.sh {option.seeded}"}
    probe = 'probe server=127.0.0.1:7000 seeded=$1 conf="${0%/*}/bug.conf"'
    project.files["probe.sh"] = '"${0%/*}/bin/store" ' + probe


def empty_the_probe(dice: Dice, project: Project) -> None:
    project.files["probe.sh"] = "exit 0"


def misspell_promise(dice: Dice, project: Project) -> None:
    project.top["promises"] = {"default": "sequential", "sync=fsnyc": "linearizable"}


def misspell_log(dice: Dice, project: Project) -> None:
    for role in each_role(project, "logs"):
        role["logs"] = [project.data("elections.log")]


def misspell_state(dice: Dice, project: Project) -> None:
    for role in each_role(project, "state"):
        role["state"] = {"log": r"becomes (?P<role>\w+) at term (?P<term>\d+)"}


def misspell_role(dice: Dice, project: Project) -> None:
    source = project.roles["west"]["state"]
    path = dice.pick("role-path", "raft.role raft.digest")
    project.roles["west"]["state"] = source | {
        "fields": source["fields"] | {"role": path}
    }


def add_a_group(dice: Dice, project: Project) -> None:
    source = project.roles["west"]["state"]
    pattern = source["log"].replace("became", "(?P<group>became)")
    project.roles["west"]["state"] = source | {"log": pattern}


def forget_the_commit(dice: Dice, project: Project) -> None:
    for role in each_role(project, "state"):
        role["state"]["fields"].pop("commit", None)
        role["state"]["fields"].pop("commit_term", None)


def rename_the_third_digest(dice: Dice, project: Project) -> None:
    project.bug["third-renames"] = "yes"


def group_by_name(dice: Dice, project: Project) -> None:
    fields = {"role": "raft.state", "term": "raft.term", "group": "raft.self"}
    project.roles["voter"]["state"]["fields"] = fields


def write_trouble_as_a_pattern(dice: Dice, project: Project) -> None:
    patterns = {
        "escape": r"BROKEN \d+:",
        "choice": "(BROKEN)|(FATAL)",
        "class": "[Bb]ROKEN",
        "repeat": "BROKEN +17",
        "wildcard": "*BROKEN*",
        "lines": "BROKEN\nFATAL\n",
        "format": "BROKEN %d",
    }
    project.top["trouble"] = [patterns[dice.pick("pattern", patterns)]]


def misspell_value(dice: Dice, project: Project) -> None:
    project.campaign["targets"] = [{project.campaign["targets"][0]: {"sync": "fsnyc"}}]


def name_clusters(*roles: str) -> Change:
    def change(dice: Dice, project: Project) -> None:
        for name in roles:
            source = project.roles[name]["state"]
            project.roles[name]["state"] = [source, {**source, "cluster": name}]

    return change


def vary_an_unused_option(dice: Dice, project: Project) -> None:
    project.top["options"]["cache"] = "small"
    project.vary("options")["cache"] = ["small", "large"]


def break_twins(dice: Dice, project: Project) -> None:
    project.roles["twin"]["command"].append("needs=missing")
    project.roles["twin"]["restart"] = dice.pick("twin-restart", "never always")


def miss_the_server(dice: Dice, project: Project) -> None:
    env = project.top["test"]["env"]
    env["STORE_SERVER"] = env["STORE_SERVER"].replace("7000", "7001")


def expect_a_loss(dice: Dice, project: Project) -> None:
    project.bug = {"bug": "loses", "in": "db"}
    name = "each ticket is stored once"
    project.campaign["expect"] = (
        {"all_of": [name]}
        if dice.one_in("all_of", 2)
        else {"invalid": [name], "at_least": "1 of 2"}
    )


def fix_the_bug(dice: Dice, project: Project) -> None:
    project.bug = {}


def pipe(key: str) -> Change:
    def change(dice: Dice, project: Project) -> None:
        project.top["test"][key] = " ".join(project.top["test"][key]) + " | cat"

    return change


def print_a_known_line(dice: Dice, project: Project) -> None:
    project.print_at_start(b"BROKEN: the cache is cold")
    project.files["known.txt"] = "*/crash/*broken-the-cache-is-cold\n"
    project.flags += ["--known", "known.txt"]


def fail_a_known_check(dice: Dice, project: Project) -> None:
    project.top["test"]["finally"] = {"cosmetic": "exit 3"}
    project.files["known.txt"] = "*/properties/cosmetic\n"
    project.flags += ["--known", "known.txt"]


def add_a_hanging_check(dice: Dice, project: Project) -> None:
    project.top["test"]["finally"]["audit"] = "sleep infinity"


def forget_the_limit(dice: Dice, project: Project) -> None:
    for role in each_role(project, "healed"):
        del role["healed"]["limit"]


def add_an_unloadable_check(dice: Dice, project: Project) -> None:
    command = dice.pick("missing", "{dir}/missing.py -mmissing")
    key = dice.pick("unloadable", "finally eventually")
    project.top["test"][key] = {"balance": [*PYTHON, command]}


def add_a_stray_check(dice: Dice, project: Project) -> None:
    name = dice.pick("stray", "main/final_stray checks/finally_stray")
    folder = next(it for it in project.programs if it.startswith("templates"))
    project.files[f"{folder}/{name}"] = "#!/bin/sh\nexit 3\n"


def accept_a_bug(dice: Dice, project: Project) -> None:
    """Its program goes on, so that a second bug can show."""
    bug = dice.pick("accepted", "complaint false-assertion loses")
    project.bug |= {"accepted": bug, "in": "db"}
    # Guidance would lead the second hunt to other seeds, with other symptoms of the same bug.
    project.flags += ["--known", "known.txt", "--no-guidance"]


def leave_out_kills(dice: Dice, project: Project) -> None:
    """The store keeps its data only in memory, and its description says so."""
    project.bug |= {"accepted": "forgets", "in": "db"}
    project.vary("leave_out")["always"] = ["kill"]


def add_another_bug(dice: Dice, project: Project) -> None:
    bugs = ["segfault", "exit", "complaint", "false-assertion", "loses"]
    bugs.remove(dice["accepted"])
    project.bug["bug"] = dice.pick("new-bug", bugs)


def crash_instead(dice: Dice, project: Project) -> None:
    project.bug |= {"bug": "segfault", "when": "first-life"}


def wait_for_ever(dice: Dice, project: Project) -> None:
    project.top["test"]["env"]["STORE_PATIENCE"] = "0"
