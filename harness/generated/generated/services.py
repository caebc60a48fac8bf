"""Draws a sound application that calls an API over HTTP, for the faults on requests, names, pools, processes and dates."""

from .dice import Dice
from .project import Map, Project, words

#: A name may go on after a slash, as in `campaigns.FAULTS`.
FAULTS: dict[str, Map] = {
    "request-error": {"share": 0.4},
    "request-error/429": {"to": "api", "route": "/orders/*", "error": 429, "first": 3},
    "request-error/after": {"from": "app", "when": "after", "nth": 1},
    "lost-reply": {"to": "api", "share": 0.5},
    "slow-request": {"method": "POST", "delay": "700ms", "first": 1},
    "cut-reply": {"share": 0.5},
    "repeat-request": {"protocol": "http"},
    "repeat-request/keyed": {"keyed": True},
    "half-open": {"between": ["app", "api"]},
    "idle-timeout": {"idle": "50ms"},
    "dns": {"kinds": ["not-found", "failure"]},
    "new-address": {"on": "api"},
    "oom-kill": {"on": "app"},
    "descriptors": {"on": "app"},
    "own-closed": {},
    "pause": {},
}
#: No default draws the fault or the date that such a bug needs.
NAMED = {"trial": "campaign"}
#: The bugs of `service.py`, each with the choices that show it.
BUGS: dict[str, dict[str, str]] = {
    "takes-an-error": {"fault": "request-error request-error/429"},
    "retries-with-a-new-key": {"fault": "request-error/after slow-request lost-reply"},
    "takes-a-part": {"fault": "cut-reply", "chunked": "no"},
    "ignores-the-key": {"fault": "repeat-request repeat-request/keyed"},
    "pool-without-timeout": {"fault": "half-open idle-timeout", "pooled": "yes"},
    "swallows-failed-lookups": {"fault": "dns", "pooled": "no"},
    "keeps-an-address": {"fault": "new-address"},
    "confirms-while-closed": {"fault": "own-closed"},
    "stays-in-maintenance": {"fault": "own-closed"},
    "caches-an-error": {"fault": "request-error own-closed", "pages": "yes", **NAMED},
    "never-replaces-its-worker": {"fault": "oom-kill", "worker": "yes", **NAMED},
    "deaf-after-emfile": {"fault": "descriptors", **NAMED},
    "skips-the-leap-day": {"fault": "pause cut-reply", "date": "yes", **NAMED},
}


def draw_services(dice: Dice) -> Project:
    def role(part: str, *names: str) -> Map:
        settings = words({it: dice.one_in(it, 2) and "yes" for it in names})
        return {
            "ports": {"client" if part == "app" else "http": 7000},
            "command": ["python3", "{dir}/service.py", part, *settings],
            "ready": {"port": 7000},
        }

    project = Project(programs={"service.py", "orders.py"})
    project.top["client"] = {"command": ["python3", "orders.py"]}
    api = project.roles["api"] = role("api", "tls", "mutual", "chunked")
    app = project.roles["app"] = role(
        "app", "tls", "mutual", "pooled", "worker", "hiccup"
    )
    app["depends_on"] = "api"
    if dice["tls"] == "yes":
        # It is made on the day of the run.
        project.programs.add("api.pem")
        api["tls"] = {"certificate": "api.pem", "key": "{dir}/api.pem"}
        if dice["mutual"] == "yes":
            app["client_tls"] = dict(api["tls"])
    if dice.pick("fault", FAULTS) == "own-closed":
        commands = {
            "begin": "touch",
            "end": "rm -f",
            "prove": "test -e /tmp/maintenance -o -e",
        }
        own = {key: f"{it} /tmp/closed" for key, it in commands.items()}
        if dice.one_in("ends-by-request", 2):
            connect = "import socket; socket.create_connection(('127.0.0.1', 7000))"
            own["end"] = f'python3 -c "{connect}" && {own["end"]}'
        api["faults"] = {"own-closed": own}
    if dice.one_in("pages", 4):
        project.top["client"]["command"].append("pages")
        # Its operations leave too few for the pages that a random error must hit.
        if dice["fault"] != "request-error" and dice.one_in("counted", 2):
            project.top["client"]["command"].append("counted")
    elif dice["fault"] == "own-closed" and dice.one_in("suite", 3):
        # A hunt of it takes minutes.
        dice.limit(NAMED)
        project.programs.add("test_orders.py")
        del project.top["client"]
        project.top["test"] = {"workload": "python3 -m unittest", "pause": "200ms"}
    if dice["trial"] == "campaign":
        project.campaign = campaign(dice)
    return project


def encrypt_the_suite(dice: Dice, project: Project) -> None:
    project.programs.add("api.pem")
    project.roles["app"]["command"].append("https=yes")
    project.top["test"].setdefault("env", {})["HTTPS"] = "yes"


def move_the_suite_to_its_server(dice: Dice, project: Project) -> None:
    test = project.top["test"]
    test |= {"on": "app", "workload": "python3 -m unittest test_orders"}
    test.setdefault("env", {})["PYTHONPATH"] = "{dir}"


def answer_the_suite_with_404(dice: Dice, project: Project) -> None:
    fault = {"request-error": {"to": "app", "route": "/orders/*", "error": 404}}
    project.campaign["schedule"] = [{"at": "500ms", "for": "3s", "fault": fault}]


def delay_an_order_of_the_suite(dice: Dice, project: Project) -> None:
    project.top["test"].setdefault("env", {})["COUNTS"] = "yes"
    fault = {"partition": {"between": ["clients", "app"]}}
    step = {"at": "400ms", "for": "3500ms", "fault": fault}
    project.campaign |= {"time_limit": "9s", "schedule": [step]}


def kill_the_session_of_the_suite(dice: Dice, project: Project) -> None:
    project.top["test"].setdefault("env", {})["SESSION"] = "yes"
    kill = {"for": "300ms", "fault": "kill", "on": "app"}
    steps = [{"at": at, **kill} for at in ("700ms", "3600ms", "6500ms")]
    project.campaign |= {"time_limit": "9s", "schedule": steps}


def campaign(dice: Dice) -> Map:
    fault = {dice["fault"].partition("/")[0]: FAULTS[dice["fault"]]}
    steps: list[Map] = [{"at": "500ms", "for": "3s", "fault": fault}]
    if dice["fault"] == "descriptors":
        # A connection that is open at the beginning leaves room for the next ones.
        steps[0] |= {"for": "1s", "every": "1500ms"}
    if dice["ends-by-request"] == "yes":
        steps.append({"at": "3s", "for": "1s", "fault": "kill", "on": "api"})
    beside = dice.pick("beside", "none*3 delay duplicate reorder slow-request")
    if beside != "none":
        options: Map = {"between": ["app", "api"]}
        if beside == "slow-request":
            options |= {"delay": "50ms", "when": "body", "share": 1}
        steps.append({"at": "0s", "for": "5s", "fault": {beside: options}})
    keys: Map = {
        "provider": dice.pick("provider", "simulated*9 local"),
        "seed": int(dice["seed"]),
        "targets": ["target.yaml"],
        "rate": 10,
        "warm_up": "1s",
        "time_limit": "5s",
        "recovery_limit": "10s",
        "schedule": steps,
    }
    if dice["fault"] == "half-open" and dice.one_in("sparse", 2):
        # Hardly any operation is due while the recovery is checked.
        keys |= {"provider": "simulated", "rate": 0.05, "warm_up": "10m"}
        keys["time_limit"] = "10m"
        keys["schedule"] = [{**steps[0], "for": "9m"}]
    if dice.one_in("date", 5):
        keys["start_time"] = "2096-02-28T23:59:57Z"
    return keys
