"""Reads the coverage report of the golden logs, and names each line of apply that none has run. See .ci/golden-coverage."""

import re
import sys
from collections import defaultdict
from pathlib import Path
from xml.etree import ElementTree

FOLDERS = [Path("src/Loom.Store/Rules"), Path("src/Loom.Core/Model/Terms")]
EXEMPTIONS = Path("tests/Loom.Store.Tests/Golden/not-in-apply.md")

# The last arm of a switch over all kinds.
UNREACHABLE = "throw new ArgumentOutOfRangeException(nameof("


def read_exemptions():
    """Returns the rows of the table as (file, part). A part is `all`, the name of a method, or a piece of a line."""
    rows = re.findall(r"^\| (\S+\.cs) \| (.+?) \| .+ \|$", EXEMPTIONS.read_text(), re.MULTILINE)
    return {(file, part) for file, parts in rows for part in re.findall(r"`(.+?)`", parts) or [parts]}


def read_lines(report):
    """Returns whether each (file, line) was run, and the names of the types and methods that it lies in."""
    was_run, names = defaultdict(bool), defaultdict(set)
    for source in ElementTree.parse(report).iter("class"):
        file = source.get("filename").rpartition("/")[2]
        for method in source.iter("method"):
            for line in method.iter("line"):
                place = (file, int(line.get("number")))
                was_run[place] |= line.get("hits") != "0"
                names[place].update(re.findall(r"[A-Z]\w*?(?=\b|_)", f"{source.get('name')} {method.get('name')}"))
    return was_run, names


def main():
    sources = {file.name: file for folder in FOLDERS for file in folder.glob("*.cs")}
    exemptions = read_exemptions()
    was_run, names = read_lines(sys.argv[1])
    places = sorted(place for place in was_run if place[0] in sources)
    texts = {name: file.read_text().splitlines() for name, file in sources.items()}
    faults, used = [], set()
    for file, number in places:
        text = texts[file][number - 1].strip()
        matching = {
            (name, part)
            for name, part in exemptions
            if name == file and (part == "all" or part in names[file, number] or (not part.isalnum() and part in text))
        }
        used |= matching
        if not (was_run[file, number] or matching or UNREACHABLE in text or text in "{}"):
            faults.append(f"{sources[file]}:{number}: no golden log runs: {text}")

    faults += [f"{EXEMPTIONS}: {file} has no {part}" for file, part in sorted(exemptions - used)]
    run = sum(was_run[place] for place in places)
    if faults or run == 0:
        print(*faults, sep="\n")
        sys.exit("golden FAIL: add a script for those lines, as tests/Loom.Store.Tests/Golden/README.md says")

    print(f"golden PASS: the logs run {run} of {len(places)} lines, and apply never runs the others")


main()
