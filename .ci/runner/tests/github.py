"""Runs steps as the present user in a temporary folder, without the machine of a job."""

import os
import shutil
import tempfile
import unittest
from pathlib import Path

import yaml

from runner.host import Host
from runner.steps import Options, Outcome, Steps

ROOT = Path(__file__).resolve().parents[3]


class GitHubTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="action ")
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        self.workspace = self.folder / "home/work/squall/squall"
        self.run_id = 0
        self.is_later_night = False

    @property
    def artifacts(self):
        return self.folder / f"service/artifacts/{self.run_id}"

    def write(self, path, text):
        path = self.folder / path
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def job(self, steps, code=0):
        """Runs steps with a new RUNNER_TEMP, checks the first exit code that is not 0, and returns their output."""
        shutil.rmtree(self.folder / "home/work/_temp", ignore_errors=True)
        steps = yaml.safe_load(steps) if isinstance(steps, str) else steps
        github, outcome = {"run_id": str(self.run_id), "job": "job"}, Outcome()
        with (self.folder / "log").open("w") as log:
            host = Host(self.folder / "home", self.folder / "service", github, log)
            host.env["PATH"] = f"{self.folder / 'bin'}:{os.environ['PATH']}"
            host.downloaded["example/squall"] = self.folder / "action"
            host.is_later_night = self.is_later_night
            Steps(host, {}, Options(), outcome).run_job(steps)
        said = (self.folder / "log").read_text()
        self.assertEqual(outcome.code, code, said)
        return said
