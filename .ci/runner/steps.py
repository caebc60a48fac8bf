"""Runs the steps of a job or of a composite action."""

import re
import shlex
import tempfile
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from .actions import STAND_INS, lines
from .definition import Failed, Node, Unsupported, check_keys, read_yaml
from .expressions import Scope
from .host import Host

COMMON_KEYS = ["id", "name", "if", "env"]
SHELLS = {None: "bash -e {0}", "bash": "bash --noprofile --norc -eo pipefail {0}"}
COMMAND_FILES = ["OUTPUT", "ENV", "PATH", "STEP_SUMMARY"]


@dataclass
class Options:
    # Scripts in which this pattern is found count as passed, and are reported.
    skip: str | None = None
    # The file in which the stand-ins for programs note their calls.
    calls: Path | None = None


@dataclass
class Outcome:
    # The exit code of the first step that failed.
    code: int = 0
    failures: list[str] = field(default_factory=list)
    not_real: list[str] = field(default_factory=list)
    stand_ins: list[str] = field(default_factory=list)


class Steps:
    """One list of steps. A composite action has its own, with its own status and its own context `steps`."""

    def __init__(
        self, host: Host, contexts: Node, options: Options, outcome: Outcome
    ) -> None:
        self.host, self.options, self.outcome = host, options, outcome
        self.contexts: Node = {"github": host.github, "runner": host.runner, "env": {}}
        self.contexts |= contexts | {"steps": {}}
        # What the job's `env` and $GITHUB_ENV set. Nested lists of steps share it.
        self.variables = self.contexts["env"]
        # What only this list and those in it get: the `env` of the step that uses it.
        self.own_env: dict[str, str] = {}
        self.has_failed = False

    def scope(self, env: dict[str, str] | None = None) -> Scope:
        contexts = self.contexts | {"env": self.variables | self.own_env | (env or {})}
        return Scope(contexts, "failure" if self.has_failed else "success")

    def run_job(self, steps: list[Node]) -> None:
        self.run(steps)
        if not self.has_failed:
            for act in reversed(self.host.after_success):
                self.attempt("after the job", act)

    def run(self, steps: list[Node]) -> None:
        for step in steps:
            self.check(step)
        for step in steps:
            self.run_step(step)

    def check(self, step: Node) -> None:
        """Also for a step that will not run, so that an unknown action never hides behind a condition."""
        what = f"the step `{title(step)}`"
        if "uses" not in step:
            check_keys(step, [*COMMON_KEYS, "run", "shell", "working-directory"], what)
            if "run" not in step:
                raise Unsupported(f"{what} needs `run` or `uses`")
            return
        check_keys(step, [*COMMON_KEYS, "uses", "with"], what)
        if not self.folder_of(step["uses"]):
            check_keys([step["uses"]], STAND_INS, what)
            check_keys(step.get("with", {}), STAND_INS[step["uses"]][1], what)

    def folder_of(self, uses: str) -> Path | None:
        if uses.startswith("./"):
            return self.host.workspace / uses
        return self.host.downloaded.get(uses.partition("@")[0])

    def run_step(self, step: Node) -> None:
        env = self.scope().expand_all(step.get("env", {}))
        scope = self.scope(env)
        inputs = scope.expand_all(step.get("with", {}))
        script = scope.expand(step.get("run"))
        name = scope.expand(title(step))
        outputs: dict[str, str] = {}

        def act() -> None:
            if "run" in step:
                self.run_script(step, script, scope, outputs)
            elif self.folder_of(step["uses"]):
                self.run_composite(step["uses"], inputs, env, outputs)
            else:
                self.outcome.stand_ins.append(step["uses"])
                STAND_INS[step["uses"]][0](self.host, inputs)

        if not scope.holds(step.get("if", True)):
            result = "skipped"
        elif script and self.options.skip and re.search(self.options.skip, script):
            self.outcome.not_real.append(f"`{name}` was left out")
            result = "success"
        else:
            result = self.attempt(name, act)
        if "id" in step:
            state = {"outputs": outputs, "outcome": result, "conclusion": result}
            self.contexts["steps"][step["id"]] = state

    def attempt(self, name: str, act: Callable[[], None]) -> str:
        self.host.say(f"## {name}")
        try:
            act()
        except (Failed, OSError) as error:
            self.host.say(f"## failed: {name}: {error}")
            self.outcome.failures.append(f"`{name}`: {error}")
            code = error.code if isinstance(error, Failed) else 1
            self.outcome.code = self.outcome.code or code
            self.has_failed = True
            return "failure"
        finally:
            self.note_calls(name)
        return "success"

    def note_calls(self, name: str) -> None:
        if calls := self.options.calls:
            for call in lines(calls.read_text()):
                self.outcome.not_real.append(f"in `{name}`, a stand-in took `{call}`")
            calls.write_text("")

    def run_script(
        self, step: Node, script: str, scope: Scope, outputs: dict[str, str]
    ) -> None:
        shell = SHELLS.get(step.get("shell")) or step["shell"]
        if "{0}" not in shell:
            raise Unsupported(f"the shell `{shell}` is unknown; write `{shell} {{0}}`")
        folder = Path(tempfile.mkdtemp(dir=self.host.temp))
        (folder / "script").write_text(script)
        for name in COMMAND_FILES:
            (folder / name).touch()
        code = self.host.execute(
            [w.replace("{0}", str(folder / "script")) for w in shlex.split(shell)],
            self.host.workspace / scope.expand(step.get("working-directory")),
            scope.contexts["env"]
            | {f"GITHUB_{name}": str(folder / name) for name in COMMAND_FILES},
        )
        outputs |= assignments(folder / "OUTPUT")
        self.variables |= assignments(folder / "ENV")
        for path in lines((folder / "PATH").read_text()):
            self.host.env["PATH"] = f"{path}:{self.host.env['PATH']}"
        if summary := (folder / "STEP_SUMMARY").read_text():
            self.host.say(f"## summary\n{summary}")
        if code:
            raise Failed(f"exit code {code}", code)

    def run_composite(
        self, uses: str, given: Node, env: dict[str, str], outputs: dict[str, str]
    ) -> None:
        folder = self.folder_of(uses)
        assert folder
        action = read_yaml((folder / "action.yml").read_text(), f"the action `{uses}`")
        if action["runs"]["using"] != "composite":
            raise Unsupported(f"`{uses}` is no composite action; write a stand-in")
        declared = action.get("inputs", {})
        check_keys(given, declared, f"the use of `{uses}`")
        defaults = {name: it.get("default") for name, it in declared.items()}
        repository, _, ref = uses.rpartition("@") if "@" in uses else ("", "", "")
        github = {"action_repository": repository, "action_ref": ref}
        contexts = self.contexts | {
            "inputs": self.scope().expand_all(defaults) | given,
            "github": self.host.github | github,
        }
        inner = Steps(self.host, contexts, self.options, self.outcome)
        inner.own_env = self.own_env | env | {"GITHUB_ACTION_PATH": str(folder)}
        for step in action["runs"]["steps"]:
            if "run" in step and "shell" not in step:
                raise Unsupported(f"`{title(step)}` of `{uses}` needs a `shell`")
        inner.run(action["runs"]["steps"])
        for name, output in action.get("outputs", {}).items():
            outputs[name] = inner.scope().expand(output["value"])
        if inner.has_failed:
            raise Failed("one of its steps failed")


def title(step: Node) -> str:
    text = step.get("name") or step.get("uses") or step.get("run") or step
    return str(text).strip().splitlines()[0]


def assignments(file: Path) -> dict[str, str]:
    """Reads lines of NAME=VALUE, and of NAME<<END with the value up to a line END."""
    values, rest = {}, file.read_text().split("\n")
    while rest:
        if not (line := rest.pop(0)):
            continue
        found = re.fullmatch(r"(.+?)(=|<<)(.*)", line)
        if not found or (found[2] == "<<" and found[3] not in rest):
            raise Failed(f"$GITHUB_{file.name} has `{line}`; write NAME=VALUE")
        name, sign, value = found.groups()
        if sign == "<<":
            end = rest.index(value)
            value, rest = "\n".join(rest[:end]), rest[end + 1 :]
        values[name] = value
    return values
