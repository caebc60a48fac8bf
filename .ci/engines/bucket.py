"""One hunt of eight workers in a real S3 bucket, while workers die and the server fails. It also prints what they ask of it."""

import json
import re
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from pathlib import Path

import project
import s3
from lab import AS_USER, Json, Lab, check, say, wait_for

WORKERS = 8
SECONDS = 180
LATE_SECONDS = 90
OUTAGE_SECONDS = 8
MOST_REPEATED = 0.05
PLACE = f"s3://{s3.BUCKET}/night"

install = s3.install


class Worker:
    def __init__(
        self, lab: Lab, minio: s3.Minio, folder: Path, number: int, seconds: float
    ) -> None:
        self.name = f"worker-{number}"
        self.log, self.meter = lab.log(self.name), s3.Meter(minio)
        self.started = time.time()
        self.process = lab.start(
            self.name,
            *(*AS_USER, "squall", "hunt", "squall.yaml", "--share", PLACE),
            *("--keep-going", f"--time-limit={seconds:.0f}s", "--parallel=1"),
            f"--store=store/{self.name}",
            cwd=folder,
            env=self.meter.env,
        )

    def printed(self, pattern: str) -> list[str]:
        return re.findall(pattern, self.log.read_text(errors="replace"), re.MULTILINE)

    def findings(self) -> list[str]:
        return self.printed(r"^NEW finding (\S+)")

    def explaining(self) -> list[str]:
        return self.printed(r"^explaining (\S+)")

    def minutes(self) -> float:
        return (
            max(request.time for request in self.meter.requests) - self.started
        ) / 60


def first_with(
    lines: Callable[[Worker], list[str]], workers: list[Worker]
) -> Worker | None:
    for worker in workers:
        code = worker.process.poll()
        check(code is None, f"{worker.name} has ended with {code}; see {worker.log}")
    return next((worker for worker in workers if lines(worker)), None)


def check_merge(merged: Json, workers: list[Worker], interrupted: str) -> None:
    states = project.states(merged)
    expected = ["ended"] * (WORKERS - 2) + ["lost"] * 2
    check(states == expected, f"the workers are {states}, not {expected}")
    listed = {name for f in merged["findings"] for name in (f["signature"], *f["also"])}
    printed = {name for worker in workers for name in worker.findings()} | {interrupted}
    check(len(printed) > 1, f"two bugs are planted, but the workers found {printed}")
    check(printed <= listed, f"the merge has lost {printed - listed}")
    project.check_explained_once(merged)
    # The workers' own output is a witness that does not depend on the merge's accounts.
    begun = [name for worker in workers for name in worker.explaining()]
    begun.remove(interrupted)
    check(len(begun) == len(set(begun)), f"workers explained a finding twice: {begun}")
    repeated, total = merged["repeated_cpu_seconds"], merged["cpu_seconds"]
    share = f"{repeated:.1f} of {total:.0f} processor seconds ({repeated / total:.1%}) were repeats"
    check(repeated < MOST_REPEATED * total, share)
    say(
        f"{len(merged['findings'])} findings in {project.runs(merged)} runs, each explained once; {share}"
    )


def check_seeds_differ(folder: Path) -> None:
    lists = list(folder.glob("store/worker-*/hunt/*/seeds.jsonl"))
    check(
        len(lists) == WORKERS,
        f"{folder} has {len(lists)} lists of seeds, not {WORKERS}",
    )
    runs = (
        json.loads(line) for path in lists for line in path.read_text().splitlines()
    )
    # A worker retries the seed of another's finding before it explains that.
    seeds = Counter(run["seed"] for run in runs if run["strategy"] != "retry")
    twice = [seed for seed, count in seeds.items() if count > 1]
    check(seeds and not twice, f"of {len(seeds)} seeds, these ran twice: {twice}")


def check_own_files(workers: list[Worker]) -> None:
    writers = defaultdict(set)
    for worker in workers:
        for request in worker.meter.requests:
            if request.kind in ("PUT", "DELETE") and request.status in (200, 204):
                writers[request.path].add(worker.name)
    shared = {path: names for path, names in writers.items() if len(names) > 1}
    check(writers and not shared, f"several workers wrote the same object: {shared}")


def print_requests(title: str, requests: list[s3.Request], divisor: float) -> None:
    print(
        f"\n| {title} | requests | bytes sent | bytes received |",
        "| --- " * 4 + "|",
        sep="\n",
    )
    kinds = defaultdict(list)
    # Attempts during the outage say nothing about the load of a server that works.
    for request in (request for request in requests if request.status):
        part = re.search(r"night(?:/|%2F)(\w*)", request.path)
        kinds[f"{request.kind} {part[1] if part else ''}"].append(request)
    for kind, own in sorted(kinds.items()):
        sent, received = sum(r.sent for r in own), sum(r.received for r in own)
        print(
            f"| {kind} | {len(own) / divisor:.1f} | {sent / divisor:,.0f} | {received / divisor:,.0f} |"
        )


def print_objects(sizes: dict[str, int]) -> None:
    kinds = defaultdict(list)
    for key, size in sizes.items():
        kinds[re.sub(r"[^/.]*\d[^/.]*", "*", key)].append(size)
    print(
        "\n| objects | count | mean bytes | most bytes |", "| --- " * 4 + "|", sep="\n"
    )
    for kind, own in sorted(kinds.items()):
        print(f"| {kind} | {len(own)} | {sum(own) // len(own):,} | {max(own):,} |")


def test(lab: Lab) -> None:
    minio = s3.Minio(lab)
    say(minio.version)
    folder = project.create(lab, "planted", *project.WORKLOAD_OF_BUG)
    workers = [Worker(lab, minio, folder, n, SECONDS) for n in range(1, WORKERS)]

    wait_for("a finding", lambda: first_with(Worker.findings, workers), SECONDS)
    minio.kill()
    time.sleep(OUTAGE_SECONDS)
    wait_for(
        "a request to fail",
        lambda: any(r.status is None for w in workers for r in w.meter.requests),
    )
    minio.start()
    say("the server is back after an outage")

    explainer = wait_for(
        "a worker to explain", lambda: first_with(Worker.explaining, workers), SECONDS
    )
    time.sleep(1)
    explainer.process.kill()
    interrupted = explainer.explaining()[-1]
    say(f"killed {explainer.name} while it explained {interrupted}")
    idle = [worker for worker in workers if not worker.explaining()]
    searcher = max(idle, key=lambda worker: len(worker.findings()))
    searcher.process.kill()
    say(f"killed {searcher.name}, which had found {searcher.findings()}")
    # The late worker outlasts the claim of the killed one, however late that began.
    workers.append(Worker(lab, minio, folder, WORKERS, LATE_SECONDS))

    code, early = project.merge(lab, folder, PLACE, env=minio.env)
    states = project.states(early)
    check(
        code == 1 and "running" in states,
        f"an early merge ended with {code}, and has the workers {states}",
    )
    say(f"a merge while they run has {len(early['findings'])} findings")

    meter = s3.Meter(minio)
    code, merged = project.merge(lab, folder, PLACE, "--wait=15min", env=minio.env)
    project.merge(lab, folder, PLACE, env=meter.env)
    survivors = [worker for worker in workers if worker not in (explainer, searcher)]
    codes = [worker.process.wait(60) for worker in survivors]

    requests = [request for worker in workers for request in worker.meter.requests]
    print_requests(
        "a minute of one worker", requests, sum(w.minutes() for w in workers)
    )
    print_requests("one merge", meter.requests, 1)
    print_objects(minio.sizes())

    check(
        code == 1 and set(codes) <= {1, 2},
        f"the merge ended with {code}, and the workers with {codes}",
    )
    check_merge(merged, workers, interrupted)
    check_seeds_differ(folder)
    check_own_files(workers)
