#!/usr/bin/env python3
"""Measures what the bank's accounts cost one member: sizes.py CASE RECORDS [BEFORE] AFTER

BEFORE and AFTER are checkouts, or programs that side.py has built. SizeSteps.cs has the steps of the cases.
"""
import os
import pathlib
import socket
import subprocess
import sys
import tempfile

from side import build

# Each string has the steps of one process. A second process restarts the member.
CASES = {
    "records": ["load update"],
    "tags": ["tags"],
    "build": ["load-plain idle build drop"],
    "full": ["fill count", "count"],
    "ttl": ["load-ttl"],
    "garbage": ["load", "garbage"],
    "large": ["load", "query backup join"],
}
# The heap that .NET takes in a container of 1 GiB.
SMALL_HEAP = {"DOTNET_GCHeapHardLimit": f"{768 << 20:x}"}


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def run(command, environment):
    """Yields the step, the name and the number of each figure that a process prints."""
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as side:
        for line in side.stdout:
            print(line, end="", file=sys.stderr)
            name, _, number = line.strip().partition(": ")
            if number:
                yield step, name, float(number)
            else:
                step = name
    if side.returncode:
        raise subprocess.CalledProcessError(side.returncode, command)


def measure(program, case, records):
    environment = os.environ | (SMALL_HEAP if case == "full" else {})
    with tempfile.TemporaryDirectory() as data:
        command = ["dotnet", program, "sizes", data, str(free_port()), records]
        return [figure for steps in CASES[case] for figure in run(command + steps.split(), environment)]


def main():
    case, records, *checkouts = sys.argv[1:]
    with tempfile.TemporaryDirectory() as folder:
        programs = [build(checkout, pathlib.Path(folder) / str(i)) for i, checkout in enumerate(checkouts)]
        sides = [measure(program, case, records) for program in programs]

    print(f"| step | figure | {' | '.join(checkouts)} |")
    print("|---|---|" + "---|" * len(checkouts))
    for row in zip(*sides):
        step, name, _ = row[0]
        print(f"| {step} | {name} | " + " | ".join(f"{number:,.1f}" for _, _, number in row) + " |")


main()
