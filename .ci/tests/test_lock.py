"""Goal: .ci/lock rejects each break of a release, and accepts what only adds to it."""

import json
import shutil

from scratch import ScratchCase

LOCK = ".ci/lock"
FILE = "tests/Loom.Scenarios/Versions/Golden/0.9/peer-messages.txt"
LOG = "tests/Loom.Store.Tests/Golden/level-1/puts.txt"
SHIPPED = "src/Loom.Core/PublicAPI.Shipped.txt"
GET = "Loom.Map<TKey, TValue>.GetAsync(TKey key, int limit = 0) -> TValue"
API = f"#nullable enable\nLoom.Map<TKey, TValue>\n{GET}\nLoom.Map<TKey, TValue>.Count.get -> int\n"


class LockTests(ScratchCase):
    def setUp(self):
        super().setUp()
        self.copy(LOCK, ".ci/add-release")
        self.write(FILE, "message\n")
        self.write(LOG, "entry\n")
        self.write(SHIPPED, API)
        self.write_packages("Loom.Core", "Loom.S3")
        self.release()

    def write_packages(self, *names):
        projects = [f"src/{name}/{name}.csproj" for name in names]
        self.write("packaging/nuget/packages.slnf", json.dumps({"solution": {"projects": projects}}))
        for project in projects:
            self.write(project, "<Project />")

    def suppress(self, target, package="Loom.Core"):
        text = f"<Suppressions><Suppression><Target>{target}</Target></Suppression></Suppressions>"
        self.write(f"src/{package}/CompatibilitySuppressions.xml", text)

    def test_additions_pass(self):
        self.write(FILE.replace("0.9", "0.10"), "other\n")
        self.write(LOG.replace("level-1", "level-2"), "other\n")
        self.write("src/Loom.Core/PublicAPI.Unshipped.txt", "Loom.Set\n")
        self.write_packages("Loom.Core", "Loom.S3", "Loom.New")
        self.commit()
        self.write(LOG.replace("level-1", "level-2"), "not released, so it may change\n")
        self.assert_passes(LOCK)

    def test_a_changed_golden_file_fails_before_and_after_its_commit(self):
        self.write(FILE, "other\n")
        self.assert_fails(LOCK, f"{FILE} differs")
        self.commit()
        self.assert_fails(LOCK, f"{FILE} differs")

    def test_a_file_that_joins_a_release_is_locked_by_its_first_commit(self):
        later = FILE.replace("peer-messages", "job-runs")
        self.write(later, "run\n")
        self.commit()
        self.assert_passes(LOCK)
        self.write(later, "other\n")
        self.commit()
        self.assert_fails(LOCK, f"{later} differs")

    def test_a_deleted_or_moved_golden_file_fails(self):
        (self.root / FILE).unlink()
        self.git("mv", LOG, f"{LOG}.old")
        self.assert_fails(LOCK, f"{FILE} differs", f"{LOG} differs")

    def test_upgrades_cannot_start_at_another_commit(self):
        head = self.commit()
        self.write(".ci/upgrade-from", head)
        self.assert_fails(LOCK, ".ci/upgrade-from must name release 0.9.0")
        self.write(".ci/releases", f"0.9.0 {head}\n")
        self.commit()
        self.assert_fails(LOCK, "a release never moves")

    def test_a_commit_that_is_no_release_cannot_be_locked(self):
        self.git("tag", "v0.9.1")
        self.assertIn("has no such release", self.run_script(".ci/add-release", "0.9.1").stdout)

    def test_a_shallow_clone_is_told_to_fetch(self):
        self.git("clone", "--quiet", "--depth=1", self.root.as_uri(), "../shallow")
        self.root = self.folder / "shallow"
        self.assert_fails(LOCK, "git fetch --unshallow")

    def test_a_suppression_needs_an_upgrade_step_that_names_its_member(self):
        self.suppress("M:Loom.Map`2.GetAsync(`0,System.Int32)$1")
        self.write_changelog(added="`GetAsync`", steps="`Map.GetAsyncLater`", old="### Upgrade steps\n`GetAsync`")
        self.assert_fails(LOCK, "name `GetAsync`")
        self.write_changelog(steps="- Call `ReadAsync` instead of `Map.GetAsync`.")
        self.assert_passes(LOCK)

    def test_the_step_names_what_a_caller_writes(self):
        for target, name in {
            "T:Loom.Map`2": "Map",
            "M:Loom.Map`2.#ctor(System.String)": "Map",
            "M:Loom.Map`2.get_Count": "Count",
            "M:Loom.Map`2.get_Item(`0)": "Map",
            "M:Loom.Map`2.Select``1(System.Func{`1,``0})": "Select",
            "M:Loom.Revision.op_Equality(Loom.Revision,Loom.Revision)": "Revision",
            "F:Loom.Role.Voter": "Voter",
        }.items():
            with self.subTest(target):
                self.suppress(target)
                self.assert_fails(LOCK, f"name `{name}`")

    def test_a_suppression_of_a_whole_rule_fails(self):
        self.suppress("")
        self.assert_fails(LOCK, "without a <Target>")

    def test_a_lost_default_value_needs_an_upgrade_step(self):
        self.replace(SHIPPED, " = 0", "")
        self.assert_fails(LOCK, "must name `GetAsync`")
        self.write_changelog(steps="- Pass a limit to `GetAsync`.")
        self.assert_passes(LOCK)

    def test_a_line_that_is_marked_as_removed_is_gone(self):
        self.write("src/Loom.Core/PublicAPI.Unshipped.txt", f"*REMOVED*{GET}\n")
        self.assert_fails(LOCK, "must name `GetAsync`")

    def test_the_name_of_a_removed_type_stands_for_its_members(self):
        self.write(SHIPPED, "#nullable enable\n")
        self.write_changelog(steps="- Use `Table` instead of `Map<TKey, TValue>`.")
        self.assert_passes(LOCK)

    def test_a_removed_package_needs_a_suppression_and_an_upgrade_step(self):
        shutil.rmtree(self.root / "src/Loom.S3")
        self.write_packages("Loom.Core")
        self.assert_fails(LOCK, "has the package Loom.S3")
        self.suppress("Loom.S3", package="Loom.S3")
        self.assert_fails(LOCK, "name `Loom.S3`")
        self.write_changelog(steps="- Remove the package `Loom.S3`.")
        self.assert_passes(LOCK)

    def test_the_next_release_is_locked_with_one_command(self):
        newer = LOG.replace("level-1", "level-2")
        self.write(newer, "entry\n")
        self.suppress("M:Loom.Map`2.get_Count")
        self.write_changelog(steps="`Count`")
        self.replace("CHANGELOG.md", "## Unreleased", "## 0.10.0 (2030-01-01)")
        self.commit()
        self.git("tag", "--annotate", "v0.10.0", "--message", "Loom 0.10.0")
        self.assert_passes(LOCK)

        self.assertIn("PASS against 0.10.0", self.assert_passes(".ci/add-release", "0.10.0"))
        self.write(newer, "other\n")
        self.write(LOG, "other\n")
        self.assert_fails(LOCK, f"{newer} differs from release 0.10.0", f"{LOG} differs from release 0.9.0")
