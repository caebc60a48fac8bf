"""Decides which jobs of a workflow run, and in which order: `needs`, `if` and the matrix."""

import graphlib
import itertools
import os
import re
from collections.abc import Callable
from dataclasses import dataclass, field

from .definition import Node, Unsupported, check_keys, read_yaml
from .expressions import Scope, as_text
from .steps import Outcome

WORKFLOW_KEYS = ["name", "on", "permissions", "env", "jobs"]
JOB_KEYS = [
    *["runs-on", "timeout-minutes", "permissions", "needs", "if"],
    *["strategy", "env", "outputs", "steps"],
]
PROCESSORS = {"ubuntu-24.04": "x86_64", "ubuntu-24.04-arm": "aarch64"}


@dataclass
class Result:
    name: str
    # success, failure, skipped or cancelled as on GitHub, or why the job was not run here.
    result: str
    outcome: Outcome = field(default_factory=Outcome)
    outputs: dict[str, str] = field(default_factory=dict)


# Runs a job, given its name and what .ci/runner/job.py reads.
Execute = Callable[[str, Node], Result]


def parse(text: str, file: str = "the workflow") -> Node:
    workflow = read_yaml(text, file)
    check_keys(workflow, WORKFLOW_KEYS, file)
    for name, job in workflow["jobs"].items():
        what = f"the job `{name}` of {file}"
        check_keys(job, JOB_KEYS, what)
        check_keys(job.get("strategy", {}), ["matrix", "fail-fast"], what)
        check_keys(needs_of(job), workflow["jobs"], f"`needs` of {what}")
    return workflow


def needs_of(job: Node) -> list[str]:
    needs = job.get("needs", [])
    return [needs] if isinstance(needs, str) else list(needs)


def combinations(matrix: Node) -> list[Node]:
    if "${{" in str(matrix) or "exclude" in matrix:
        raise Unsupported(
            f"the matrix {matrix} has an expression or `exclude`; add that to .ci/runner"
        )
    axes = {name: values for name, values in matrix.items() if name != "include"}
    product = itertools.product(*axes.values()) if axes else []
    original = [dict(zip(axes, values, strict=True)) for values in product]
    added = []
    for extra in matrix.get("include", []):
        own = axes.keys() & extra.keys()
        fitting = [it for it in original if all(it[k] == extra[k] for k in own)]
        for combination in fitting:
            combination |= extra
        if not fitting:
            added.append(extra)
    return original + added or [{}]


class Run:
    """One run of a workflow. A job that is not run here does not hold back those that need it."""

    def __init__(
        self, workflow: Node, github: Node, only: re.Pattern[str], execute: Execute
    ) -> None:
        self.workflow, self.github = workflow, github
        self.only, self.execute = only, execute
        self.results: dict[str, list[Result]] = {}

    def run(self) -> list[Result]:
        graph = {name: needs_of(job) for name, job in self.workflow["jobs"].items()}
        try:
            order = list(graphlib.TopologicalSorter(graph).static_order())
        except graphlib.CycleError as error:
            raise Unsupported(
                f"the jobs {error.args[1]} need each other; remove one of the `needs`"
            ) from None
        for name in order:
            self.results[name] = self.run_job(name, self.workflow["jobs"][name])
        return [result for results in self.results.values() for result in results]

    def need(self, name: str) -> Node:
        results = self.results[name]
        outputs = {k: v for it in results for k, v in it.outputs.items()}
        return {"result": worst([it.result for it in results]), "outputs": outputs}

    def run_job(self, name: str, job: Node) -> list[Result]:
        needs = {need: self.need(need) for need in needs_of(job)}
        contexts = {"github": self.github, "needs": needs}
        status = worst([need["result"] for need in needs.values()])
        if not Scope(contexts, status).holds(job.get("if", True)):
            return [Result(name, "skipped")]
        strategy = job.get("strategy", {})
        matrices = combinations(strategy.get("matrix", {}))
        results: list[Result] = []
        for index, matrix in enumerate(matrices):
            values = ", ".join(map(as_text, matrix.values()))
            title = f"{name} ({values})" if matrix else name
            place = {"job-index": index, "job-total": len(matrices)}
            own = {"needs": needs, "matrix": matrix, "strategy": place}
            label = Scope(contexts | own).expand(job["runs-on"])
            check_keys([label], PROCESSORS, f"`runs-on` of the job `{name}`")
            has_failed = any(it.result == "failure" for it in results)
            if not self.only.search(title):
                results.append(Result(title, "not selected"))
            elif PROCESSORS[label] != os.uname().machine:
                results.append(Result(title, f"not run: needs {PROCESSORS[label]}"))
            elif has_failed and strategy.get("fail-fast", True):
                results.append(Result(title, "cancelled"))
            else:
                order = {"job": job, "contexts": own}
                order["github"] = self.github | {"job": name}
                order["env"] = self.workflow.get("env", {})
                results.append(self.execute(title, order))
        return results


def worst(results: list[str]) -> str:
    return next((it for it in ("failure", "skipped") if it in results), "success")
