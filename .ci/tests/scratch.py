"""A small git repository with copies of our scripts, in which a test can break things."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
CHANGELOG = "# Changelog\n\n## Unreleased\n\n### Added\n{added}\n### Upgrade steps\n{steps}\n## 0.9.0\n{old}\n"


class ScratchCase(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="loom-ci-")))
        self.root = self.folder / "repository"
        self.root.mkdir()
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
        self.environment |= {"GIT_CONFIG_GLOBAL": os.devnull}
        self.git("init", "--quiet")
        self.git("config", "user.name", "Test")
        self.git("config", "user.email", "test@example.com")

    def git(self, *arguments):
        return subprocess.check_output(["git", *arguments], cwd=self.root, env=self.environment, text=True).strip()

    def copy(self, *paths):
        for path in paths:
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            copy = shutil.copytree if (REPOSITORY / path).is_dir() else shutil.copy
            copy(REPOSITORY / path, self.root / path)

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def replace(self, path, old, new):
        text = (self.root / path).read_text()
        self.assertIn(old, text)
        self.write(path, text.replace(old, new))

    def write_changelog(self, added="", steps="", old=""):
        self.write("CHANGELOG.md", CHANGELOG.format(added=added, steps=steps, old=old))

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--quiet", "--allow-empty", "--message", "A change")
        return self.git("rev-parse", "HEAD")

    def release(self):
        """Commits the files as release 0.9.0, and locks it in a second commit."""
        self.write_changelog()
        commit = self.commit()
        self.write(".ci/releases", f"0.9.0 {commit}\n")
        self.write(".ci/upgrade-from", f"{commit}\n")
        self.commit()

    def run_script(self, script, *arguments):
        command = [self.root / script, *arguments]
        return subprocess.run(
            command, env=self.environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False
        )

    def assert_passes(self, script, *arguments):
        result = self.run_script(script, *arguments)
        self.assertEqual(result.returncode, 0, result.stdout)
        return result.stdout

    def assert_fails(self, script, *texts):
        result = self.run_script(script)
        self.assertNotEqual(result.returncode, 0, result.stdout)
        for text in texts:
            self.assertIn(text, result.stdout)
        return result.stdout
