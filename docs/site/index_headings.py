"""Adds the headings of each guide to the search index that DocFX has written.

DocFX knows only the title and the text of a page, and ranks a short page above a long one. A search for "outbox" would
find the glossary before the guide that has a whole section on it. So the headings become the page's keywords, and so
do the terms that the page defines in bold.

Usage: index_headings.py SITE
"""

import json
import re
import sys
from pathlib import Path

SITE = Path(sys.argv[1])
INDEX = SITE / "html/index.json"
GUIDES = ("docs/embed/", "docs/operate/", "docs/migrate/", "docs/concepts.html")

pages = json.loads(INDEX.read_text(encoding="utf-8"))
for address, page in pages.items():
    if address.startswith(GUIDES):
        markdown = (SITE / "input" / address).with_suffix(".md").read_text(encoding="utf-8")
        headings = re.findall(r"^#{2,} (.+)$", markdown, re.MULTILINE)
        terms = re.findall(r"\*\*([\w -]{1,30})\*\*", markdown)
        page["keywords"] = " ".join(headings + terms)
INDEX.write_text(json.dumps(pages), encoding="utf-8")
