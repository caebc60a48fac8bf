"""Runs the squall binary from a test.

Modules are imported where they are used, because every client imports this one too.
"""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Iterable, Mapping
from typing import Any

from ._errors import SquallError
from ._history import Op
from ._results import Result
from ._workload import Model

# The exit codes for valid, invalid and unknown.
_VERDICTS = (0, 1, 2)


def _binary() -> str:
    import shutil

    beside = os.path.dirname(sys.executable)
    path = os.pathsep.join([beside, os.environ.get("PATH", "")])
    found = os.environ.get("SQUALL_BINARY") or shutil.which("squall", path=path)
    if not found:
        raise SquallError("squall is not on the PATH; install it or set SQUALL_BINARY")
    return found


def _flags(flags: Mapping[str, Any]) -> list[str]:
    words = []
    for name, given in flags.items():
        flag = "--" + name.replace("_", "-")
        for value in given if isinstance(given, list) else [given]:
            if isinstance(value, dict):
                words.append(f"{flag}={json.dumps(value)}")
            elif value is True:
                words.append(flag)
            elif value is not False and value is not None:
                words.append(f"{flag}={value}")
    return words


def _execute(
    command: str, files: list[str], flags: Mapping[str, Any]
) -> tuple[bool, Any]:
    import subprocess

    argv = [_binary(), command, "--format=json", *_flags(flags), "--", *files]
    done = subprocess.run(argv, capture_output=True, text=True, check=False)
    if done.returncode not in _VERDICTS:
        raise SquallError(done.stderr.strip() or done.stdout.strip())
    # pytest shows this if the test fails.
    sys.stderr.write(done.stderr)
    return done.returncode == 0, json.loads(done.stdout)


def run(campaign: str | os.PathLike[str] | None = None, **flags: Any) -> Result:
    """`squall run`. Keywords are its flags: `seed=1`, `target={"target.yaml": {...}}`."""
    files = [] if campaign is None else [os.fspath(campaign)]
    passed, data = _execute("run", files, flags)
    runs = data.get("runs", [])
    verdicts = [verdict for one in runs for verdict in one["checks"].values()]
    return Result(passed, data, verdicts, "; ".join(one["reason"] for one in runs))


def check(
    history: str | os.PathLike[str] | Iterable[Op | Mapping[str, Any]],
    model: str | Model | None = None,
    **flags: Any,
) -> Result:
    """`squall check` of a file, or of operations as they stand in JSON lines.

    `model` is a name from `squall list models`, or a function with `@squall.model`.
    """
    if not isinstance(history, (str, os.PathLike)):
        import tempfile

        with tempfile.NamedTemporaryFile("w", suffix=".jsonl") as file:
            for op in history:
                if not isinstance(op, Op) or op.outcome != "fail":
                    print(
                        json.dumps(_span(op) if isinstance(op, Op) else op), file=file
                    )
            file.flush()
            return check(file.name, model, **flags)
    if not isinstance(model, Model):
        passed, data = _execute(
            "check", [os.fspath(history)], {"model": model, **flags}
        )
    elif flags:
        raise TypeError(f"a model in Python takes no flags, but got {', '.join(flags)}")
    else:
        data = _serve_model(os.fspath(history), model)
        passed = data["valid"] is True
    return Result(passed, data, [data], data.get("reason") or "valid")


def _span(op: Op) -> dict[str, Any]:
    end = op.end if op.outcome == "ok" else None
    times = {"process": op.process, "start": op.start, "end": end}
    return {"f": op.f, "key": op.key, "input": op.value, "output": op.result, **times}


def _serve_model(path: str, model: Model) -> dict[str, Any]:
    from subprocess import PIPE, Popen

    argv = [_binary(), "check-model", path]
    with Popen(argv, stdin=PIPE, stdout=PIPE, stderr=PIPE, text=True) as squall:
        assert squall.stdin and squall.stdout and squall.stderr
        for request in map(json.loads, squall.stdout):
            if request["type"] == "verdict":
                if model.doubt:
                    print(f"warning: {model.doubt}", file=sys.stderr)
                return dict(request["verdict"])
            states = model.answer(request)
            answer = {"type": "ok", "value": states, "doubt": model.doubt}
            print(json.dumps(answer), file=squall.stdin, flush=True)
        raise SquallError(squall.stderr.read().strip())
