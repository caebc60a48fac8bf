"""The steps of action.yml. $SQUALL names the binary."""

import json
import os
import shutil
import subprocess

from runner.storage import Caches

from .github import ROOT, GitHubTest

# A short run that fails with almost every seed.
CAMPAIGN = """
name: short
provider: simulated
nodes: 1
concurrency: 6
rate: 1500
warm_up: 50ms
time_limit: 150ms
faults: [none]
targets: [{raftkv: {bug: cas-check-outside-log}}]
workloads: [{register: {keys: 1, reads: 0.3, cas: 0.6}}]
"""


def writes_squall(origin, file="squall"):
    """A command that writes a `squall` which only says where it came from."""
    return f"printf '#!/bin/sh\\necho {origin} squall\\n' >{file}; chmod +x {file}"


class ActionTest(GitHubTest):
    def setUp(self):
        super().setUp()
        self.ref = "main"
        self.write(self.workspace / "my campaign.yaml", CAMPAIGN)
        (self.folder / "action/.ci").mkdir(parents=True)
        for file in "action.yml", ".ci/action":
            shutil.copy(ROOT / file, self.folder / "action" / file)

    def action(self, code, **inputs):
        return self.job([{"uses": f"example/squall@{self.ref}", "with": inputs}], code)

    def squall(self, code, **inputs):
        given = {"binary": os.environ["SQUALL"], "file": "my campaign.yaml"}
        return self.action(code, **given | inputs)

    def artifact(self, file):
        return (self.artifacts / file).read_text()

    def cached(self, kind, name):
        """How many campaigns or hunts the newest cache has."""
        kept = self.folder / f"home/work/_temp/squall/{kind}-default/kept"
        shutil.rmtree(kept)
        Caches(self.folder / "service/caches").restore([""], [str(kept)])
        return sum(not path.is_symlink() for path in (kept / name).iterdir())


class Hunts(ActionTest):
    def hunt(self, code, shard, args):
        args = f"--no-shrink --parallel 1\n{args}"
        return self.squall(code, command="hunt", shard=shard, args=args)

    def seeds(self, artifact):
        runs = map(json.loads, self.artifact(f"{artifact}/seeds.jsonl").splitlines())
        return ["retry" if it.get("strategy") == "retry" else it["seed"] for it in runs]

    def test_a_hunt_is_carried_from_night_to_night(self):
        said = self.squall(254, command="merge", file="")
        self.assertIn("no shard has uploaded a hunt", said)
        said = self.hunt(1, "1/2", "--seeds 1")
        self.assertIn("::error title=raftkv/linearizable/", said)
        self.hunt(1, "2/2", "--seeds 1 --keep-going")
        self.squall(1, command="merge", file="")
        merged = json.loads(self.artifact("squall-default/findings.json"))
        self.assertEqual(merged["findings"][0]["runs"], 2, merged)

        # A night that starts nothing uploads nothing, and loses nothing.
        self.run_id += 1
        self.hunt(254, "", "--no-such-flag")
        self.assertFalse(self.artifacts.exists())

        self.write(self.workspace / "known.txt", "raftkv/*\n")
        for next_seed in 2, 3:
            self.run_id += 1
            self.hunt(0, "", "--seeds 2 --known known.txt")
            self.assertEqual(self.seeds("squall-default"), ["retry", next_seed])
        self.assertEqual(self.cached("hunt", "hunt"), 1)

        # A shard starts from the whole hunt, not from its own older one.
        self.run_id += 1
        self.hunt(0, "1/2", "--seeds 2 --known known.txt")
        self.assertEqual(self.seeds("squall-default.shard-1-of-2"), ["retry", 4])


class Campaigns(ActionTest):
    def test_campaigns_are_kept(self):
        args = "--seed 1 --target '{raftkv: {bug: cas-check-outside-log}}'"
        for nights in 1, 2:
            self.run_id += 1
            self.squall(1, args=args)
            self.assertIn("<failure", self.artifact("squall-default/junit.xml"))
            self.assertEqual(self.cached("run", "short"), nights)

    def test_inputs_stay_text(self):
        for name, value, message in [
            ("args", "--seed '$(touch made); *'", "$(touch made); *"),
            ("args", "--seed 'open", "a quote that is not closed"),
            ("file", "--version", "--version"),
            ("name", "a\n::warning::b", "not `a%0A::warning::b`"),
            ("shard", "1 of 4", "`shard` must be M/N"),
            ("command", "serve", "`command` must be run, hunt or merge"),
            ("binary", "no-such-squall", "neither a file nor on the PATH"),
        ]:
            self.assertIn(message, self.squall(254, **{name: value}))
        self.assertFalse((self.workspace / "made").exists() or self.artifacts.exists())
        # An expression in a script would be read as code.
        self.assertNotRegex((ROOT / "action.yml").read_text(), r"run: ([|>]|.*\$\{\{)")


class Installation(ActionTest):
    def setUp(self):
        super().setUp()
        cargo = '#!/bin/bash\necho compiling; mkdir -p "${!#}/bin"; cd "${!#}/bin"'
        self.write("bin/cargo", f"{cargo}; {writes_squall('built')}")

    def expect_build(self, compiles):
        said = self.action(0)
        self.assertIn("built squall\n", said)
        self.assertEqual("compiling" in said, compiles, said)

    def test_a_build_is_cached(self):
        self.expect_build(compiles=True)
        self.expect_build(compiles=False)
        self.write("action/Cargo.lock", "changed")
        self.expect_build(compiles=True)

    def test_a_checkout_may_have_links_to_folders_and_removed_files(self):
        action = self.folder / "action"
        (action / "link").symlink_to(".ci")
        self.write("action/removed", "")
        for words in ["init", "--quiet"], ["add", "--all"]:
            subprocess.run(["git", *words], cwd=action, check=True)
        (action / "removed").unlink()
        self.expect_build(compiles=True)
        self.write("action/untracked", "")
        self.expect_build(compiles=False)

    def test_a_release_is_verified(self):
        self.ref = "v1.2.3"
        for machine, file in ("aarch64", "squall-aarch64"), ("x86_64", "squall"):
            uname = f"[ $1 = -m ] && echo {machine} || echo Linux {machine}"
            self.write("bin/uname", f"#!/bin/sh\n{uname}")
            gh = f'#!/bin/bash\ncd "${{@: -2:1}}"; {writes_squall(machine, file)}'
            gh += f"; sha256sum {file} >SHA256SUMS"
            self.write("bin/gh", gh)
            self.assertIn(f"{machine} squall\n", self.action(0))
        self.write("bin/gh", f"{gh}; echo damaged >>squall")
        self.assertIn("does not match its SHA256SUMS", self.action(254))
        self.write("bin/gh", "#!/bin/sh\nexit 1")
        self.assertRegex(self.action(0), "(?s)built from its sources.*built squall")


class Cancelling(ActionTest):
    def test_a_cancelled_job_uploads_its_results(self):
        # This stand-in for squall leaves awkward files, and then signals the step as the runner would.
        self.write(
            "bin/squall",
            """#!/bin/bash
            mkdir -p "${!#}/latest"; cd "${!#}/latest"; touch a:b; mkfifo pipe; ln -s "$0" link
            trap 'echo ended >index.html; exit 130' TERM
            kill $PPID; for _ in {1..300}; do sleep 0.1; done""",
        )
        self.action(130, binary="squall", command="hunt")
        self.assertEqual(self.artifact("squall-default/index.html"), "ended\n")
        self.assertIn("a:b", self.artifact("squall-default/unportable.tar"))
        self.assertEqual(len(list((self.artifacts / "squall-default").iterdir())), 2)
