"""The OCI image: umoci unpacks it, and the node runs in that file system as the image says."""
import json
import os
import signal
import sys

from support import PACKAGING, Case, eventually, node, require, run

sys.path.append(str(PACKAGING / "oci"))
import debian_base


class Image(Case):
    @classmethod
    def setUpClass(cls):
        require("umoci", "unshare", "nsenter", "pgrep", "ip", root=True)
        super().setUpClass()
        run(PACKAGING / "oci/build", cls.folder)
        layout = cls.folder / "layout"
        layout.mkdir()
        run("tar", "-xf", cls.folder / "loom-image.tar", "-C", layout)

        def blob(described):
            return json.loads((layout / "blobs" / described["digest"].replace(":", "/")).read_text())

        (cls.entry,) = json.loads((layout / "index.json").read_text())["manifests"]
        cls.config = blob(blob(cls.entry)["config"])["config"]
        tag = cls.entry["annotations"]["org.opencontainers.image.ref.name"]
        run("umoci", "unpack", "--image", f"{layout}:{tag}", cls.folder / "bundle")
        cls.root = cls.folder / "bundle/rootfs"
        # A container runtime gives this file.
        (cls.root / "etc/hosts").write_text("127.0.0.1 localhost\n")

    def test_it_says_how_to_run_it(self):
        expected = {
            "User": "1654",
            "Entrypoint": ["/app/loom"],
            "Cmd": ["serve"],
            "ExposedPorts": {"2379/tcp": {}, "2380/tcp": {}},
            "Volumes": {"/app/loom-data": {}},
        }
        self.assertEqual({name: self.config.get(name) for name in expected}, expected)
        labels = {name.removeprefix("org.opencontainers.image."): text for name, text in self.config["Labels"].items()}
        self.assertEqual((labels["title"], labels["licenses"]), ("Loom", "Apache-2.0"))
        self.assertIn(f"loom {labels['version']}", run(node(), "version"))
        self.assertRegex(labels["revision"], "^[0-9a-f]{40}$")
        self.assertNotIn("localhost", json.dumps(labels))

    def test_it_demands_a_password_certificates_or_a_flag(self):
        # StartAdviceTests shows what the node does with this variable.
        self.assertIn("LOOM_ALLOW_ANONYMOUS=false", self.config["Env"])

    def test_the_node_is_its_only_program(self):
        run("cmp", node(), self.root / "app/loom")
        self.assertEqual(run("find", self.root, "-type", "f", "-perm", "/111", "!", "-name", "*.so*", "!", "-path", "*/app/*"), "")
        self.assertEqual(sorted(os.listdir(self.root / "var/lib/dpkg/status.d")), debian_base.PACKAGES)

    def container(self, *arguments, variables=()):
        """Process 1 of its own namespaces, with a read-only root and the volume. Returns it, and a way to call into it."""
        mounts = """
            ip link set lo up; mount --bind "$0" "$0"; cd "$0"; mkdir -p dev proc; touch dev/urandom
            mount --bind /dev/urandom dev/urandom; mount -t proc proc proc
            mount --bind app/loom-data app/loom-data; mount -o remount,bind,ro .; exec "$@"
        """
        user = self.config["User"]
        inside = ["env", "-i", *self.config["Env"], *variables, "/usr/bin/unshare", f"--root={self.root}", f"--wd={self.config['WorkingDir']}"]
        inside += [f"--setuid={user}", f"--setgid={user}"]
        spaces = ["unshare", "--pid", "--mount", "--net", "--kill-child"]
        outer = self.start(*spaces, "sh", "-ec", mounts, self.root, *inside, *self.config["Entrypoint"], *arguments)
        pid = int(eventually(lambda: run("pgrep", "-P", outer.pid)))
        # A change of the user makes the kernel forget --kill-child.
        self.addCleanup(lambda: outer.poll() is None and os.kill(pid, signal.SIGKILL))
        self.wait_for(outer, "loom: ready")

        def stop():
            os.kill(pid, signal.SIGTERM)
            self.assertEqual(outer.wait(120), 0, outer.said())

        return outer, stop, lambda *words: run("nsenter", "--all", "-t", pid, *inside, "loom", *words, "--timeout", "2m")

    def test_it_serves_and_keeps_its_data_in_the_volume(self):
        # As on a volume that is a file system of its own.
        (self.root / "app/loom-data/lost+found").mkdir(mode=0o700)
        root = ["LOOM_USER=root", "LOOM_PASSWORD=secret"]
        process, stop, loom = self.container(*self.config["Cmd"], variables=["LOOM_ROOT_PASSWORD=secret", *root])
        self.assertIn("authentication is enabled", loom("auth", "status"))
        self.assertIn("serves http://0.0.0.0:2379", process.said())
        loom("put", "greeting", "hello")
        stop()

        _, stop, loom = self.container("serve", "--listen-client-urls", "https://localhost:2379", "--auto-tls", variables=root)
        self.assertIn("hello", loom("get", "greeting", "--endpoints", "https://localhost:2379", "--insecure-skip-tls-verify"))
        stop()
