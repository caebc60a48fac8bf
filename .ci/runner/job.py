"""Runs one job on the machine of .ci/runner/machine: python3 -m runner.job FOLDER

It reads FOLDER/order.json, and writes FOLDER/result.json.
"""

import json
import os
import sys
from dataclasses import asdict
from pathlib import Path

from .definition import Node, Unsupported
from .host import Host
from .steps import Options, Outcome, Steps


def run(order: Node, folder: Path) -> Node:
    host = Host(Path.home(), folder.parent, order["github"], sys.stdout)
    host.env = os.environ | host.env | {"RUNNER_ENVIRONMENT": "github-hosted"}
    host.is_later_night = order["night"] > 1
    job, outcome = order["job"], Outcome()
    options = Options(order["skip"], folder / "calls")
    steps = Steps(host, order["contexts"], options, outcome)
    for env in order["env"], job.get("env", {}):
        steps.variables |= steps.scope().expand_all(env)
    steps.run_job(job["steps"])
    outputs = steps.scope().expand_all(job.get("outputs", {}))
    return {"outcome": asdict(outcome), "outputs": outputs}


def main(folder: Path) -> None:
    try:
        result = run(json.loads((folder / "order.json").read_text()), folder)
    except Unsupported as error:
        result = {"unsupported": str(error)}
    (folder / "result.json").write_text(json.dumps(result))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
