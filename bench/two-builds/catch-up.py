#!/usr/bin/env python3
"""Lets a voter with a small heap miss writes, and measures how it catches up: catch-up.py BUILD [WAY:HEAP_MIB...]

BUILD is a checkout, or a program that side.py has built. Three voters load the bank's accounts. For each run, m2 is down
while the others write, and then starts with that heap. WAY is "log", or "snapshot", for which the others keep a short log.
With DATA=FOLDER the members stay there, and a later run loads nothing. With VERBOSE=1 the log of m2 is printed.
"""
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import threading
import time

from side import build

FIRST_PORT = 23810
RECORDS = 755_000
MISSED_WRITES = 280_000  # of 500 B each
FOLLOWING_HEAP_MIB = 320
GIVE_UP_SECONDS = 180


class Member(contextlib.AbstractContextManager):
    """A running voter. At the end it is killed."""

    def __init__(self, program, data, name, way="log", heap_mib=0):
        limit = {"DOTNET_GCHeapHardLimit": f"{heap_mib << 20:x}"} if heap_mib else {}
        log = "short" if way == "snapshot" else "usual"
        command = ["dotnet", program, "catch-up", data, str(FIRST_PORT), str(RECORDS), name, log]
        pipe = subprocess.PIPE
        self.process = subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True, env=os.environ | limit)
        self.lines = []
        self.is_verbose = heap_mib and os.environ.get("VERBOSE")
        self.done = threading.Semaphore(0)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        for line in self.process.stdout:
            self.lines.append((time.monotonic(), line.strip()))
            if self.is_verbose:
                print(time.strftime("%X"), line, end="", file=sys.stderr)
            if line == "done\n":
                self.done.release()

    def said(self, name):
        """Returns the time and the text of each line with this name."""
        return [(at, line.partition(": ")[2]) for at, line in self.lines if line.startswith(f"{name}: ")]

    def run(self, step, seconds=3600):
        """Returns False if the step has not ended in time, or never will."""
        print(step, file=self.process.stdin, flush=True)
        end = time.monotonic() + seconds
        while not self.done.acquire(timeout=0.1):
            if time.monotonic() > end or self.process.poll() is not None or self.said("StateTooLarge"):
                return False
        return True

    def close(self):
        self.process.stdin.close()
        self.process.wait()

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()


def load(program, data):
    with (
        Member(program, data, "m0") as first,
        Member(program, data, "m1") as second,
        Member(program, data, "m2", heap_mib=FOLLOWING_HEAP_MIB) as small,
    ):
        assert first.run("follow") and first.run("load") and small.run("follow") and second.run("follow")
        for member in (small, second, first):
            member.close()


def miss_writes(program, data, way):
    with Member(program, data, "m0", way) as first, Member(program, data, "m1", way) as second:
        assert first.run("follow") and first.run(f"update {MISSED_WRITES}") and second.run("follow")
        for member in (second, first):
            member.close()


def catch_up(program, data, way, heap_mib):
    """Returns the cells of one row."""
    with Member(program, data, "m0", way) as first, Member(program, data, "m1", way) as second:
        assert first.run("follow") and second.run("follow")
        start = time.monotonic()
        with Member(program, data, "m2", way, heap_mib) as small:
            if not small.run("follow", GIVE_UP_SECONDS):
                return [next((text for _, text in small.said("StateTooLarge")), "never"), "", "", ""]
            end = time.monotonic()
            assert small.run("count") and small.said("records")[0][1] == str(RECORDS)
            return [
                f"{end - start:.0f}",
                str(len(small.said("SnapshotReceived"))),
                f"{sum(end - at for at, _ in small.said('StateUnloaded')):.0f}",
                small.said("heap, MiB")[0][1],
            ]


def copy(source, target):
    shutil.rmtree(target, ignore_errors=True)
    subprocess.run(["cp", "-a", source, target], check=True)


def main():
    runs = [run.split(":") for run in sys.argv[2:] or ["log:320", "snapshot:320", "snapshot:768", "snapshot:256"]]
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(os.environ.get("DATA", folder))
        program = build(sys.argv[1], pathlib.Path(folder) / "program")
        if not (root / "loaded").exists():
            load(program, root / "loaded")
        print("| way | heap, MiB | from its start until it has caught up, s | snapshots | without reads, s | heap after it, MiB |")
        print("|---|---|---|---|---|---|")
        for way, heap in runs:
            if not (root / way).exists():
                copy(root / "loaded", root / way)
                miss_writes(program, root / way, way)
            copy(root / way, root / "run")
            print("|", " | ".join([way, heap, *catch_up(program, root / "run", way, int(heap))]), "|", flush=True)


main()
