"""The Jobs of `squall init --job kubernetes`, in a namespace that enforces the standard `restricted`."""

import json
import os
import signal
from contextlib import suppress
from pathlib import Path

import cluster
import project
import s3
from containers import check_confined
from images import Images
from lab import ROOT, Failure, Json, Lab, check, say, wait_for

WORKERS = 3
INDEX = "batch.kubernetes.io/job-completion-index"


def install() -> None:
    cluster.install()
    s3.install()


def exit_code(pod: Json) -> int | None:
    states = (s["state"] for s in pod["status"].get("containerStatuses", []))
    return next(
        (s["terminated"]["exitCode"] for s in states if "terminated" in s), None
    )


def main_process(pod: Json) -> Path | None:
    """The folder in /proc of the pod's process 1."""
    mark = f"/pods/{pod['metadata']['uid']}/volumes/"
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            status = (process / "status").read_text()
            pids = next(
                line for line in status.splitlines() if line.startswith("NSpid")
            )
            is_first = pids.endswith("\t1") and status.startswith("Name:\tsquall\n")
            if is_first and mark in (process / "mountinfo").read_text():
                return process
    return None


class Hunt:
    """The two Jobs of one project."""

    def __init__(
        self, k8s: cluster.Cluster, minio: s3.Minio, name: str, time_limit: str
    ) -> None:
        self.k8s, self.lab, self.minio, self.name = k8s, k8s.lab, minio, name
        self.workers, self.merge = f"squall-{name}", f"squall-{name}-merge"
        edits = {
            "&workers 8": f"&workers {WORKERS}",
            "job/8": f"job/{WORKERS}",
            "my-registry/my-project": f"localhost/{name}",
            "my-bucket": s3.BUCKET,
            # The node has no cgroups, from which squall would take the number of processors.
            "30min": f'{time_limit}, --parallel, "1"',
            'cpu: "2", memory: 4Gi': "cpu: 250m, memory: 1Gi",
        }
        path = project.job(self.lab, self.lab.folder / name, "kubernetes", edits)
        said = k8s.kubectl("create", "-f", path, codes=(1,)).stderr
        check(said.count("is invalid: ") == 2, f"a hunt without a name got: {said}")
        named = path.read_text().replace("HUNT_NAME", name)
        k8s.kubectl("create", "--warnings-as-errors", "-f", "-", stdin=named)

    def pods(self, job: str) -> list[Json]:
        pods: list[Json] = self.k8s.get("pods", f"--selector=job-name={job}")["items"]
        return sorted(pods, key=lambda pod: pod["metadata"]["creationTimestamp"])

    def outcome(self, job: str) -> str:
        """Waits for a Job to end, and gives the reason."""

        def reason() -> str | None:
            conditions = self.k8s.get("job", job)["status"].get("conditions", [])
            return next(
                (
                    c["reason"]
                    for c in conditions
                    if c["type"] in ("Complete", "Failed")
                ),
                None,
            )

        ended = wait_for(f"{job} to end", reason, 900)
        for pod in (pod["metadata"]["name"] for pod in self.pods(job)):
            self.lab.log(pod).write_text(
                self.k8s.kubectl("logs", pod, codes=None).stdout
            )
        return ended

    def merged_outside(self) -> Json:
        place = f"s3://{s3.BUCKET}/squall/{self.name}"
        return project.merge(
            self.lab, self.lab.folder / self.name, place, env=self.minio.env
        )[1]


def prepare(lab: Lab, k8s: cluster.Cluster, minio: s3.Minio) -> None:
    if not lab.image:
        raise Failure("no image was built; name one with --image")
    images = Images(lab.image, lab.directory("images"))
    images.add(cluster.SANDBOX_IMAGE, {}, Entrypoint=["sleep", "infinity"], Cmd=[])
    for name, bugs in (("sound", []), ("planted", [project.BUG])):
        campaign = project.create(lab, name, *bugs) / "squall.yaml"
        files = {"usr/local/bin/squall": lab.squall, "work/squall.yaml": campaign}
        images.add(f"localhost/{name}:1", files)
    k8s.load_images(images.archive())
    keys = [f"--from-literal={name}={value}" for name, value in minio.env.items()]
    k8s.kubectl("create", "secret", "generic", "squall-bucket", *keys)
    labels = [
        f"pod-security.kubernetes.io/{mode}=restricted" for mode in ("enforce", "warn")
    ]
    k8s.kubectl("label", "namespace", "default", *labels)
    said = k8s.kubectl("run", "plain", "--image=localhost/sound:1", codes=(1,)).stderr
    check(
        "violates PodSecurity" in said, f"an ordinary pod was refused otherwise: {said}"
    )


def a_sound_hunt_completes(hunt: Hunt) -> None:
    outcomes = [hunt.outcome(job) for job in (hunt.workers, hunt.merge)]
    check(outcomes == ["CompletionsReached"] * 2, f"a sound hunt ended with {outcomes}")
    merged = hunt.merged_outside()
    states, runs = project.states(merged), [w["runs"] for w in merged["workers"]]
    check(
        states == ["ended"] * WORKERS and all(runs),
        f"workers are {states}, with {runs} runs",
    )
    check(merged["provider"] == "simulated", f"the hunt ran on {merged['provider']}")
    say(f"a sound hunt completed both Jobs, with {runs} runs")


def lost_pods_run_again_and_verdicts_do_not(hunt: Hunt) -> None:
    project.wait_for_runs(hunt.merged_outside, WORKERS)
    killed, evicted, _ = hunt.pods(hunt.workers)
    process = wait_for("the process of a pod", lambda: main_process(killed))
    check_confined((process / "status").read_text(), cluster.NODE_ROOT)
    mounts = (process / "mounts").read_text()
    check("serviceaccount" not in mounts, f"the pod has a token:\n{mounts}")
    name = evicted["metadata"]["name"]
    said = hunt.k8s.kubectl(
        "exec", name, "--", "setarch", "-R", "true", codes=(1,)
    ).stderr
    check("Operation not permitted" in said, f"setarch failed otherwise: {said}")

    os.kill(int(process.name), signal.SIGKILL)
    eviction = {
        "apiVersion": "policy/v1",
        "kind": "Eviction",
        "metadata": {"name": name},
    }
    url = f"/api/v1/namespaces/default/pods/{name}/eviction"
    hunt.k8s.kubectl("create", f"--raw={url}", "-f", "-", stdin=json.dumps(eviction))

    outcomes = [hunt.outcome(job) for job in (hunt.workers, hunt.merge)]
    check(
        outcomes == ["FailedIndexes", "PodFailurePolicy"],
        f"the Jobs ended with {outcomes}",
    )
    codes: dict[str, list[int | None]] = {}
    for pod in hunt.pods(hunt.workers):
        codes.setdefault(pod["metadata"]["labels"][INDEX], []).append(exit_code(pod))
    # The evicted pod is deleted, so its index shows only the pod that replaced it.
    expected = {str(index): [1] for index in range(WORKERS)}
    expected[killed["metadata"]["labels"][INDEX]] = [128 + signal.SIGKILL, 1]
    check(
        codes == expected, f"the pods of each index ended with {codes}, not {expected}"
    )
    verdicts = [exit_code(pod) for pod in hunt.pods(hunt.merge)]
    check(verdicts == [1], f"the pods of the merge ended with {verdicts}, not [1]")
    merged = hunt.merged_outside()
    # This machine's libraries may differ from the image's, so only the pod's merge must repeat the very run.
    project.check_explained_once(merged, ("identical", "fails-too"))
    (log,) = hunt.lab.logs.glob(f"{hunt.merge}-*")
    identical = log.read_text().count("verified where it was merged: an identical run")
    check(
        identical == len(merged["findings"]),
        f"{log} has {identical} identical runs for {len(merged['findings'])} findings",
    )
    say(
        f"with a bug, a kill and an eviction, pods ended with {codes}: {project.states(merged)}"
    )


def test(lab: Lab) -> None:
    k8s = cluster.Cluster(lab)
    minio = s3.Minio(lab, cluster.CONTROL)
    say(k8s.version)
    example = ROOT / "examples/kubernetes-job/nightly.yaml"
    k8s.kubectl("create", "--dry-run=server", "-f", example)
    prepare(lab, k8s, minio)
    a_sound_hunt_completes(Hunt(k8s, minio, "sound", "15s"))
    lost_pods_run_again_and_verdicts_do_not(Hunt(k8s, minio, "planted", "90s"))
