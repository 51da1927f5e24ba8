"""Prints the end of a run of .ci/run: the time of each stage, the slowest tests, each failure, and the counts.

Usage: report.py FOLDER STAGE...
The folder has the trx files, suites.log, and what .ci/measure has noted.
Exit 0 only if each of the stages has run, and nothing has failed.
"""

import json
import re
import sys
import xml.etree.ElementTree as xml
from pathlib import Path

SCHEMA = "{http://microsoft.com/schemas/VisualStudio/TeamTest/2010}"
SLOWEST = 20
MOST_LINES = 25
MOST_LINES_OF_SUITE = 13


def print_times(measurements):
    """Prints each stage in the order of its start, and under it its test projects, the costliest first."""
    stages = sorted((one for one in measurements if one["inside"] is None), key=lambda one: one["began"])
    start = stages[0]["began"]

    def print_row(one, indent):
        outcome = " (failed)" if one["failed"] else ""
        print(f"{one['began'] - start:8.0f}{one['seconds']:8.0f}{one['cpu']:8.0f}  {indent}{one['name']}{outcome}")

    print("== seconds of each stage and test project. The CPU time includes all processes that it has started")
    print(f"{'began':>8}{'took':>8}{'CPU':>8}")
    for stage in stages:
        print_row(stage, "")
        projects = [one for one in measurements if one["inside"] == stage["name"]]
        for project in sorted(projects, key=lambda one: -one["cpu"]):
            print_row(project, "    ")

    end = max(stage["began"] + stage["seconds"] for stage in stages)
    print(f"{'':8}{end - start:8.0f}{sum(stage['cpu'] for stage in stages):8.0f}  in all")
    machine = [seconds for stage in stages for seconds in stage["machine"]]
    print(f"{'':16}{max(machine) - min(machine):8.0f}  on the whole machine, with the kernel's threads and other programs")


def read_results(path):
    """Returns each result of a trx file, with the name of its class before its own."""
    tree = xml.parse(path)
    classes = {test.get("id"): test.find(f"{SCHEMA}TestMethod").get("className") for test in tree.iter(f"{SCHEMA}UnitTest")}
    return [(f"{classes[result.get('testId')]}.{result.get('testName')}", result) for result in tree.iter(f"{SCHEMA}UnitTestResult")]


def seconds_of(result):
    hours, minutes, seconds = result.get("duration", "0:0:0").split(":")
    return 3600 * int(hours) + 60 * int(minutes) + float(seconds)


def text_of(result, part):
    found = result.find(f"{SCHEMA}Output/{SCHEMA}ErrorInfo/{SCHEMA}{part}")
    return found.text or "" if found is not None else ""


def print_tests(files):
    """Prints the slowest tests and the failed ones. Returns how many have passed, and how many have failed."""
    results = []
    unreadable = 0
    for path in files:
        try:
            results += read_results(path)
        except (OSError, xml.ParseError) as error:
            print(f"{path}: {error}")
            unreadable += 1

    print(f"== the {SLOWEST} slowest tests")
    for name, result in sorted(results, key=lambda one: -seconds_of(one[1]))[:SLOWEST]:
        print(f"{seconds_of(result):6.0f} s  {name[:160]}")

    failures = [(name, result) for name, result in results if result.get("outcome") == "Failed"]
    for name, result in failures:
        print(f"== failed: {name} ({result.get('duration')})")
        lines = (text_of(result, "Message") + "\n" + text_of(result, "StackTrace")).splitlines()
        print("\n".join([f"   {line.strip()[:400]}" for line in lines if line.strip()][:MOST_LINES]))

    return sum(result.get("outcome") == "Passed" for _, result in results), len(failures) + unreadable


def print_suites(lines):
    """Prints the failures of the suites that are scripts. Returns how many have passed, and how many have failed."""
    failures = [number for number, line in enumerate(lines) if re.match(r"\w+ FAIL", line)]
    for number in failures:
        print("\n".join(lines[number : number + MOST_LINES_OF_SUITE]))
    return sum(bool(re.match(r"\w+ PASS", line)) for line in lines), len(failures)


def main(folder, stages):
    measurements = [json.loads(line) for line in (folder / "measurements.jsonl").read_text().splitlines()]
    print_times(measurements)
    passed_tests, failed_tests = print_tests(sorted(folder.glob("*.trx")))
    passed_in_suites, failed_in_suites = print_suites((folder / "suites.log").read_text(errors="replace").splitlines())

    passed = passed_tests + passed_in_suites
    failed = failed_tests + failed_in_suites
    succeeded = {one["name"] for one in measurements if not one["failed"]}
    unfinished = [stage for stage in stages if stage not in succeeded]
    if unfinished:
        print(f"== stages that have failed, or have not run: {' '.join(unfinished)}")
    if failed == 0:
        # A stage can fail without a failed test, as when a test process ends.
        failed = len(unfinished)
    print(f"{passed} passed, {failed} failed")
    return 0 if passed > 0 and failed == 0 else 1


sys.exit(main(Path(sys.argv[1]), sys.argv[2:]))
