#!/usr/bin/env python3
"""Compares the puts, gets, loads, transfers and queries of the library in two checkouts: run.py BEFORE AFTER [PAIRS]

Either may also be a program that side.py has built. With CALLS=workflows, it compares jobs and workflows instead,
and with CALLS=pages the lists of a queue with 75,000 done jobs.

A difference of 2 % is smaller than this kind of machine drifts in a second. So both builds run at the same time, and
take turns of 100 ms. Each ratio is the median over all turns of several pairs of processes.
"""
import pathlib
import statistics
import subprocess
import sys
import tempfile

from side import build

WARM_TURNS = 12
TURNS = 24


def turn(side, kind):
    """Returns the calls a second, and the bytes and microseconds of CPU that the whole process has used for each."""
    print(kind, file=side.stdin, flush=True)
    return [float(number) for number in side.stdout.readline().split()]


def run_pair(programs, samples):
    with tempfile.TemporaryDirectory() as data:
        sides = [
            subprocess.Popen(["dotnet", program, f"{data}/{i}"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            for i, program in enumerate(programs)
        ]
        kinds = [side.stdout.readline().strip().split(",") for side in sides][0]
        # All calls warm up before any is measured, because the runtime compiles for many seconds in the background.
        for kind in kinds:
            for side in sides * WARM_TURNS:
                turn(side, kind)
        for kind in kinds:
            for number in range(TURNS):
                order = [0, 1] if number % 2 else [1, 0]
                results = {i: turn(sides[i], kind) for i in order}
                samples.setdefault(kind, []).append((results[0], results[1]))
        for side in sides:
            side.communicate()


def main():
    samples = {}
    with tempfile.TemporaryDirectory() as folder:
        programs = [build(checkout, pathlib.Path(folder) / str(i)) for i, checkout in enumerate(sys.argv[1:3])]
        for _ in range(int(sys.argv[3]) if len(sys.argv) > 3 else 6):
            run_pair(programs, samples)

    print("| call | calls a second, after | rate against before | quartiles | bytes before | bytes after | CPU against before |")
    print("|---|---|---|---|---|---|---|")
    for kind, pairs in samples.items():
        low, median, high = statistics.quantiles([after[0] / before[0] for before, after in pairs])
        rate = statistics.median(after[0] for _, after in pairs)
        before, after = (statistics.median(pair[i][1] for pair in pairs) for i in (0, 1))
        cpu = statistics.median(after[2] / before[2] for before, after in pairs)
        print(f"| {kind} | {rate:,.0f} | {median:.2f} | {low:.2f} to {high:.2f} | {before:,.0f} | {after:,.0f} | {cpu:.3g} |")


main()
