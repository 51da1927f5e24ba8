"""A small Debian with systemd as its process 1, in namespaces of its own. The host's files and ports stay as they are."""
import os
import signal
import subprocess
from pathlib import Path

from support import eventually, lack, run

# As https://systemd.io/CONTAINER_INTERFACE asks. /sys and /proc/sys are read-only, so that the kernel's settings stay.
BOOT = """
set -e
mount --rbind "$1" "$1"
cd "$1"
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
for device in null zero full random urandom tty; do cp -a /dev/$device dev; done
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . mnt
umount -l /mnt
exec setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio \
    env -i container=loom-test /lib/systemd/systemd --unit=basic.target
"""


class Machine:
    def __init__(self, root):
        self.root = root
        mounts = [line.split() for line in Path("/proc/mounts").read_text().splitlines()]
        groups = [mount[1] for mount in mounts if mount[2] == "cgroup2" and mount[3].startswith("rw")]
        if not groups:
            lack("systemd needs a cgroup2 file system that can be written")
        own = Path("/proc/self/cgroup").read_text().split("0::/")[1].splitlines()[0]
        run("mmdebstrap", "--variant=essential", "--include=systemd", "bookworm", root, limit=900)
        self.write("/etc/hosts", "127.0.0.1 localhost\n")
        self.group = Path(groups[0], own, f"loom-test-{os.getpid()}")
        self.group.mkdir()
        self.unshare = None

    def boot(self):
        spaces = ["--pid", "--mount", "--net", "--uts", "--ipc", "--cgroup"]
        self.unshare = subprocess.Popen(
            ["unshare", *spaces, "--kill-child", "sh", "-c", BOOT, "sh", self.root],
            stdin=subprocess.DEVNULL,
            preexec_fn=lambda: (self.group / "cgroup.procs").write_text("0"),
        )
        self.init = int(eventually(lambda: run("pgrep", "-x", "systemd", "-P", self.unshare.pid)))
        eventually(lambda: self.run("systemctl is-active basic.target"))

    def run(self, script, **options):
        path = "PATH=/usr/sbin:/usr/bin:/sbin:/bin"
        shell = ["nsenter", "--all", "-t", self.init, "env", "-i", path, "sh", "-ec"]
        try:
            return run(*shell, script, **options).strip()
        except AssertionError as error:
            raise AssertionError(f"{error}{run(*shell, 'journalctl -n 10 -o cat', expect=None)}") from None

    def beside(self, *command):
        """Runs a program of the host in the machine's network."""
        return run("nsenter", "--net", "-t", self.init, *command)

    def write(self, path, text):
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)

    def close(self):
        if self.unshare:
            self.unshare.send_signal(signal.SIGKILL)
            self.unshare.wait()
        eventually(lambda: "populated 0" in (self.group / "cgroup.events").read_text())
        for folder, _, _ in os.walk(self.group, topdown=False):
            os.rmdir(folder)
