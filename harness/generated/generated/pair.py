"""A seed's two twins, and the trial that they go through."""

import copy
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import count

from . import forms
from .campaigns import aimed, choose_fault, draw_campaign
from .dice import Dice, Impossible
from .project import Map, Project, flow
from .secrets import plant
from .services import draw_services
from .storage import draw_storage
from .system import draw_system
from .twists import Twist, choose_twist
from .ways import WORKLOADS, draw_way

ATTEMPTS = 20_000
#: Comes shortly before each needed fault. What the store holds by then is not durable yet.
CRASH_BESIDE: Map = {
    "at": "3800ms",
    "every": "4s",
    "for": "20ms",
    "fault": {"power-loss": {"on": "side"}},
}


@dataclass
class Pair:
    dice: Dice
    twist: Twist
    sound: Project
    broken: Project
    #: The broken twin without the check that finds its bug, if the trial is a replay.
    unchecked: Project | None = None

    def documents(self, project: Project) -> dict[str, Map]:
        """The YAML files of a twin."""
        top = (
            forms.description(self.dice, project)
            if has_forms(self.dice)
            else project.top
        )
        campaign = {"campaign.yaml": project.campaign} if project.campaign else {}
        return {forms.file_name(self.dice): top, **campaign}


def has_forms(dice: Dice) -> bool:
    """Whether the system can also be written without roles, or as a Compose file."""
    return dice["way"] != "crash" and dice["services"] == "no"


def draw_pair(seed: int, limits: Mapping[str, str]) -> Pair:
    """Draws again until the choices fit together. The twist stays, so that the demanding ones are not rare."""
    for outer in count():
        try:
            first = Dice(f"{seed} {outer}", limits)
            choose_twist(first)
            for attempt in range(100):
                try:
                    return exact_pair(
                        f"{seed} {outer} {attempt}", {**limits, "twist": first["twist"]}
                    )
                except Impossible:
                    pass
        except Impossible:
            pass
        if outer * 100 > ATTEMPTS:
            break
    raise Impossible(f"no system has {dict(limits)}")


def exact_pair(seed: str, limits: Mapping[str, str]) -> Pair:
    dice = Dice(seed, limits)
    twist = choose_twist(dice)
    trial = dice.pick(
        "trial", "campaign*5 run*2 hunt*3" + (" replay*4" if twist.hide else "")
    )
    dice.pick("seed", map(str, range(1, 100)))
    if twist.limits.get("way") == "crash":
        dice.pick("way", "crash")
        dice.pick("provider", "simulated")
        dice.limit({"trial": "run hunt replay"})
        sound = draw_storage(dice)
    elif "services" in twist.limits:
        dice.pick("services", "yes")
        dice.pick("way", "own")
        sound = draw_services(dice)
    else:
        sound = draw_servers(dice, twist, trial)
    if trial == "hunt":
        dice.one_in("keep-going", 3)
        # Shrinking and the second opinion take a minute.
        dice.one_in("shrinks", 20)
        if dice.pick("split", "whole*5 workers shards resumed nights") == "shards":
            dice.one_in("known-only-to-merge", 2)
    if has_forms(dice):
        # Writing the description makes choices too.
        forms.description(dice, sound)
    dice.finish()
    twist.prepare(dice, sound)
    broken = copy.deepcopy(sound)
    broken.bug |= twist.bug
    twist.change(dice, broken)
    pair = Pair(dice, twist, sound, broken)
    if trial == "replay" and twist.hide:
        pair.unchecked = copy.deepcopy(broken)
        twist.hide(dice, pair.unchecked)
    return pair


def draw_servers(dice: Dice, twist: Twist, trial: str) -> Project:
    if trial == "replay":
        dice.limit(
            {
                "fault": "none",
                "slow": "none",
                "language": "c",
                "package": twist.limits.get("package", "none"),
                "side": "none idle",
            }
        )
        dice.limit({"workload": "register set append counter bank mix"})
        if twist.bug["bug"] in ("segfault", "abort", "exit"):
            dice.limit({"form": "roles images compose"})
    if trial == "run" and twist.needs:
        # Only these ways get kills and lost replies by default.
        dice.limit(
            {
                "way": "own commands templates"
                + (" health" if twist.needs != "lost-reply" else "")
            }
        )
    if trial in ("campaign", "replay"):
        choose_fault(dice)
    dice.pick(
        "provider",
        "simulated*19 local" if trial in ("campaign", "run") else "simulated",
    )
    project = draw_system(dice)
    draw_way(dice, project)
    plant(dice, project)
    if trial in ("campaign", "replay"):
        draw_campaign(dice, project)
        if twist.needs:
            project.campaign.setdefault("schedule", []).append(
                needed_step(dice, twist.needs)
            )
        if dice["sync"] == "lazy" and dice["side"] == "idle" and twist.needs:
            project.campaign["schedule"].append(CRASH_BESIDE)
    elif trial == "run":
        project.flags = flags_of_run(dice)
    return project


def needed_step(dice: Dice, fault: str) -> Map:
    if fault == "lost-reply":
        options = {"to": "n1" if dice["form"] == "plain" else "db", "share": 0.5}
        return {"at": "1s", "for": "10s", "fault": {fault: options}}
    step = {"at": "4s", "every": "4s", "for": "500ms", "fault": aimed(dice, fault)}
    return (
        {**step, "on": "n1" if dice["form"] == "plain" else "db"}
        if fault in ("kill", "stop")
        else step
    )


def flags_of_run(dice: Dice) -> list[str]:
    flags = []
    if dice["form"] == "plain" and forms.plain_nodes(dice) not in (1, 5):
        flags += ["--nodes", str(forms.plain_nodes(dice))]
    if dice["way"] == "client":
        name = dice["workload"]
        flags += [
            "--workload",
            flow({name: WORKLOADS[name]}) if WORKLOADS[name] else name,
        ]
    return flags
