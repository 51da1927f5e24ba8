"""Goal: each linter rejects a bad new file, accepts a good one, and skips the exempt ones."""

from scratch import REPOSITORY, ScratchCase

LINT = ".ci/lint/run"
ASSETS = "src/Loom.AspNetCore/Dashboard/Assets"
OLD = {
    "old.py": "import os\n",
    "old": "#!/bin/sh\necho $1\n",
    f"{ASSETS}/old.js": "export function twice(x) { var unused; return 2 * x; }\n",
}
VIEW = """import { twice } from "./old.js";

/** @param {number} count */
export function show(count) {
  document.title = String(twice(count));
}
"""


class LintTests(ScratchCase):
    def setUp(self):
        super().setUp()
        self.copy(LINT, ".ci/programs")
        self.copy(*(f".ci/lint/{name}" for name in ["ruff.toml", "eslint.config.js", "package.json"]))
        self.copy(".ci/lint/package-lock.json", ".ci/lint/.npmrc")
        # The stage `lint` has installed the packages. Without them, the script under test does that.
        if (modules := REPOSITORY / ".ci/lint/node_modules").exists():
            (self.root / ".ci/lint/node_modules").symlink_to(modules)
        # Git does not list our own scripts, so each test starts only the linters of its files.
        self.write(".gitignore", ".ci/\n")
        for path, text in OLD.items():
            self.write(path, text)
        self.write(".ci/lint/exempt", "\n".join(OLD))
        self.release()

    def test_good_files_pass_each_linter(self):
        self.write("new.py", "def twice(x: int) -> int:\n    return 2 * x\n")
        self.write("tests/test_new.py", "def twice(x):\n    return 2 * x\n")
        self.write("new", '#!/usr/bin/env bash\necho "$1"\n')
        self.write("new.mjs", "console.log(process.argv);\n")
        self.write(f"{ASSETS}/view.js", VIEW)
        output = self.assert_passes(LINT)
        for line in ["ruff, files: 2", "shellcheck, files: 1", "eslint, files: 2", "tsc, files: 1"]:
            self.assertIn(f"lint PASS {line}", output)

    def test_python_needs_annotations_also_without_an_extension(self):
        self.write("tool", "#!/usr/bin/env python3\ndef twice(x):\n    return 2 * x\n")
        self.assert_fails(LINT, "lint FAIL ruff", "Missing type annotation")

    def test_a_shell_script_is_found_by_its_shebang(self):
        self.write("a tool", OLD["old"])
        self.assert_fails(LINT, "lint FAIL shellcheck", "SC2086")

    def test_the_dashboard_cannot_use_the_globals_of_node(self):
        self.write(f"{ASSETS}/view.js", "console.log(process.argv);\n")
        self.assert_fails(LINT, "lint FAIL eslint", "no-undef")

    def test_the_dashboard_needs_types_only_in_new_files(self):
        self.write(f"{ASSETS}/view.js", VIEW.replace("/** @param {number} count */\n", ""))
        self.assertNotIn("old.js", self.assert_fails(LINT, "lint FAIL tsc", "view.js(3,22): error TS7006"))

    def test_a_moved_file_is_linted(self):
        self.git("mv", "old.py", "moved.py")
        self.assert_fails(LINT, "lists old.py, which is gone", "lint FAIL ruff")

    def test_the_exempt_list_cannot_grow(self):
        self.write("new.py", OLD["old.py"])
        self.write(".ci/lint/exempt", "\n".join([*OLD, "new.py"]))
        self.assert_fails(LINT, "lists new.py, which release 0.9.0 does not have")
