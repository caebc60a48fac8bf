"""What makes the second twin wrong: a bug of the system, perhaps under a careless test, or a mistake in its description."""

import re
from dataclasses import dataclass, field

from . import changes, services
from .dice import Dice


@dataclass(frozen=True)
class Twist:
    limits: dict[str, str]
    #: Lines of `bug.conf`.
    bug: dict[str, str] = field(default_factory=dict)
    #: A change of the broken twin, and one of both twins.
    change: changes.Change = changes.nothing
    prepare: changes.Change = changes.nothing
    #: A fault that must hit the database, or the part that the bug is in.
    needs: str = ""
    #: A pattern. If the output matches it, the run may pass: squall has named what it saw.
    named: str = ""
    #: Removes the check that finds the bug. Only twists that have it are replayed.
    hide: changes.Change | None = None
    #: Whether `hide` comes without any change of what the system reads.
    hides_in_the_test: bool = False
    #: Whether a first hunt writes the sound twin's findings into a file of known ones.
    accepts: bool = False
    #: Whether the broken twin resumes a campaign that the sound one has finished.
    resumes: bool = False
    #: Whether a hunt's first seeds must show the bug.
    is_shallow: bool = False
    #: Whether only the test is wrong, so that a violation is the wrong colour too.
    is_innocent: bool = False
    weight: int = 2

    def is_named(self, output: str) -> bool:
        return bool(self.named and re.search(self.named, output))

    @property
    def may_sleep(self) -> bool:
        """Whether the faults of one run can keep the bug from striking. The store's timer starts again at each kill."""
        return bool(self.needs) or self.bug.get("bug") in TIMED_BUGS


#: These strike 1.2 s after a start.
TIMED_BUGS = (
    "complaint",
    "segfault",
    "child-segfault",
    "abort",
    "exit",
    "quits",
    "logs-a-bug",
)

CHECKED = {
    "way": "client own commands templates",
    "sync": "fsync fdatasync O_DSYNC syncfs",
    "agreement": "no",
}
TICKETS = {**CHECKED, "way": "own commands templates", "model": "no"}
# These workloads notice what a store has forgotten, however rarely that happens.
KEPT = {**CHECKED, "workload": "set causal-reverse mix append counter"}
OWN = {**TICKETS, "way": "own", "eventually": "no"}
LOSES = {"bug": "loses", "in": "db"}
UNRESTARTED = {"restart": "never", "campaign-watchdog": "no"}
RESTARTED = {
    "restart": "always on-failure",
    "form": "roles images compose",
    "trial": "hunt",
}
MEMBERS = {
    "members": "alike apart",
    "apps": "1 2 3",
    "fault": "none kill pause delay clock partition",
}
APART = {**MEMBERS, "members": "apart", "cluster": "no", "second-digest": "no"}
#: For a twist that brings its own schedule.
SCHEDULED = {
    "trial": "campaign",
    "provider": "simulated",
    "form": "roles",
    "slow": "none",
    "fault": "none",
    "schedule": "none",
    "amendment": "no",
}
ALONE = {"members": "none", "twins": "no"}
VARIED = {"form": "roles plain images", "sync": "fsync", "copy": "write"}
MIGRATED = {"seeded": "yes", "migration": "yes"}
VARY_SYNC = changes.setting("vary.options.sync", ["fsync", "fdatasync"])
CRASH = {"way": "crash", "may_lose": "no"}
SUITE = {
    "services": "yes",
    "fault": "own-closed",
    "suite": "yes",
    "ends-by-request": "no",
}
SIGNAL = r"SIGSEGV|SIGABRT|signal (11|6)\b"


def careless_test(style: str, package: str, **more: str) -> Twist:
    return Twist(
        {**OWN, "package": package, **more}, LOSES, changes.careless(style), weight=1
    )


TWISTS: dict[str, Twist] = {
    # Bugs in what the system stores
    "loses": Twist(CHECKED, LOSES, hide=changes.weaken_the_test, weight=16),
    "loses-a-transaction": Twist(
        {
            **CHECKED,
            "way": "client",
            "workload": "isolation",
            "trial": "campaign",
            "fault": "none",
        },
        LOSES,
        weight=1,
    ),
    "loses-after-a-resume": Twist(
        {**CHECKED, "trial": "campaign", "provider": "simulated"},
        LOSES,
        resumes=True,
        weight=1,
    ),
    "loses-later": Twist(TICKETS, {**LOSES, "when": "later"}, weight=3),
    "loses-in-memory": Twist(
        {
            **OWN,
            "trial": "run hunt",
            **ALONE,
            "seeded": "no",
            "membership": "no",
        },
        LOSES,
        prepare=changes.leave_out_kills,
        weight=1,
    ),
    # Behind an application, only its own probe can show that the store has stopped.
    **{
        f"loses-before-it-stalls{name}": Twist(
            {**CHECKED, **SCHEDULED, **ALONE, "aborts": "no", "panics": "no", **limits},
            LOSES,
            prepare=changes.stall_after_a_disk_error,
            weight=1,
        )
        for name, limits in (("", {"apps": "0"}), ("-in-sight", {"ready": "command"}))
    },
    "loses-before-it-needs-a-stop": Twist(
        {**CHECKED, **SCHEDULED, **ALONE, "aborts": "no", "panics": "no", "apps": "0"},
        LOSES,
        prepare=changes.stall_and_need_a_stop,
        weight=1,
    ),
    "loses-behind-a-shell": Twist(
        {**OWN, **SCHEDULED, **ALONE, "programs": "no", "apps": "0"},
        LOSES,
        prepare=changes.forward_through_a_shell,
        weight=1,
    ),
    "loses-beside-a-courier": Twist(
        {**OWN, **SCHEDULED}, LOSES, prepare=changes.add_a_courier, weight=1
    ),
    "loses-beside-a-late-saver": Twist(
        {**OWN, **SCHEDULED, **ALONE, "programs": "no", "apps": "0"},
        LOSES,
        prepare=changes.add_a_late_saver,
        weight=1,
    ),
    "loses-beside-a-retrier": Twist(
        {**OWN, **SCHEDULED}, LOSES, prepare=changes.add_a_retrier, weight=1
    ),
    "lags-without-cas": Twist(
        {**CHECKED, "way": "client", "package": "none", "trial": "run", "apps": "0"},
        {"bug": "lags", "in": "db"},
        prepare=changes.support_no_cas,
        weight=1,
    ),
    "loses-beside-a-companion": Twist(
        {**OWN, **SCHEDULED}, LOSES, prepare=changes.add_a_companion, weight=1
    ),
    "cannot-start-after-a-full-disk": Twist(
        {**SCHEDULED, **UNRESTARTED, "way": "health own"},
        prepare=changes.add_a_scribe,
        change=changes.refuse_an_empty_state,
        weight=1,
    ),
    "cannot-start-at-the-end": Twist(
        {**OWN, **SCHEDULED},
        prepare=changes.restart_a_worker_at_the_end,
        change=changes.refuse_a_stale_lock,
        weight=1,
    ),
    "gives-up-quietly": Twist(
        {**OWN, **SCHEDULED},
        prepare=changes.add_a_locking_worker,
        change=changes.refuse_a_stale_lock,
        named="not tested: whether .*`worker` on worker stays? up",
        weight=1,
    ),
    "fails-in-the-background": Twist(
        {**OWN, **SCHEDULED},
        prepare=changes.add_a_background_worker,
        change=changes.refuse_the_lock_of_its_script,
        named="failed.*: `sh` on worker ended with exit code 3",
        weight=1,
    ),
    "ends-before-its-probe": Twist(
        {**SCHEDULED, **UNRESTARTED, "way": "health", "form": "plain", "apps": "0"},
        change=changes.end_unnoticed,
        weight=1,
    ),
    "loses-beside-a-rejoin": Twist(
        {**OWN, **SCHEDULED, "apps": "3", "language": "c", "membership": "yes"},
        LOSES,
        prepare=changes.rejoin_after_a_stop,
        weight=1,
    ),
    "forgets": Twist(KEPT, {"bug": "forgets", "in": "db"}, needs="kill", weight=4),
    "forgets-under-a-weak-promise": Twist(
        {
            **CHECKED,
            "way": "client",
            "package": "none",
            "workload": "append wr predicates ordered-map long-fork",
            "trial": "campaign",
        },
        {"bug": "forgets", "in": "db"},
        prepare=changes.setting("promises", "snapshot-isolation"),
        needs="kill",
    ),
    "aborts-after-a-pause": Twist(
        {
            **CHECKED,
            **UNRESTARTED,
            "trial": "campaign",
            "fault": "pause",
            "provider": "simulated",
        },
        {"bug": "aborts-after-a-pause", "in": "db"},
        needs="pause",
        weight=1,
    ),
    "forgets-at-a-stop": Twist(
        {**KEPT, "trial": "hunt", "only-stops": "yes"},
        {"bug": "forgets", "in": "db"},
        needs="stop",
        weight=1,
    ),
    "ignores-read-errors": Twist(
        {
            **KEPT,
            "trial": "campaign",
            "fault": "failpoint-error/read failpoint-error/open disk-error/open",
        },
        {"bug": "ignores-errors", "in": "db"},
        needs="kill",
        weight=1,
    ),
    "ignores-a-short-write": Twist(
        {**KEPT, "trial": "campaign", "fault": "disk-full"},
        {"bug": "short-write", "in": "db"},
        needs="kill",
        weight=1,
    ),
    "no-flush": Twist(
        {**KEPT, "trial": "campaign hunt"},
        {"bug": "no-flush", "in": "db"},
        needs="power-loss",
    ),
    "no-flush-after-a-stop": Twist(
        {**KEPT, "trial": "hunt", "form": "plain", "sync": "fsync fdatasync"},
        {"bug": "no-flush", "in": "db", "when": "stopped"},
        needs="power-loss",
        weight=1,
    ),
    "no-flush-in-a-short-hunt": Twist(
        {**KEPT, "trial": "hunt", "side": "none idle", "split": "whole"},
        {"bug": "no-flush", "in": "db"},
        needs="power-loss",
        is_shallow=True,
        weight=1,
    ),
    "repeats": Twist(
        {**TICKETS, "apps": "1 2 3"},
        {"bug": "repeats", "in": "db"},
        needs="lost-reply",
        weight=3,
    ),
    "repeats-after-a-slow-start": Twist(
        {
            **OWN,
            "apps": "1 2",
            "language": "c",
            "slow": "app db",
            "delay": "15000",
            "trial": "run",
        },
        {"bug": "repeats", "in": "db"},
        needs="lost-reply",
    ),
    "never-flushes-lazily": Twist(
        # The store flushes at its start, so a kill before each power loss would keep the promise.
        # So would a torn write that leaves the oldest writes.
        {
            "sync": "lazy",
            "trial": "campaign hunt",
            "fault": "none power-loss pause partition delay clock",
        },
        {"bug": "no-flush", "in": "db"},
        needs="power-loss",
        named=r"may_lose",
    ),
    "never-flushes-after-a-kill": Twist(
        {**SCHEDULED, "sync": "lazy", "lost-by": "kill"},
        {"bug": "no-flush", "in": "db"},
        prepare=changes.lose_power_after_a_kill,
        weight=1,
    ),
    "stores-in-memory": Twist(
        {**KEPT, "trial": "campaign hunt", "form": "roles plain"},
        {"bug": "in-memory", "in": "db"},
        needs="power-loss",
        weight=1,
    ),
    "stores-elsewhere": Twist(
        {**KEPT, "trial": "campaign hunt", "form": "roles plain"},
        {"bug": "no-flush", "in": "db", "folder": "/var/lib/shop"},
        needs="power-loss",
        named="/var/lib",
        weight=1,
    ),
    "stores-in-a-temporary-folder": Twist(
        {**KEPT, "trial": "campaign", "form": "roles plain"},
        {"bug": "no-flush", "in": "db", "folder": "/tmp/shop"},
        needs="power-loss",
        named="the files in .*/tmp",
        weight=1,
    ),
    # Bugs in how its programs live
    **{
        name: Twist(
            UNRESTARTED,
            {"bug": name, "in": "db"},
            hide=changes.setting("roles.db.restart", "always"),
        )
        for name in ("segfault", "abort", "exit")
    },
    "segfault-under-restart": Twist(
        RESTARTED, {"bug": "segfault", "in": "db", "when": "first-life"}, named=SIGNAL
    ),
    "panic-under-restart": Twist(
        RESTARTED, {"bug": "panic", "in": "db", "when": "first-life"}
    ),
    "segfault-under-load": Twist(
        {
            **OWN,
            "form": "roles images compose",
            "trial": "run",
            "provider": "simulated",
            "package": "none",
            "apps": "0",
            "members": "none",
        },
        {"bug": "overload", "in": "db", "when": "first-life"},
        named=SIGNAL,
        weight=1,
    ),
    "keeps-exiting-with-0": Twist(
        {**RESTARTED, "trial": "campaign hunt"},
        {"bug": "quits", "in": "db", "when": "restarted"},
        needs="kill",
        weight=1,
    ),
    "worker-keeps-exiting-with-0": Twist(
        {**SCHEDULED, "apps": "0"},
        {"bug": "quits", "in": "app", "when": "restarted"},
        prepare=changes.add_a_worker,
        weight=1,
    ),
    "worker-never-stays-up": Twist(
        {**SCHEDULED, "apps": "0", "poller": "no"},
        {"bug": "quits", "in": "app"},
        prepare=changes.add_a_worker,
        named="counts as a job",
        weight=1,
    ),
    "migration-crashes-once": Twist(
        {**MIGRATED, "form": "roles"},
        {"bug": "first-seed-segfaults"},
        prepare=changes.setting("roles.migrate.restart", "on-failure"),
        named=SIGNAL,
        weight=1,
    ),
    "migration-crashes-in-an-upgrade": Twist(
        {**SCHEDULED, **VARIED, "form": "roles", **MIGRATED},
        {"bug": "last-seed-segfaults"},
        prepare=changes.migrate_twice,
        named="runs once.*SIGSEGV",
        weight=1,
    ),
    "slow-migration-crashes": Twist(
        {**SCHEDULED, **MIGRATED, **VARIED, "form": "roles", "trouble": "yes"},
        {"bug": "last-seed-segfaults"},
        prepare=changes.migrate_slowly,
        named="runs once.*SIGSEGV",
        weight=1,
    ),
    "child-of-a-migration-crashes": Twist(
        {**MIGRATED, "form": "roles", "provider": "simulated"},
        {"bug": "seed-child-segfaults"},
        named=SIGNAL,
        weight=1,
    ),
    "compaction-crashes": Twist(
        {"trial": "campaign", "fault": "maintenance", "schedule": "none"},
        {"bug": "compaction-segfaults"},
        named=SIGNAL,
        weight=1,
    ),
    "probe-crashes-once": Twist(
        {"ready": "command", "form": "roles"},
        {"bug": "first-probe-segfaults"},
        named=SIGNAL,
        weight=1,
    ),
    "set-up-complains": Twist(
        {"seeded": "yes", "migration": "no", "form": "roles", "trouble": "yes"},
        {"bug": "seed-complains"},
        named="BROKEN 19",
        weight=1,
    ),
    "migration-complains": Twist(
        {**MIGRATED, "form": "roles", "trouble": "yes"},
        {"bug": "seed-complains"},
        weight=1,
    ),
    "worker-crashes-under-restart": Twist(
        {"members": "alike apart", "fragile": "yes", "trial": "hunt"},
        {"bug": "segfault", "in": "member"},
        named=SIGNAL,
    ),
    "child-segfaults": Twist(
        {"provider": "simulated"}, {"bug": "child-segfault", "in": "db"}, named=SIGNAL
    ),
    "child-panics": Twist({"trial": "hunt"}, {"bug": "child-panic", "in": "db"}),
    "aborts-at-a-stop": Twist(
        {"trial": "campaign"},
        {"bug": "aborts-at-a-stop", "in": "db"},
        needs="stop",
        named=SIGNAL,
        weight=1,
    ),
    **{
        f"sometimes-restarts-{name}": Twist(
            {**CHECKED, "trial": "hunt", "model": "no"},
            {"bug": name, "in": "db"},
            weight=1,
        )
        for name in ("read-only", "unreadable")
    },
    "stalls-beside-refusals": Twist(
        {**OWN, "trial": "hunt", "package": "python", "refusals": "yes"},
        {"bug": "read-only", "in": "db"},
        weight=1,
    ),
    # A partial stall shows only between faults, and a single run may have too little such time.
    "read-only-beside-reads": Twist(
        {
            **CHECKED,
            "trial": "hunt",
            "way": "commands",
            "report": "plain tap junit words",
        },
        {"bug": "read-only", "in": "db", "one-in": "1", "mixed": "yes"},
        needs="kill",
        weight=1,
    ),
    "writes-hang-after-restart": Twist(
        {**CHECKED, "model": "no"},
        {"bug": "locked", "in": "db", "when": "restarted"},
        needs="kill",
    ),
    "some-writes-hang": Twist(
        {**KEPT, "trial": "hunt", "way": "client own", "model": "no"},
        {"bug": "locked", "in": "db", "when": "restarted", "some": "yes"},
        needs="kill",
    ),
    "rare-writes-hang": Twist(
        {**OWN, "package": "python", "refusals": "no"},
        {"bug": "locked", "in": "db", "when": "restarted", "rare-writes": "yes"},
        needs="kill",
        weight=1,
    ),
    "drivers-hang-for-good": Twist(
        {**CHECKED, "way": "templates"},
        {"bug": "locked", "in": "db", "when": "later"},
        changes.wait_for_ever,
        weight=1,
    ),
    "hangs": Twist(
        {**CHECKED, "way": "client own commands"},
        {"bug": "hangs", "in": "db", "when": "later"},
    ),
    "hangs-after-restart": Twist(
        {"ready": "command http"},
        {"bug": "hangs", "in": "db", "when": "restarted"},
        needs="kill",
    ),
    **{
        f"one-application-{name}": Twist(
            {
                **CHECKED,
                "way": "client own",
                **SCHEDULED,
                "apps": "3",
                "language": "c",
                "app-ready": "port",
                "workload": "set register counter",
            },
            {"bug": bug, "in": "app", "when": "restarted"},
            prepare=changes.kill_an_application(at, keys),
            weight=1,
        )
        for name, bug, at, keys in (
            ("hangs-with-few-clients", "hangs", "4s", {"concurrency": 2}),
            ("hangs-from-the-start", "hangs", "0s", {"warm_up": "0s"}),
            ("refuses-writes", "no-writes", "4s", {}),
            ("refuses-writes-at-the-end", "no-writes", "13500ms", {"rate": 20}),
        )
    },
    "bad-first-start": Twist(
        {**UNRESTARTED, "trial": "hunt", "setup": "yes", "form": "roles plain images"},
        {"bug": "bad-first-start", "in": "db"},
    ),
    "starts-unusable": Twist(
        {**CHECKED, "trial": "hunt"}, {"bug": "unusable", "in": "db"}
    ),
    "beside-an-accepted-bug": Twist(
        {
            **CHECKED,
            **UNRESTARTED,
            "trouble": "yes",
            "asserts": "yes",
            "trial": "hunt",
            "split": "whole",
        },
        change=changes.add_another_bug,
        prepare=changes.accept_a_bug,
        accepts=True,
        weight=4,
    ),
    "complains": Twist(
        {"trouble": "yes"},
        {"bug": "complaint", "in": "db"},
        named="is excused.*BROKEN",
        hide=changes.remove("trouble"),
    ),
    **{
        f"{name}-after-a-known-line": Twist(
            {**UNRESTARTED, "trouble": "yes", "trial": "hunt", "secret": "no"},
            {"bug": name, "in": "db"},
            prepare=changes.print_a_known_line,
            weight=1,
        )
        for name in ("complaint", "segfault")
    },
    "complaint-becomes-a-crash": Twist(
        {"trouble": "yes", "restart": "always", "form": "roles", "trial": "replay"},
        {"bug": "complaint", "in": "db"},
        hide=changes.crash_instead,
        weight=1,
    ),
    "complains-beside-its-log": Twist(
        {
            **MEMBERS,
            "members": "alike",
            "state": "file",
            "log": "voter",
            "rotation": "rename remove",
            "trouble": "yes",
        },
        {"bug": "complaint-after-rotation", "in": "member"},
        named="is excused.*BROKEN",
        weight=1,
    ),
    "complains-before-a-rotation": Twist(
        {
            **MEMBERS,
            "members": "alike",
            "state": "file",
            "rotation": "rename remove truncate",
            "trouble": "yes",
        },
        {"bug": "complaint-before-rotation", "in": "member"},
        named="is excused.*BROKEN|a running program truncates it",
        weight=1,
    ),
    "false-assertion": Twist(
        {"asserts": "yes"}, {"bug": "false-assertion", "in": "db", "when": "later"}
    ),
    "never-heals": Twist(
        {"seeded": "yes"}, {"bug": "never-heals"}, hide=changes.remove("healed")
    ),
    **{
        f"probe-is-{name}": Twist(
            {"seeded": "yes", "trial": "replay", "form": "roles"},
            {"bug": "never-heals"},
            prepare=changes.probe_by_a_script,
            hide=hide,
            hides_in_the_test=True,
            weight=1,
        )
        for name, hide in (
            ("emptied", changes.empty_the_probe),
            ("loosened", changes.setting("options.seeded", "no")),
        )
    },
    # Bugs of the election
    "two-leaders": Twist(
        MEMBERS,
        {"bug": "two-leaders", "in": "member"},
        hide=changes.remove("state"),
        weight=5,
    ),
    "two-leaders-between-power-losses": Twist(
        {**MEMBERS, **SCHEDULED, "members": "alike", "state": "file"},
        {"bug": "two-leaders", "in": "member"},
        prepare=changes.cut_the_power_of_voters,
        weight=1,
    ),
    "two-leaders-after-restart": Twist(
        {**MEMBERS, "state": "file both"},
        {"bug": "two-leaders", "in": "member", "when": "restarted"},
        needs="restart-all",
    ),
    "two-leaders-scaled-down": Twist(
        {**MEMBERS, "members": "alike", "form": "roles", "trial": "replay"},
        {"bug": "two-leaders", "in": "member"},
        hide=changes.setting("roles.voter.count", 1),
        weight=1,
    ),
    "two-leaders-apart": Twist(
        APART,
        {"bug": "two-leaders", "in": "member"},
        hide=changes.name_clusters("east", "west"),
        weight=1,
    ),
    "half-named-cluster": Twist(
        APART,
        {"bug": "two-leaders", "in": "member"},
        changes.name_clusters("west"),
        weight=1,
    ),
    "misspelt-role": Twist(
        {**APART, "state": "http"},
        {"bug": "two-leaders", "in": "member"},
        changes.misspell_role,
        weight=1,
    ),
    "forgotten-group": Twist(
        {**APART, "state": "console file both"},
        {"bug": "two-leaders", "in": "member"},
        changes.add_a_group,
        named="never showed the same `group`",
        weight=1,
    ),
    "last-without-commit": Twist(
        {**APART, "state": "http"},
        change=changes.forget_the_commit,
        named="`last` was not checked",
        weight=1,
    ),
    "forgets-its-term": Twist(
        {
            **MEMBERS,
            "state": "file",
            "rotation": "at-start",
            "dates": "no",
            "trial": "campaign",
        },
        {"bug": "forgets-term", "in": "member", "when": "restarted"},
        needs="restart-all",
        weight=1,
    ),
    "no-terms": Twist(MEMBERS, {"bug": "no-terms", "in": "member"}),
    "goes-back": Twist(
        {**MEMBERS, "state": "console file both"},
        {"bug": "goes-back", "in": "member"},
        weight=1,
    ),
    "recounts-commits": Twist(
        {**MEMBERS, "state": "console"},
        {"bug": "recounts-commits", "in": "member"},
        weight=1,
    ),
    "goes-back-beside-a-job": Twist(
        {**MEMBERS, "members": "alike", "state": "console", "form": "roles"},
        {"bug": "goes-back", "in": "member"},
        prepare=changes.add_a_job_to_members,
        weight=1,
    ),
    "renames-its-role": Twist(
        {**MEMBERS, "state": "http command", "trial": "campaign"},
        {"bug": "renames-its-role", "in": "member", "when": "restarted"},
        needs="restart-all",
        weight=1,
    ),
    "renames-its-digest": Twist(
        {**MEMBERS, "state": "http", "trial": "campaign", "second-digest": "no"},
        {"bug": "renames-its-digest", "in": "member", "when": "restarted"},
        needs="restart-all",
        named="not tested: the `digest` of",
        weight=1,
    ),
    "diverged-digest-is-renamed": Twist(
        {**MEMBERS, "members": "alike", "state": "http", "trial": "replay"},
        {"bug": "third-diverges", "in": "member"},
        hide=changes.rename_the_third_digest,
        weight=1,
    ),
    "each-is-its-own-group": Twist(
        {**MEMBERS, "members": "alike", "state": "http"},
        {"bug": "two-leaders", "in": "member"},
        changes.group_by_name,
        named="no other has the same `group`",
        weight=1,
    ),
    "diverges": Twist(
        {**MEMBERS, "state": "http"},
        {"bug": "diverges", "in": "member"},
        hide=changes.remove("state"),
    ),
    "commits-old-entry": Twist(
        {**MEMBERS, "state": "http"},
        {"bug": "commits-old-entry", "in": "member"},
        weight=1,
    ),
    # Careless tests of a broken system
    **{
        style: careless_test(style, "python")
        for style in (
            "list-of-results",
            "result-with-reason",
            "library-assertion",
            "library-assertion-at-the-end",
            "in-a-pool",
            "in-a-task-group",
            "assert-in-a-thread",
            "error-in-a-thread",
            "exit-in-a-thread",
            "task-is-not-asked",
            "future-is-not-asked",
            "result-is-not-asked",
        )
    },
    "case-is-skipped": Twist(
        {**CHECKED, "way": "commands", "report": "unittest"},
        # A suite that fails from its start is an error, and leaves nothing to replay.
        {**LOSES, "when": "later"},
        hide=changes.edit_the_test("skips"),
        weight=1,
    ),
    **{
        f"check-is-{name}": Twist(
            {
                **CHECKED,
                "way": "commands",
                "trial": "replay",
                "form": "roles plain",
                "report": "plain",
                "tester": "no",
                "ending": "none",
            },
            LOSES,
            prepare=prepare,
            hide=hide,
            hides_in_the_test=True,
            named=named,
            weight=1,
        )
        for name, prepare, hide, named in (
            ("emptied", changes.audit_by_a_script, changes.empty_the_script, ""),
            (
                "emptied-beside-an-update",
                changes.audit_with_a_tool,
                changes.empty_the_script_and_update_its_tool,
                "",
            ),
            (
                "emptied-beside-a-library",
                changes.audit_beside_a_library,
                changes.empty_the_script_and_update_the_library,
                "",
            ),
            (
                "replaced",
                changes.audit_by_a_script,
                changes.replace_the_script,
                "no program of the system reads",
            ),
        )
    },
    "option-allows-losses": Twist(
        {**OWN, "package": "python", "trial": "replay", "form": "roles plain"},
        LOSES,
        prepare=changes.setting("options.allowed_losses", 0),
        hide=changes.setting("options.allowed_losses", 1000),
        weight=1,
    ),
    "second-model": Twist(
        {**CHECKED, "way": "own", "package": "python", "model": "yes"},
        LOSES,
        changes.careless("second-model"),
        weight=1,
    ),
    "model-has-numbers-as-keys": Twist(
        {**CHECKED, "way": "own", "package": "python", "model": "yes"},
        change=changes.careless("numbers-as-keys"),
        is_innocent=True,
        weight=1,
    ),
    "model-is-removed": Twist(
        {**CHECKED, "way": "own", "package": "python", "model": "yes"},
        LOSES,
        hide=changes.edit_the_test("no-model"),
        weight=1,
    ),
    **{
        style: Twist(
            {**OWN, "package": packages},
            LOSES,
            changes.careless(style),
            named="counts as an outage",
            weight=1,
        )
        for style, packages in (
            ("own-exception", "python node go"),
            ("own-exception-aside", "python node"),
            ("file-is-not-found", "python"),
            ("worded-os-error", "python"),
        )
    },
    "task-is-not-awaited": Twist(
        {**OWN, "package": "python"},
        LOSES,
        changes.careless("task-is-not-awaited"),
        named="never awaited",
        weight=1,
    ),
    "property-is-not-reached": Twist(
        {**OWN, "package": "python"},
        LOSES,
        changes.guard_the_property,
        named="`no ticket is lost`, which was never evaluated",
        weight=1,
    ),
    **{
        name: Twist(
            {**CHECKED, "way": "commands", "report": "unittest", "reporter": "yes"},
            LOSES,
            changes.careless(style),
            weight=1,
        )
        for name, style in (
            ("case-is-not-awaited", "async"),
            ("decorator-does-not-await", "decorated"),
        )
    },
    **{
        f"case-checks-{name}": Twist(
            {
                **CHECKED,
                "way": "commands",
                "report": "unittest",
                "reporter": "yes",
                "ending": "none",
            },
            LOSES,
            changes.careless(style),
            weight=1,
        )
        for name, style in (
            ("in-a-future", "unread"),
            ("in-a-buffered-thread", "buffered"),
        )
    },
    "case-checks-in-a-thread-of-rust": Twist(
        {**CHECKED, "way": "commands", "report": "cargo"},
        LOSES,
        changes.careless("buffered"),
        weight=1,
    ),
    "case-returns-its-check": Twist(
        {**CHECKED, "way": "commands", "report": "unittest", "ending": "none"},
        LOSES,
        changes.careless("returns"),
        named="not tested: what a case of .* returns",
        weight=1,
    ),
    "cleanup-fails": careless_test("cleanup-fails", "python node"),
    "cleanup-fails-after-a-lookup": careless_test(
        "cleanup-fails-after-a-lookup", "python"
    ),
    **{
        style: careless_test(style, "python")
        for style in ("cleanup-fails-in-a-collector", "parses-nothing")
    },
    "not-awaited": careless_test("not-awaited", "node"),
    "not-joined": careless_test("not-joined", "python go"),
    "in-a-timer": careless_test("in-a-timer", "node"),
    "plain-assert": Twist(
        {**OWN, "package": "python node go", "keep-going": "yes"},
        {"bug": "forgets", "in": "db"},
        changes.careless("plain-assert"),
        needs="kill",
    ),
    "failure-exits-with-0": Twist(
        {**CHECKED, "way": "commands", "report": "plain words"},
        LOSES,
        changes.careless("exits-with-0"),
        weight=1,
    ),
    "checks-nothing": Twist(
        {
            **OWN,
            "way": "own commands",
            "trial": "hunt",
            "report": "plain tap code unittest",
            "finally": "no",
        },
        LOSES,
        changes.careless("checks-nothing"),
    ),
    "only-parses": Twist(
        {**OWN, "trial": "hunt", "package": "python", "finally": "no"},
        {"bug": "no-flush", "in": "db"},
        changes.careless("checks-nothing"),
        weight=1,
    ),
    # Mistakes, whatever the system does
    "checks-nothing-after-a-known-line": Twist(
        {
            **OWN,
            "trial": "hunt",
            "package": "python",
            "finally": "no",
            "asserts": "no",
            "trouble": "yes",
            "secret": "no",
        },
        change=changes.careless("checks-nothing"),
        prepare=changes.print_a_known_line,
        weight=1,
    ),
    **{
        f"{name}-beside-a-known-check": Twist(
            {**limits, "way": "commands", "form": "roles", "trial": "hunt"},
            change=change,
            prepare=changes.fail_a_known_check,
            weight=1,
        )
        for name, limits, change in (
            ("hanging-check", {}, changes.add_a_hanging_check),
            ("misspelt-state", MEMBERS, changes.misspell_state),
        )
    },
    "check-cannot-be-loaded": Twist(
        {"way": "commands", "form": "roles plain", "report": "plain tap code"},
        change=changes.add_an_unloadable_check,
        is_innocent=True,
        weight=1,
    ),
    "probe-exceeds-its-limit": Twist(
        {"seeded": "yes", "slow-probe": "yes", "form": "roles plain"},
        change=changes.forget_the_limit,
        is_innocent=True,
        weight=1,
    ),
    "job-looks-like-a-crash-loop": Twist(
        {**SCHEDULED, "programs": "no", "campaign-watchdog": "no"},
        change=changes.add_a_backup,
        is_innocent=True,
        weight=1,
    ),
    "disk-fails-without-restarts": Twist(
        {**OWN, **SCHEDULED, **ALONE, **UNRESTARTED, "apps": "0", "seeded": "no"},
        change=changes.stall_and_never_restart,
        is_innocent=True,
        weight=1,
    ),
    "shell-hides-the-server": Twist(
        {**SCHEDULED, "programs": "no"},
        change=changes.start_through_a_shell,
        is_innocent=True,
        weight=1,
    ),
    "stray-command": Twist(
        {"way": "templates", "form": "roles plain", "consumer": "none"},
        change=changes.add_a_stray_check,
        named="not tested: `.*_stray`",
        weight=1,
    ),
    "async-setup": Twist(
        {"way": "own", "package": "python"},
        change=changes.careless("async-setup"),
        weight=1,
    ),
    "check-beside-handlers": Twist(
        {"way": "client", "package": "python node go"},
        change=changes.careless("check-beside-handlers"),
        named="`never`",
    ),
    "trouble-as-a-pattern": Twist(
        {"trouble": "yes"},
        {"bug": "complaint", "in": "db"},
        changes.write_trouble_as_a_pattern,
        named=r"ROKEN.* under `trouble`",
        weight=1,
    ),
    "trouble-in-another-case": Twist(
        {"trouble": "yes"},
        {"bug": "complaint", "in": "db"},
        changes.setting("trouble", ["broken 17"]),
        named="in another case.*BROKEN",
        weight=1,
    ),
    "trouble-in-an-unlisted-log": Twist(
        {**SCHEDULED, **ALONE, "trouble": "yes"},
        {"bug": "complaint", "in": "db", "log": "server.log"},
        named="add that to `logs`.*BROKEN",
        weight=1,
    ),
    "bug-behind-harmless-errors": Twist(
        {}, {"bug": "logs-a-bug", "in": "db"}, named="TypeError: the index", weight=1
    ),
    "misspelt-log": Twist(
        {**MEMBERS, "state": "both", "trouble": "yes"},
        {"bug": "complaint", "in": "member"},
        changes.misspell_log,
        named="elections.log",
        weight=1,
    ),
    "misspelt-state": Twist(MEMBERS, change=changes.misspell_state, weight=1),
    "misspelt-promise": Twist(
        {**VARIED, "way": "client", "workload": "set"},
        change=changes.misspell_promise,
        prepare=VARY_SYNC,
        named="fsnyc",
        weight=1,
    ),
    "misspelt-leave-out": Twist(
        {**VARIED, "trial": "hunt"},
        change=changes.setting("vary.leave_out", {"sync=fsnyc": ["kill"]}),
        prepare=VARY_SYNC,
        named="fsnyc",
        weight=1,
    ),
    "misspelt-value": Twist(
        {**VARIED, "trial": "campaign", "selection": "no"},
        change=changes.misspell_value,
        prepare=VARY_SYNC,
        named="no value `fsnyc`",
        weight=1,
    ),
    "misspelt-placeholder": Twist(
        VARIED,
        change=changes.setting("roles.db.env", {"STORE_SYNC": "{ option.sync }"}),
        named=r"\{ option.sync \}",
        weight=1,
    ),
    "unused-option": Twist(
        {**VARIED, "way": "health commands", "trial": "hunt"},
        change=changes.vary_an_unused_option,
        named="`cache` changes nothing",
        weight=1,
    ),
    "misspelt-leader": Twist(
        {
            "members": "alike",
            "leader": "yes",
            "fault": "none kill pause",
            "schedule": "none",
        },
        change=changes.setting("roles.voter.leader.contains", "Leader"),
        named="probe `leader`",
        weight=1,
    ),
    "twins-never-run": Twist(
        {"twins": "yes", "form": "roles"}, change=changes.break_twins, weight=1
    ),
    "test-misses-the-server": Twist(
        {"way": "commands templates"},
        change=changes.miss_the_server,
        is_innocent=True,
        weight=1,
    ),
    "expected-bug-is-gone": Twist(
        {
            **OWN,
            "trial": "campaign",
            "package": "none",
            "finally": "no",
            "selection": "no",
            "campaign-repeat": "no",
        },
        change=changes.fix_the_bug,
        prepare=changes.expect_a_loss,
        weight=1,
    ),
    # Applications that call an API
    **{
        f"service-{bug}": Twist(
            {"services": "yes", "trial": "campaign hunt", **limits},
            {"bug": bug},
            weight=1,
        )
        for bug, limits in services.BUGS.items()
    },
    "suite-goes-on-after-a-status": Twist(
        SUITE,
        change=changes.setting("test.env.ORDERS", "45"),
        is_innocent=True,
        weight=1,
    ),
    "suite-hides-a-status-in-tls": Twist(
        SUITE, change=services.encrypt_the_suite, is_innocent=True, weight=1
    ),
    "suite-gets-429": Twist(
        SUITE, {"bug": "sheds-load"}, named="around outages", is_innocent=True, weight=1
    ),
    "suite-gets-errors-in-json": Twist(
        SUITE,
        {"bug": "reports-errors-in-json"},
        named="around outages",
        is_innocent=True,
        weight=1,
    ),
    "suite-gets-compressed-errors": Twist(
        SUITE,
        {"bug": "compresses-errors-in-json"},
        named="around outages",
        is_innocent=True,
        weight=1,
    ),
    "suite-closes-a-dead-session": Twist(
        {**SUITE, "trial": "campaign"},
        {"bug": "lists-orders-from-memory"},
        prepare=services.kill_the_session_of_the_suite,
        weight=1,
    ),
    "suite-counts-a-late-request": Twist(
        {**SUITE, "trial": "campaign"},
        change=services.delay_an_order_of_the_suite,
        named="which is no violation",
        is_innocent=True,
        weight=1,
    ),
    "suite-raises-for-an-answer-in-json": Twist(
        {**SUITE, "trial": "campaign"},
        {"bug": "denies-its-books-in-json"},
        prepare=changes.setting("test.env.RAISES", "yes"),
        weight=1,
    ),
    "suite-gets-an-injected-404": Twist(
        {**SUITE, "trial": "campaign"},
        change=services.answer_the_suite_with_404,
        named="around outages",
        is_innocent=True,
        weight=1,
    ),
    "suite-runs-on-its-server": Twist(
        SUITE, change=services.move_the_suite_to_its_server, is_innocent=True, weight=1
    ),
    "suite-expects-an-error": Twist(
        SUITE,
        change=changes.setting("test.env.NONSENSE", "yes"),
        named="around outages",
        is_innocent=True,
        weight=1,
    ),
    # Storage engines
    "engine-no-flush": Twist(CRASH, {"bug": "no-flush"}, hide=changes.pipe("verify")),
    "engine-ignores-flush-errors": Twist(
        {**CRASH, "layout": "journal"}, {"bug": "ignores-flush-errors"}, weight=1
    ),
    "engine-crashes-on-error": Twist(
        CRASH, {"bug": "crashes-on-error"}, named=SIGNAL, weight=1
    ),
    "engine-asserts-on-error": Twist(CRASH, {"bug": "asserts-on-error"}, weight=1),
    **{
        f"engine-{bug}": Twist(
            {**CRASH, "trouble": trouble},
            {"bug": bug},
            named=f"`write` stopped after a disk error {words}",
            weight=1,
        )
        for bug, trouble, words in (
            ("stops-silently", "no", "without a message"),
            ("complains-before-it-stops", "yes", "with “an acknowledged"),
        )
    },
    "engine-flushes-only-the-header": Twist(
        {**CRASH, "layout": "header"}, {"bug": "flushes-only-the-header"}, weight=1
    ),
    "engine-flushes-another-folder": Twist(
        {**CRASH, "layout": "rename"}, {"bug": "flushes-another-folder"}, weight=1
    ),
    "engine-buffers-its-output": Twist(
        {**CRASH, "layout": "journal"},
        {"bug": "flushes-at-close", "careless": "buffers-output"},
        weight=1,
    ),
    "engine-prints-through-a-pipe": Twist(
        {**CRASH, "layout": "journal"},
        {"bug": "flushes-at-close"},
        changes.pipe("write"),
        weight=1,
    ),
    **{
        f"engine-{style}": Twist(
            {**CRASH, "layout": "journal", "verify-asserts": "no"},
            {"bug": "no-flush", "careless": style},
            named="not tested: the contents of the files",
            weight=1,
        )
        for style in ("checks-only-names", "checks-only-lengths")
    },
    "engine-overwrites": Twist(
        {"way": "crash", "layout": "rename"},
        {"bug": "overwrites"},
        hide=changes.pipe("verify"),
        weight=1,
    ),
    "engine-cannot-fail": Twist(
        {"way": "crash", "layout": "rename"},
        {"bug": "overwrites"},
        changes.pipe("verify"),
        weight=1,
    ),
}


def choose_twist(dice: Dice) -> Twist:
    """Comes first, because everything else must fit it."""
    twist = TWISTS[
        dice.pick("twist", [f"{name}*{it.weight}" for name, it in TWISTS.items()])
    ]
    dice.limit(twist.limits)
    return twist
