"""The Debian package: what it holds, and its life on a fresh Debian under a real systemd."""
import functools
import os
import re
import shutil
import tempfile
import unittest
from pathlib import Path

from machine import Machine
from support import PACKAGING, Case, eventually, node, require, run

# The default compression, xz, would take most of the time.
BUILD = {"DEBEMAIL": "packager@example.org", "DPKG_DEB_COMPRESSOR_TYPE": "gzip", "DPKG_DEB_COMPRESSOR_LEVEL": "1"}


@functools.cache
def package(*version):
    require("dh")
    folder = tempfile.mkdtemp(prefix="loom-deb-")
    unittest.addModuleCleanup(shutil.rmtree, folder)
    return Path(run(PACKAGING / "deb/build", folder, *version, env=os.environ | BUILD).splitlines()[-1])


class Contents(Case):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        run("dpkg-deb", "--extract", package(), cls.folder)

    def test_lintian_has_no_error_and_no_warning(self):
        require("lintian")
        run("lintian", "--fail-on", "error,warning", "--tag-display-limit", "0", package())

    def test_its_version_is_that_of_the_node(self):
        version = run("dpkg-deb", "--field", package(), "Version").strip().replace("~", "-")
        self.assertRegex(run(node(), "version"), rf"^loom {re.escape(version)}(\+\w+)?\n")

    def test_it_holds_the_node_that_was_tested_and_completions(self):
        run("cmp", node(), self.folder / "usr/bin/loom")
        for shell, file in [
            ("bash", "bash-completion/completions/loom"),
            ("zsh", "zsh/vendor-completions/_loom"),
            ("fish", "fish/vendor_completions.d/loom.fish"),
        ]:
            self.assertEqual((self.folder / "usr/share" / file).read_text(), run(node(), "completion", shell))

    def test_man_shows_each_command_and_each_setting(self):
        require("man")
        man = functools.partial(run, "man", "-M", self.folder / "usr/share/man", env=os.environ | {"LC_ALL": "C"})
        commands = re.findall(r"^([a-z][\w-]*)\t", run(node(), "__complete", ""), re.M)
        self.assertIn("put", commands)
        overview = man("loom")
        for command in commands:
            self.assertIn(f"loom-{command}(1)", overview)
            man("-w", f"loom-{command}")
        self.assertIn("--dry-run", man("loom-member-add"))
        settings = re.findall(r"^  (--[\w-]+)", run(node(), "serve", "--help"), re.M)
        self.assertEqual(re.findall(r"^ {7}(--[\w-]+)", man("loom-serve"), re.M), settings)

    def test_systemd_rates_the_unit_as_hardened(self):
        require("systemd-analyze")
        unit = self.folder / "lib/systemd/system/loom.service"
        run("systemd-analyze", "security", "--offline=true", "--threshold=20", unit)


class Installed(Case):
    @classmethod
    def setUpClass(cls):
        require("mmdebstrap", "unshare", "nsenter", "pgrep", "curl", root=True)
        super().setUpClass()
        cls.machine = Machine(cls.folder / "root")
        cls.addClassCleanup(cls.machine.close)
        shutil.copy(package(), cls.machine.root / "root/snapshot.deb")
        shutil.copy(package("99.0"), cls.machine.root / "root/later.deb")
        cls.machine.boot()

    def setUp(self):
        self.sh = self.machine.run
        self.addCleanup(self.sh, "systemctl stop 'loom*'; dpkg --purge loom; rm -rf /var/lib/loom /etc/loom")
        self.addCleanup(self.sh, "rm -rf /etc/systemd/system/loom*; systemctl reset-failed")
        self.installing = self.sh("dpkg -i /root/snapshot.deb")

    def shown(self, name, unit="loom"):
        return self.sh(f"systemctl show --value -p {name} {unit}")

    def wait_until_it_serves(self, unit="loom"):
        eventually(lambda: self.assertRegex(self.shown("StatusText", unit), "^serves") or True)

    def test_install_start_upgrade_remove_and_purge_keep_the_data(self):
        sh = self.sh
        self.assertIn("systemctl enable --now loom", self.installing)
        self.assertEqual((self.shown("ActiveState"), self.shown("UnitFileState")), ("inactive", "disabled"))
        self.assertEqual(sh("stat -c '%U %a' /var/lib/loom; ls /var/lib/loom"), "loom 700")
        self.assertEqual(sh("systemd-analyze verify --man=no loom.service"), "")

        sh("echo 'log-level: warn' >>/etc/loom/loom.yaml; systemctl enable --now loom")
        self.wait_until_it_serves()
        sh("loom put greeting hello --timeout 2m")
        process = self.shown("MainPID")
        self.assertEqual(sh(f"stat -c %U /proc/{process}"), "loom")
        self.assertRegex(sh(f"cat /proc/{process}/status"), r"(?s)CapBnd:\t0+\n.*NoNewPrivs:\t1\nSeccomp:\t2")
        self.assertIn("Read-only", sh(f"nsenter -m -t {process} touch /etc/loom/x", expect=1))

        self.assertIn("systemctl restart loom", sh("dpkg -i /root/later.deb"))
        self.assertEqual(self.shown("MainPID"), process, "an upgrade restarts nothing")
        self.assertEqual((self.shown("UnitFileState"), self.shown("NeedDaemonReload")), ("enabled", "no"))
        sh("grep -x 'log-level: warn' /etc/loom/loom.yaml; loom put greeting again --timeout 2m")
        sh("systemctl restart loom")
        self.assertIn("again", sh("loom get greeting --timeout 2m"))

        sh("dpkg --remove loom; test -f /etc/loom/loom.yaml; test ! -e /usr/bin/loom")
        self.assertEqual(self.shown("ActiveState"), "inactive")
        self.assertIn("/var/lib/loom is kept", sh("dpkg --purge loom"))
        self.assertEqual(sh("find /etc -name 'loom*'"), "")
        sh("dpkg -i /root/later.deb; systemctl start loom")
        self.assertIn("again", sh("loom get greeting --timeout 2m"))

    def test_a_purge_without_data_leaves_no_directory(self):
        self.assertNotIn("is kept", self.sh("dpkg --purge loom; test ! -e /var/lib/loom"))

    def test_a_killed_node_comes_back_and_a_wrong_setting_stays_down(self):
        self.sh("systemctl start loom; systemctl kill -s KILL loom")
        eventually(lambda: (self.shown("NRestarts"), self.shown("SubState")) == ("1", "running"))
        self.sh("echo 'nmae: east1' >>/etc/loom/loom.yaml")
        self.sh("systemctl restart loom", expect=1)
        eventually(lambda: self.shown("SubState") == "failed")
        eventually(lambda: "did you mean name?" in self.sh("journalctl -u loom"))

    def test_a_cluster_with_tls_and_users_forms_and_restarts_one_start_after_the_other(self):
        sh, members = self.sh, {"loom-east": 1, "loom-west": 2, "loom-south": 3}
        cluster = ",".join(f"{name}@{name}=https://localhost:{n}2380" for name, n in members.items())
        for name, n in members.items():
            self.machine.write(
                f"/etc/loom/{name}.yaml",
                f"name: {name}\ndata-dir: /var/lib/loom/{name}\ninitial-cluster: {cluster}\npeer-auto-tls: true\n"
                f"listen-client-urls: https://127.0.0.1:{n}2379\nauto-tls: true\n",
            )
            # The shipped unit, except that a forbidden call kills the node: it cannot pass unseen.
            edit = f"s/loom.yaml/{name}.yaml/; /^SystemCallErrorNumber/d; s/^Restart=.*/Restart=no/"
            sh(f"sed '{edit}' /lib/systemd/system/loom.service >/etc/systemd/system/{name}.service")

        def start_one_after_the_other():
            sh("systemctl start loom-east", limit=120)
            self.assertRegex(self.shown("StatusText", "loom-east"), "^waiting")
            sh("systemctl start loom-west; systemctl start loom-south", limit=120)
            for name in members:
                self.wait_until_it_serves(name)

        sh("systemctl daemon-reload")
        start_one_after_the_other()
        curl = functools.partial(self.machine.beside, "curl", "--silent", "--insecure", "--noproxy", "*")
        url = "https://127.0.0.1:12379"

        def enable_users():
            curl(f"{url}/v3/auth/user/add", "-d", '{"name": "root", "password": "secret"}')
            curl(f"{url}/v3/auth/user/grant", "-d", '{"user": "root", "role": "root"}')
            curl(f"{url}/v3/auth/enable", "-d", "{}")
            return "user name is empty" in curl(f"{url}/v3/kv/range", "-d", '{"key": "YQ=="}')

        eventually(enable_users)
        loom = f"loom --endpoints {url} --insecure-skip-tls-verify --user root:secret"
        for command in ["put greeting hello", "backup save --force /root/backup", "status"]:
            eventually(lambda: sh(f"{loom} {command}"))
        self.assertIn("process_open_fds", curl(f"{url}/metrics"))
        # What it finds depends on the host. It is here for the calls that it lets the members make.
        sh(f"{loom} doctor", expect=None)

        sh(f"systemctl stop {' '.join(members)}")
        self.assertEqual([self.shown("Result", name) for name in members], ["success"] * 3)
        start_one_after_the_other()
        eventually(lambda: "hello" in sh(f"{loom} get greeting"))
