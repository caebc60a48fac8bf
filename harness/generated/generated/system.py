"""Draws a sound system: a database, applications before it, members of an election, and roles that only stand by."""

from .dice import Dice
from .project import Map, Project, outside

PYTHON = ["/usr/bin/python3", "-S"]
SELF = "127.0.0.1:7000"
LOG_PATTERN = r"became (?P<role>\w+) at term (?P<term>\d+), commit (?P<commit>\d+),"
FIELDS = ("term", "commit", "commit_term", "last", "digest")


def draw_system(dice: Dice) -> Project:
    form = dice.pick("form", "roles*4 plain*3 compose*2 images")
    project = Project(has_images=form in ("images", "compose"))
    if form != "roles":
        dice.limit({"language": "c", "side": "none idle", "twins": "no", "ipv6": "no"})
    if form == "plain":
        dice.limit({"members": "none alike", "side": "none", "migration": "no"})
        dice.limit({"jobs": "no", "restart": "never", "fragile": "no"})
        dice.limit({"apps": "0 2 3"})
    if dice["provider"] == "local" and dice.one_in("ipv6", 3):
        dice.limit({"language": "c", "way": "health", "side": "none"})
        project.top["ipv6"] = True
    add_database(dice, project)
    add_applications(dice, project)
    add_members(dice, project)
    add_bystanders(dice, project)
    add_trimmings(dice, project)
    return project


def database_at(dice: Dice) -> str:
    host = {"plain": "{first.address}", "compose": "db"}.get(
        dice["form"], "{db.address}"
    )
    return f"[{host}]:7000" if dice["ipv6"] == "yes" else f"{host}:7000"


def server(dice: Dice, project: Project, part: str, **settings: object) -> list[str]:
    is_slow = dice.pick("slow", "none*9 db app") == part
    delay = dice.pick("delay", "2000 6000 15000") if is_slow else None
    return project.store(
        part, delay=delay, ipv6=project.top.get("ipv6") and "yes", **settings
    )


def readiness(dice: Dice, project: Project, name: str) -> Map:
    probes: dict[str, Map] = {
        "port": {"port": "client"},
        "http": {"http": "/health", "port": "client", "contains": "healthy"},
        "command": {"command": project.store("probe", server=SELF), "limit": "3s"},
    }
    return probes[dice.pick(name, probes)]


def add_database(dice: Dice, project: Project) -> None:
    project.top["options"] = {
        "sync": dice.pick("sync", "fsync*3 fdatasync O_DSYNC syncfs lazy"),
        "copy": dice.pick("copy", "write*3 sendfile splice copy_file_range"),
    }
    if dice["sync"] == "lazy":
        # Members and set-up steps rely on what the database has acknowledged.
        dice.limit({"members": "none", "twins": "no", "seeded": "no", "apps": "0"})
        dice.limit({"way": "client", "workload": "prefix", "side": "none idle"})
        project.top["may_lose"] = {
            "within": "2s",
            "by": dice.pick("lost-by", "power-loss*2 kill"),
            "when": "sync=lazy",
        }
    role = project.roles["db"] = {"ports": {"client": 7000}}
    needs = prepare_files(dice, project, role)
    command = server(
        dice,
        project,
        "db",
        sync="{option.sync}",
        copy="{option.copy}",
        needs=",".join(needs),
        asserts=dice.one_in("asserts", 6) and "yes",
        stops="abort"
        if dice.one_in("aborts", 3)
        else dice.one_in("panics", 3) and "panic",
    )
    if dice["form"] != "compose" and dice.one_in("programs", 3):
        first = [*command, "creates=initialized"]
        role["programs"] = [
            {
                "name": "db",
                "command": command,
                "first_start": {"on": "all", "command": first},
                "files": {project.data("written"): "before each start"},
                "env": {"STORE_NEEDS": "written,initialized"},
            }
        ]
        if dice["fault"] == "upgrade" and dice.one_in("sidecar", 2):
            sidecar = project.store("sleep", until="infinity")
            role["programs"].append(
                {"name": "sidecar", "on": "{option.sidecar}", "command": sidecar}
            )
            project.top["options"]["sidecar"] = "all"
            project.upgrade["sidecar"] = "none"
    else:
        role["command"] = command
    role["ready"] = readiness(dice, project, "ready")
    if dice.one_in("maintenance", 4):
        role["maintenance"] = {"compact": project.store("compact", server=SELF)}
    if dice.one_in("seeded", 3):
        seed_database(dice, project, role)


def prepare_files(dice: Dice, project: Project, role: Map) -> list[str]:
    """Adds steps that create files, and returns their names. The database does not start without them."""
    needs = []
    if dice["form"] != "compose" and dice.one_in("setup", 3):
        step = {"command": project.store("mark"), "env": {"STORE_FILE": "marked"}}
        role["setup"] = [
            {"on": "all", "files": {project.data("settings"): "{name}"}},
            step,
        ]
        needs += ["settings", "marked"]
    if not project.has_images and dice.one_in("shared", 8):
        role["shared"] = {
            "key": {"command": project.store("mark", file="key"), "copy": ["key"]},
            "token": {"after": {"port": "client"}, "command": project.store("version")},
        }
        needs.append("key")
    return needs


def seed_database(dice: Dice, project: Project, role: Map) -> None:
    """Writes a row in one of three ways. The probe `healed` looks for it."""
    seed = project.store("seed", server=SELF)
    if dice.one_in("migration", 3):
        command = project.store("seed", server=database_at(dice))
        project.roles["migrate"] = {
            "once": True,
            "depends_on": ["db"],
            "command": command,
        }
    elif dice.one_in("jobs", 2):
        role["jobs"] = [{"command": seed}]
    else:
        role["bootstrap"] = {
            "on": "first",
            "after": {"port": "client"},
            "command": seed,
        }
    # It may wait for replicas.
    is_slow = (
        dice["trial"] == "run"
        and dice["provider"] == "simulated"
        and dice.one_in("slow-probe", 3)
    )
    probe = project.store("probe", server=SELF, seeded="yes", waits=is_slow and 15000)
    role["healed"] = {"command": probe, "contains": "serves"}
    if is_slow:
        role["healed"]["limit"] = "20s"


def add_applications(dice: Dice, project: Project) -> None:
    count = int(dice.pick("apps", "0*2 1*2 2 3"))
    if count == 0:
        project.roles["db"]["clients"] = True
        return
    role: Map = {"count": count, "clients": True, "ports": {"client": 7000}}
    language = dice.pick("language", "c*40 python*3 node*2 go*2 java")
    if language == "c":
        cache = dice.one_in("cache", 4) and "yes"
        health = dice.one_in("deep-health", 6) and "deep"
        if health:
            dice.limit({"app-ready": "http"})
        role["command"] = server(
            dice, project, "app", db=database_at(dice), cache=cache, health=health
        )
    else:
        dice.limit({"app-ready": "port command"})
        file, *command = {
            "python": ["front.py", *PYTHON, "{dir}/front.py"],
            "node": ["front.js", "node", "{dir}/front.js"],
            "go": ["front", "{dir}/front"],
            "java": ["Front.class", "java", "-Xshare:auto", "-cp", "{dir}", "Front"],
        }[language]
        project.programs.add(file)
        role["command"] = [*command, "{db.address}", "{dir}/" + file]
    role["ready"] = readiness(dice, project, "app-ready")
    if dice.one_in("depends", 2):
        role["depends_on"] = ["db"]
    if count == 3 and dice["form"] == "roles" and dice.one_in("membership", 4):
        role["members"] = membership(dice, project, role["command"])
    project.roles["app"] = role


def membership(dice: Dice, project: Project, command: list[str]) -> Map:
    def change(**settings: str) -> list[str]:
        return project.store("members", server=database_at(dice), **settings)

    return {
        "list": change(prefix="app", count="3"),
        "add": change(add="{member.id}"),
        "remove": change(remove="{member.id}"),
        "joining": [{"name": "app", "command": command}],
        "keeps_data": True,
    }


def add_members(dice: Dice, project: Project) -> None:
    arrangement = dice.pick("members", "none*4 alike apart")
    if arrangement == "none":
        return
    source = dice.pick("state", "console file*2 both http command")
    has_file = source in ("file", "both")
    # The output of the program `voter` has a log of that name too.
    log = has_file and dice.pick("log", "election*3 voter") + ".log"
    settings = {
        "db": database_at(dice),
        "log": log,
        "dates": dice.pick("dates", "yes no"),
        "console": source == "both" and "too",
        "rotation": has_file
        and dice.pick(
            "rotation",
            "never*2 rename listed truncate remove at-start each-line after-line trim burst",
        ),
        "buffered": dice["rotation"] == "never"
        and dice.one_in("buffered", 2)
        and "yes",
        "colours": dice["rotation"] != "trim" and dice.one_in("colours", 4) and "yes",
        "fragile": dice.one_in("fragile", 5) and "yes",
    }
    status = project.store("status", server="127.0.0.1:7100")
    fields = {"role": "raft.state", "applied": "raft.term"} | {
        it: f"raft.{it}" for it in FIELDS
    }
    pattern = r'"state":"(?P<role>\w+)","term":(?P<term>\d+)'
    sources = {
        "http": {"http": "/status", "port": "status", "fields": fields},
        "command": {"command": status, "pattern": pattern, "limit": "1s"},
    }
    role: Map = {
        "command": server(dice, project, "member", **settings),
        "ports": {"status": 7100},
        "ready": {"port": "status"},
        "depends_on": ["db"],
        "state": sources.get(source, {"log": LOG_PATTERN}),
    }
    if dice.one_in("cluster", 3):
        role["state"]["cluster"] = "election"
    if log:
        older = ["older.log"] if dice["rotation"] == "listed" else []
        role["logs"] = [project.data(name) for name in [log, *older]]
    if settings["fragile"]:
        # It ends whenever it cannot reach the database, and relies on being restarted.
        role["restart"] = "on-failure"
    if arrangement == "apart":
        project.roles.update({name: dict(role) for name in ("east", "west")})
        if source == "http" and dice.one_in("second-digest", 2):
            other = {"applied": "raft.term", "digest": "raft.commit"}
            both = [role["state"] | {"fields": other}, role["state"]]
            project.roles["east"] |= {"count": 2, "state": both}
        return
    if dice.one_in("leader", 2):
        role["leader"] = {"http": "/status", "port": "status", "contains": "leader"}
    project.roles["voter"] = {"count": 3, **role}


def add_bystanders(dice: Dice, project: Project) -> None:
    side = dice.pick("side", "none*40 idle*12 raftkv*2 etcd")
    if side == "idle":
        project.roles["side"] = {"command": project.store("sleep", until="infinity")}
    elif side != "none":
        options = {"raftkv": {"snapshot_entries": 100}, "etcd": {"snapshot_count": 100}}
        project.roles["side"] = {"system": side, "options": options[side]}
    if dice["form"] == "roles" and dice.one_in("poller", 12):
        # A job that finds no work ends at once, again and again.
        project.roles["poller"] = {
            "command": project.store("version"),
            "restart": "always",
        }
    if dice.one_in("twins", 12):
        command = server(dice, project, "member", db=database_at(dice))
        project.roles["twin"] = {
            "twins": True,
            "command": command,
            "depends_on": ["db"],
        }


def add_trimmings(dice: Dice, project: Project) -> None:
    """Keys that must not change the verdict."""
    top, db = project.top, project.roles["db"]
    restart = dice.pick("restart", "never*3 on-failure always")
    for name in ("db", "app"):
        if restart != "never" and name in project.roles:
            project.roles[name]["restart"] = restart
    if dice.one_in("error-log", 8) and dice["form"] != "plain":
        # It is written only if something goes wrong.
        db["logs"] = ["errors.log"]
    if dice.one_in("trouble", 3):
        top["trouble"] = ["BROKEN"]
    if dice.one_in("requirements", 5):
        top |= {"requires": ["{dir}/bin/store"], "version": outside("version")}
        top |= (
            {"package": "gcc"} if dice.one_in("from-debian", 2) else {"install": "make"}
        )
    if dice["trial"] == "hunt" and dice.one_in("refuses", 5):
        top["refuses"] = {"clock": "it trusts its clock"}
    needs_no_crash = dice["twist"] in ("loses", "forgets-at-a-stop")
    if dice["trial"] == "hunt" and needs_no_crash and dice.one_in("only-stops", 4):
        project.vary("leave_out")["always"] = ["crashes"]
    if dice.one_in("vary", 3):
        project.vary("options")["copy"] = [dice["copy"], "write", "sendfile"]
        project.vary("leave_out")["copy=sendfile"] = ["slow-disk"]
        top["vary"] |= {
            "ready_limit": "1min",
            "warm_up": "1s",
            "op_timeout": "3s",
            "recovery_limit": "50s",
        }
    if project.has_images:
        return
    if dice.one_in("root", 10):
        top["root"] = "bin"
        db.setdefault("setup", []).append({"command": ["{root}/store", "version"]})
    if dice.one_in("unprivileged", 10):
        db["unprivileged"] = True
    if "app" in project.roles and dice.one_in("lists", 4):
        app = project.roles["app"]
        app |= {"start": "one-by-one", "depends_on": ["db"]}
        app["lists"] = {"peers": {"each": "{address}", "of": "all", "join": ","}}
        app["env"] = {"PEERS": "{peers}"}
