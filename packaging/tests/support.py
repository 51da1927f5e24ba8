"""What all tests of the packages use. Their limits are generous: they end a hang, and measure nothing."""
import os
import shutil
import socket
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
PACKAGING = REPOSITORY / "packaging"


def node():
    return Path(os.environ["LOOM_APP"], "loom")


def run(*command, expect=0, limit=600, **options):
    """Returns all that the command printed. Another exit code than `expect` fails the test; None takes any."""
    command = [str(word) for word in command]
    streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    done = subprocess.run(command, text=True, errors="replace", timeout=limit, **streams, **options)
    if expect is not None and done.returncode != expect:
        raise AssertionError(f"{' '.join(command)} ended with {done.returncode}:\n{done.stdout[-4000:]}")
    return done.stdout


def eventually(attempt, limit=120):
    """Repeats the attempt until it gives something true, and returns that."""
    deadline = time.monotonic() + limit
    while True:
        try:
            if last := attempt():
                return last
        except (AssertionError, OSError) as error:
            last = error
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {limit} s; the last attempt gave: {last}")
        time.sleep(0.2)


def free_ports(count):
    """Ports below those that the system hands out, so that no outgoing connection takes one meanwhile."""
    ports = []
    for port in range(12000 + os.getpid() % 400 * 20, 30000):
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        ports.append(port)
        if len(ports) == count:
            return ports
    raise AssertionError("no free ports")


def lack(reason):
    if os.environ.get("LOOM_REQUIRE_INTEROP") == "1":
        raise AssertionError(f"{reason}, and LOOM_REQUIRE_INTEROP=1 asks for it")
    raise unittest.SkipTest(reason)


def require(*programs, root=False):
    if absent := [program for program in programs if not shutil.which(program)]:
        lack(f"not installed: {', '.join(absent)}")
    if root and os.geteuid() != 0:
        lack("this test needs root")


def end(process):
    process.kill()
    process.wait()


class Case(unittest.TestCase):
    """Its tests share a folder, which is deleted at the end."""

    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.folder = Path(tempfile.mkdtemp(prefix="loom-packaging-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)

    def start(self, *command, **options):
        """Starts a process that ends with the test. `said()` gives what it has printed."""
        handle, log = tempfile.mkstemp(dir=self.folder)
        words = [str(word) for word in command]
        process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=handle, stderr=handle, **options)
        os.close(handle)
        process.said = lambda: Path(log).read_text(errors="replace")
        self.addCleanup(end, process)
        return process

    def wait_for(self, process, text):
        eventually(lambda: self.assertIn(text, process.said()) or True)
