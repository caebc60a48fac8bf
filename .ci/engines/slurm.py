"""The script of `squall init --job slurm`, submitted by an ordinary user to a real Slurm with three nodes."""

import re
import secrets
from pathlib import Path

import packages
import project
from lab import (
    AS_USER,
    USER,
    Lab,
    check,
    first_line,
    protect_cgroups,
    run,
    say,
    succeeds,
    wait_for,
)

WORKERS = 3
NODES = [f"n{number}" for number in range(1, WORKERS + 1)]
CONFIG = """
ClusterName=squall
SlurmctldHost=localhost(127.0.0.1)
SlurmUser=root
AuthInfo=socket={folder}/munge.socket
StateSaveLocation={folder}/state
SlurmdSpoolDir={folder}/spool-%n
SlurmctldPidFile={folder}/slurmctld.pid
SlurmdPidFile={folder}/slurmd-%n.pid
SlurmdParameters=config_overrides
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
MpiDefault=none
MailProg=/bin/true
SchedulerParameters=batch_sched_delay=0,sched_interval=2
MinJobAge=3600
NodeName=n[1-{count}] NodeHostname=localhost NodeAddr=127.0.0.1 Port=[7001-700{count}] CPUs=1
PartitionName=hunts Nodes=ALL
"""
ENDED = ("COMPLETED", "FAILED", "CANCELLED", "TIMEOUT")


def install() -> None:
    packages.debian("munge", "slurmctld", "slurmd", "slurm-client")


class Slurm:
    def __init__(self, lab: Lab) -> None:
        folder = lab.directory("slurm")
        self.env = {**lab.env, "SLURM_CONF": str(folder / "slurm.conf")}
        (folder / "slurm.conf").write_text(CONFIG.format(folder=folder, count=WORKERS))
        protect_cgroups()
        run("hostname", "localhost")
        # Slurm runs jobs only for a user with a name, and resolves addresses only if an interface has one.
        (folder / "passwd").write_text(
            f"root:x:0:0::/root:/bin/sh\nuser:x:{USER}:{USER}::{lab.env['HOME']}:/bin/sh\n"
        )
        run("mount", "--bind", folder / "passwd", "/etc/passwd")
        run("ip", "address", "add", "192.0.2.1/32", "dev", "lo")
        key = folder / "munge.key"
        key.touch(0o600)
        key.write_bytes(secrets.token_bytes(128))
        files = [
            f"--{k}-file={folder}/munge.{k}" for k in ("key", "pid", "seed", "log")
        ]
        socket = f"--socket={folder}/munge.socket"
        lab.start("munged", "munged", "--foreground", socket, *files)
        wait_for("munged", lambda: succeeds("munge", "--no-input", socket))
        lab.start("slurmctld", "slurmctld", "-D", env=self.env)
        for node in NODES:
            lab.start(f"slurmd-{node}", "slurmd", "-D", "-N", node, env=self.env)
        idle = ("sinfo", "--noheader", "--Node", "--states=idle", "--format=%N")
        wait_for("idle nodes", lambda: self.ask(*idle).split() == NODES)

    def ask(self, *command: str, cwd: Path | None = None) -> str:
        return run(*AS_USER, *command, cwd=cwd, env=self.env).stdout

    def job(self, name: str) -> dict[str, str]:
        return dict(
            re.findall(r"(\w+)=(\S*)", self.ask("scontrol", "show", "job", name))
        )

    def exit_code(self, name: str) -> str:
        """Waits for a job to end, and gives CODE:SIGNAL."""
        wait_for(f"job {name} to end", lambda: self.job(name)["JobState"] in ENDED, 900)
        return self.job(name)["ExitCode"]


class Hunt:
    """One submission of a project's script."""

    def __init__(self, slurm: Slurm, folder: Path) -> None:
        said = slurm.ask("sh", "squall-job.sh", "--partition=hunts", cwd=folder)
        array, self.merge = re.findall(r"job (\d+)", said)
        self.workers = [f"{array}_{number}" for number in range(1, WORKERS + 1)]
        self.place = folder / said.split()[-1]
        self.merged = self.place.parent / "merged/latest"


def prepared(lab: Lab, name: str, time_limit: str, *bugs: str) -> Path:
    folder = project.create(lab, name, *bugs)
    edits = {
        "workers=8": f"workers={WORKERS}",
        "processors=2": "processors=1",
        "time_limit=30min": f"time_limit={time_limit}",
    }
    project.job(lab, folder, "slurm", edits)
    return folder


def a_bug_fails_the_merge(lab: Lab, slurm: Slurm) -> None:
    hunt = Hunt(slurm, prepared(lab, "planted", "60s", project.BUG))

    project.wait_for_runs(
        lambda: project.merge(lab, lab.folder / "planted", hunt.place, env={})[1],
        WORKERS,
    )
    slurm.ask("scancel", hunt.workers[0])
    waiting = slurm.job(hunt.merge)["JobState"]
    check(waiting == "PENDING", f"the merge is {waiting} while workers run")
    codes = [slurm.exit_code(job) for job in (*hunt.workers, hunt.merge)]
    check(
        set(codes[1:]) <= {"1:0", "2:0"} and codes[-1] == "1:0",
        f"the workers and the merge ended with {codes}",
    )
    merged = project.report(hunt.merged)
    states = project.states(merged)
    expected = ["ended"] * (WORKERS - 1) + ["lost"]
    check(states == expected, f"the workers are {states}, not {expected}")
    project.check_explained_once(merged)
    say(f"with a bug and a cancelled worker the jobs ended with {codes}: {states}")


def each_sound_hunt_passes_in_its_own_place(lab: Lab, slurm: Slurm) -> None:
    folder = prepared(lab, "sound", "15s")
    hunts = [Hunt(slurm, folder), Hunt(slurm, folder)]
    for hunt in hunts:
        codes = [slurm.exit_code(job) for job in (*hunt.workers, hunt.merge)]
        check(set(codes) == {"0:0"}, f"the jobs of a sound hunt ended with {codes}")
        merged = project.report(hunt.merged)
        states = project.states(merged)
        check(states == ["ended"] * WORKERS, f"{hunt.place} has the workers {states}")
        runs = [worker["runs"] for worker in merged["workers"]]
        check(
            all(runs) and sum(runs) == project.runs(merged),
            f"{runs} are not {project.runs(merged)} runs",
        )
        say(f"a sound hunt passed with {runs} runs")


def test(lab: Lab) -> None:
    slurm = Slurm(lab)
    say(first_line("slurmctld", "-V"))
    each_sound_hunt_passes_in_its_own_place(lab, slurm)
    a_bug_fails_the_merge(lab, slurm)
