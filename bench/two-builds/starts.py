#!/usr/bin/env python3
"""Compares the start after a kill, and that of a new observer, in two builds: starts.py RECORDS BEFORE AFTER [ROUNDS]

BEFORE and AFTER are checkouts, or programs that side.py has built. Each loads the bank's accounts, and then they start in
turn. With OBSERVERS=0 no observer starts. With DATA=FOLDER the members stay there, and a later run loads nothing.
"""
import contextlib
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile

from side import build

FIRST_PORT = 23790


@contextlib.contextmanager
def member(program, data, port, records, steps):
    """Runs steps, yields the figures of the start, and then kills the process."""
    command = ["dotnet", program, "sizes", data, str(port), str(records), *steps, "serve"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as side:
        figures = {}
        for line in iter(side.stdout.readline, "serve\n"):
            if not line:
                raise RuntimeError(f"{command} has ended")
            name, _, number = line.strip().partition(": ")
            if number:
                figures.setdefault(name, float(number))
        try:
            yield figures
        finally:
            side.kill()


def measure(program, data, port, records):
    """Returns the figures of one round. The start of an empty member shows what does not depend on the records."""
    with member(program, data / "empty", port, records, []) as empty:
        pass
    with member(program, data, port, records, ["count"]) as start:
        figures = {f"start: {name}": start[name] for name in ("time, s", "CPU, s", "peak of the process, MiB")}
        figures["start: CPU for each record, µs"] = (start["CPU, s"] - empty["CPU, s"]) * 1e6 / records
        if os.environ.get("OBSERVERS") != "0":
            shutil.rmtree(data / "observer", ignore_errors=True)
            with member(program, data, port, records, ["observe"]) as observer:
                figures |= {f"new observer: {name}": observer[name] for name in ("CPU, s", "peak of the process, MiB")}
    return figures


def main():
    records, rounds = int(sys.argv[1]), int(sys.argv[4]) if len(sys.argv) > 4 else 5
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(os.environ.get("DATA", folder))
        sides = [
            (build(checkout, pathlib.Path(folder) / str(i)), root / f"data{i}", FIRST_PORT + i, records)
            for i, checkout in enumerate(sys.argv[2:4])
        ]
        for program, data, port, _ in sides:
            if not data.exists():
                with member(program, data, port, records, ["load", "idle"]):
                    pass
        results = [[measure(*side) for side in sides] for _ in range(rounds)]

    print("| figure | before | after | ratio |")
    print("|---|---|---|---|")
    for name in results[0][0]:
        before, after = (statistics.median(pair[i][name] for pair in results) for i in (0, 1))
        print(f"| {name} | {before:,.2f} | {after:,.2f} | {after / before:.2f} |")


main()
