"""The runner does what GitHub documents, and refuses what it does not know."""

import os
import re
import shutil
import unittest

from runner.definition import Unsupported
from runner.expressions import Scope
from runner.workflow import PROCESSORS, Result, Run, combinations, parse

from .github import ROOT, GitHubTest

[HERE] = [label for label, arch in PROCESSORS.items() if arch == os.uname().machine]


class Expressions(unittest.TestCase):
    def test_values(self):
        scope = Scope({"matrix": {"a-b": 2, "list": ["x"]}})
        for text, value in {
            "matrix.a-b": "2",
            "matrix.missing": "",
            "matrix.a-b == '2' && 'It''s }}' || 'no'": "It's }}",
            "'A' != 'a' || null == 0 && !(1 < 2)": "false",
            "contains(matrix.list, 'X') && startsWith('abc', 'AB')": "true",
        }.items():
            self.assertEqual(scope.expand("${{ " + text + " }}"), value, text)

    def test_a_condition_implies_success(self):
        conditions = [True, "1 == 1", "always()", "${{ !cancelled() }}", "failure()"]
        holding = [Scope({}, "failure").holds(it) for it in conditions]
        self.assertEqual(holding, [False, False, True, True, True])

    def test_the_unknown_is_refused(self):
        for text in "secrets.A", "github.sha", "true || toJSON(1)", "1 +", "always(1)":
            with self.assertRaises(Unsupported, msg=text):
                Scope({"github": {}}).holds(text)


class Jobs(unittest.TestCase):
    def test_a_matrix_with_include(self):
        matrix = {"a": [1, 2], "include": [{"b": 0}, {"a": 2, "b": 1}, {"a": 3}]}
        expected = [{"a": 1, "b": 0}, {"a": 2, "b": 1}, {"a": 3}]
        self.assertEqual(combinations(matrix), expected)

    def test_a_failure_stops_what_needs_it(self):
        workflow = f"""
        jobs:
          after: {{runs-on: {HERE}, needs: first}}
          anyway: {{runs-on: {HERE}, needs: [first], if: failure() && needs.first.outputs.o}}
          first: {{runs-on: {HERE}, strategy: {{matrix: {{n: [1, 2]}}}}}}
        """

        def execute(name, _):
            result = "failure" if name == "first (1)" else "success"
            return Result(name, result, outputs={"o": "set"})

        results = Run(parse(workflow), {}, re.compile(""), execute).run()
        expected = ["failure", "cancelled", "skipped", "success"]
        self.assertEqual([it.result for it in results], expected)

    def test_the_workflows_have_only_known_keys(self):
        for path in (ROOT / ".github/workflows").iterdir():
            parse(path.read_text())
        with self.assertRaisesRegex(Unsupported, "`container`"):
            parse("jobs: {a: {container: debian}}")


class Steps(GitHubTest):
    def test_steps_pass_on_outputs_variables_and_paths(self):
        self.write("tools/greet", '#!/bin/sh\necho "$1, $WHO"')
        said = self.job(f"""
        - id: first
          run: |
            printf 'word<<END\\nhello\\nEND\\n' >>"$GITHUB_OUTPUT"
            echo WHO=you >>"$GITHUB_ENV"
            echo {self.folder}/tools >>"$GITHUB_PATH"
        - run: greet ${{{{ steps.first.outputs.word }}}}
        """)
        self.assertIn("\nhello, you\n", said)

    def test_only_a_named_bash_fails_with_a_pipe(self):
        self.job("[run: exit 3 | true]")
        self.job("[{run: exit 3 | true, shell: bash}]", 3)

    def test_an_unknown_step_is_refused_even_if_it_would_not_run(self):
        for step in [
            "uses: other/action@v1",
            "uses: actions/checkout@v4, with: {submodules: true}",
            "run: exit, continue-on-error: true",
        ]:
            with self.assertRaises(Unsupported, msg=step):
                self.job(f"[{{if: false, {step}}}]")

    def test_an_artifact_keeps_only_the_contents_of_visible_files(self):
        upload = "- {uses: actions/upload-artifact@v4, with: {name: a, path: out}}"
        self.job(f"""
        - run: mkdir -p out/empty; cd out; touch .hidden; install /dev/null run; ln -s run link
        {upload}
        - {{uses: actions/download-artifact@v4, with: {{path: in}}}}
        - run: cd in/a; [ "$(ls -A | xargs)" = "link run" -a ! -x run -a ! -L link ]
        """)
        self.assertIn("already", self.job(upload, 1))
        self.run_id += 1
        self.write(self.workspace / "out/a:b", "")
        self.assertIn("refuses the name", self.job(upload, 1))

    def test_a_cache_keeps_everything_but_only_for_its_path(self):
        restore = "- {uses: actions/cache/restore@v4, with: {path: %s, key: k3, restore-keys: k}}"
        self.job("""
        - run: mkdir c; echo 1 | install /dev/stdin c/.hidden
        - {uses: actions/cache/save@v4, with: {path: c, key: k1}}
        - run: echo 2 >c/.hidden
        - {uses: actions/cache/save@v4, with: {path: c, key: k2}}
        - run: echo 3 >c/.hidden
        - {uses: actions/cache/save@v4, with: {path: c, key: k2}}
        - run: rm -r c
        """)
        self.is_later_night = True
        self.job(restore % "c" + "\n- run: test -x c/.hidden && grep 2 c/.hidden")
        self.assertIn("left no such cache", self.job(restore % "d", 1))

    def test_no_emptied_folder_of_rust_cache_reaches_the_scripts(self):
        cache = "- uses: Swatinem/rust-cache@v2\n"
        for file in "tools/bin/tool", "debug/deps/library", "debug/squall":
            self.write(self.workspace / "target" / file, "")
        self.job(cache)
        shutil.rmtree(self.workspace / "target")
        shutil.copytree(ROOT / ".github", self.workspace / ".github")
        self.write("bin/sudo", "#!/bin/sh")
        listing = "- run: find target -mindepth 1 | sort | xargs echo found"
        cargo = "found target/debug target/debug/deps target/debug/deps/library"
        said = self.job(cache + listing)
        self.assertIn(f"{cargo} target/tools target/tools/bin\n", said)
        said = self.job("- uses: ./.github/actions/prepare\n" + listing)
        self.assertIn(f"{cargo}\n", said)
