"""Simulations in ordinary containers: they find bugs there, and are the same runs as outside."""

import json
import shutil
from pathlib import Path

import packages
from lab import ROOT, USER, Json, Lab, Word, check, run, say
from runtimes import DOCKER_PACKAGE, Containerd, Docker, Runtime

SIMULATED = ("--provider", "simulated", "--format", "json")
SHORT = ("--seed", "1", "--time-limit", "3s", "--rate", "50")
HUNT = ("squall", "hunt", "--workload", "register", "--faults", "partition")
PLANTED = ("--target", "{raftkv: {bug: ack-before-commit}}")
EXAMPLES = ("toy-retry", "bullmq", "zookeeper", "postgresql")


def install() -> None:
    packages.debian(
        *("runc:runc", "containerd:containerd", "etcd:etcd-server", "zookeeper"),
        *("node:nodejs", "npm:npm", "redis-server", "postgresql", "python3-psycopg2"),
    )
    packages.unpacked(DOCKER_PACKAGE)
    packages.node_example("bullmq")


def check_confined(status: str, root: int = 0) -> None:
    """Checks a process's /proc/PID/status. In a user namespace, users count from `root`."""
    fields = dict(line.split(":", 1) for line in status.splitlines())
    expected = {
        "Uid": root + USER,
        "CapEff": 0,
        "CapBnd": 0,
        "NoNewPrivs": 1,
        "Seccomp": 2,
    }
    seen = {
        name: int(fields[name].split()[0], 10 if name == "Uid" else 16)
        for name in expected
    }
    check(seen == expected, f"the container has {seen} instead of {expected}")


def the_container_is_confined(runtime: Runtime) -> None:
    check_confined(runtime.run("cat", "/proc/self/status").stdout)
    for command in (("setarch", "-R", "true"), ("unshare", "--user", "true")):
        run(*command)
        said = runtime.run(*command, codes=(1,)).stderr
        check("Operation not permitted" in said, f"{command} failed otherwise: {said}")
    mounts = runtime.run("cat", "/proc/self/mounts").stdout
    check(" /proc/keys " in mounts, f"/proc is not masked:\n{mounts}")


def doctor_is_ready_only_for_simulations(runtime: Runtime) -> None:
    report = json.loads(runtime.run("squall", "doctor", *SIMULATED).stdout)
    check(report["ready"], f"doctor is not ready for simulations: {report}")
    said = runtime.run("squall", "doctor", "--provider", "local", codes=None)
    check(said.returncode, f"doctor is ready for `local`:\n{said.stdout}")


def doctor_agrees_with_a_run(docker: Docker) -> None:
    """Under stricter profiles, `doctor` is ready exactly if a run works."""
    command = ("squall", "run", "--target", "raftkv", "--workload", "register")
    outcomes = set()
    for call in (
        "personality",
        "ptrace",
        "seccomp",
        "memfd_create",
        "process_vm_readv",
    ):
        ran = docker.run(*command, *SHORT, *SIMULATED, codes=None, refused=call)
        said = docker.run("squall", "doctor", *SIMULATED, codes=None, refused=call)
        works = ran.returncode == 0
        check(
            works == (said.returncode == 0) == json.loads(said.stdout)["ready"],
            f"without {call} a run ends with {ran.returncode}, but doctor with"
            f" {said.returncode}:\n{ran.stderr}\n{said.stdout}",
        )
        say(f"without {call}, a run and doctor both {'work' if works else 'fail'}")
        outcomes.add(works)
    check(False in outcomes, "no profile stopped a run; refuse another system call")


def check_same_outside(runtime: Runtime, folder: Path, code: int) -> None:
    inside = json.loads((runtime.work / folder / "simulation.json").read_text())["hash"]
    replay = ("squall", "replay", folder, "--store", "outside")
    told = run(*replay, codes=(code,), cwd=runtime.work, env=runtime.lab.env).stderr
    check(
        "same run, " in told and f"hash {inside}" in told,
        f"{folder} has the hash {inside}, but outside:\n{told}",
    )


def a_finding_repeats_outside(runtime: Runtime) -> None:
    said = runtime.run(
        *HUNT, *PLANTED, "--parallel", "1", "--format", "json", codes=(1,)
    )
    hunt = json.loads(said.stdout)
    check(hunt["provider"] == "simulated", f"the hunt moved to {hunt['provider']}")
    finding = hunt["findings"][0]
    check(
        finding["same"] and finding["story"] and finding["smallest"],
        f"the finding was not repeated, shrunk and explained: {finding}",
    )
    check_same_outside(runtime, Path(finding["run"]), 1)
    # The smallest campaign expects its anomaly, so it exits with 0.
    check_same_outside(runtime, Path(finding["run"], "smallest"), 0)
    say(f"{finding['signature']} was explained inside, and is the same run outside")


def a_finding_from_outside_is_not_called_gone(runtime: Runtime) -> None:
    folder = runtime.lab.directory("outside")
    flags = ("--no-shrink", "--parallel", "1", "--format", "json")
    said = run(*HUNT, *PLANTED, *flags, codes=(1,), cwd=folder, env=runtime.lab.env)
    stored = folder / json.loads(said.stdout)["findings"][0]["run"]
    told = runtime.run(
        "squall", "replay", stored, "--parallel", "1", codes=(1, 2)
    ).stderr
    check(
        "same run, 1 of 1" in told or "seccomp profile" in told,
        f"the replay diverged without saying why:\n{told}",
    )
    say("the replay of a finding from outside does not pass inside")


def a_sound_target_passes(runtime: Runtime) -> None:
    limits = ("--seeds", "3", "--parallel", "1", "--format", "json")
    hunt = json.loads(runtime.run(*HUNT, "--target", "raftkv", *limits).stdout)
    seen = (hunt["provider"], hunt["passed"])
    check(seen == ("simulated", 3), f"3 simulations should pass, but got {seen}")
    say("a sound target passed")


def hashes(report: str) -> list[Json]:
    found = [run["hash"] for run in json.loads(report)["runs"]]
    check(found and all(found), f"a run has no hash: {report}")
    return found


def programs_repeat(lab: Lab, runtimes: list[Runtime]) -> None:
    examples = lab.directory("examples")
    for name in EXAMPLES:
        source = packages.FOLDER if name == "bullmq" else ROOT / "examples"
        shutil.copytree(source / name, examples / name, symlinks=True)

    def with_kills(target: Word, workload: str) -> tuple[Word, ...]:
        return ("-t", target, "-w", workload, "--faults=kill", "--nodes=1", *SHORT)

    # Each of these runtimes lays out its memory in another way.
    campaigns = {
        "etcd": with_kills("etcd", "register"),
        "Python": (examples / "toy-retry/sound.yaml",),
        "Node.js": (examples / "bullmq/sound.yaml",),
        "a JVM": with_kills(examples / "zookeeper/target.yaml", "set"),
        "PostgreSQL": with_kills(examples / "postgresql/target.yaml", "append"),
    }
    for name, campaign in campaigns.items():
        command = (lab.squall, "run", *campaign, *SIMULATED)
        seen = {r.name: hashes(r.run(*command).stdout) for r in runtimes}
        first, second = seen.values()
        check(first == second, f"{name} has different hashes with one seed: {seen}")
        work = runtimes[0].work
        (stored,) = (work / "store/latest").glob("*/simulation.json")
        check_same_outside(runtimes[0], stored.parent.resolve(), 0)
        say(
            f"{name} has the hash {first[0]} in both containers, and when replayed outside"
        )


def test(lab: Lab) -> None:
    docker = Docker(lab)
    runtimes = [docker, Containerd(lab)]
    for runtime in runtimes:
        say(runtime.version())
        the_container_is_confined(runtime)
        doctor_is_ready_only_for_simulations(runtime)
        a_sound_target_passes(runtime)
        a_finding_repeats_outside(runtime)
    a_finding_from_outside_is_not_called_gone(docker)
    programs_repeat(lab, runtimes)
    doctor_agrees_with_a_run(docker)
