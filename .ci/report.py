"""Reads the trx files of a run. Prints the slowest tests and each failure, and writes `PASSED FAILED` to a file.

Usage: report.py COUNTS TRX...
"""

import sys
import xml.etree.ElementTree as xml

SCHEMA = "{http://microsoft.com/schemas/VisualStudio/TeamTest/2010}"
SLOWEST = 20
MOST_LINES = 25


def read(path):
    """Each result, with the name of its class before its own."""
    tree = xml.parse(path)
    classes = {test.get("id"): test.find(f"{SCHEMA}TestMethod").get("className") for test in tree.iter(f"{SCHEMA}UnitTest")}
    return [(f"{classes[result.get('testId')]}.{result.get('testName')}", result) for result in tree.iter(f"{SCHEMA}UnitTestResult")]


def seconds_of(result):
    hours, minutes, seconds = result.get("duration", "0:0:0").split(":")
    return 3600 * int(hours) + 60 * int(minutes) + float(seconds)


def text_of(result, part):
    found = result.find(f"{SCHEMA}Output/{SCHEMA}ErrorInfo/{SCHEMA}{part}")
    return found.text or "" if found is not None else ""


results = []
unreadable = 0
for path in sys.argv[2:]:
    try:
        results += read(path)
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

with open(sys.argv[1], "w") as counts:
    print(sum(result.get("outcome") == "Passed" for _, result in results), len(failures) + unreadable, file=counts)
