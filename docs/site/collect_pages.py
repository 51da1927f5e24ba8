"""Collects the input of DocFX: the README and everything that links lead to from there.

The pages are written to be read in the repository, where a link may lead to a folder or to a source file. A site has
only pages. So this script makes a page of each such target, and makes the menus from the index pages, so that no second
list of pages can go stale.

Usage: collect_pages.py REPOSITORY OUTPUT
"""

import json
import os
import re
import shutil
import sys
from pathlib import Path

REPOSITORY = Path(sys.argv[1]).resolve()
OUTPUT = Path(sys.argv[2]).resolve()
ERRORS = REPOSITORY / "docs/reference/errors.md"
IMAGES = {".png", ".svg"}
LANGUAGES = {".cs": "csharp", ".sh": "bash", ".json": "json", ".yml": "yaml", ".yaml": "yaml"}

# The menu at the top, and the folders whose index page becomes a menu at the side.
SECTIONS = {
    "Start": "docs",
    "Embed": "docs/embed",
    "Operate": "docs/operate",
    "Reference": "docs/reference",
    "Contribute": "docs/contribute",
}

# These pages are records for engineers. In a search they would come before the guides that a user is looking for.
NOT_SEARCHED = ("docs/decisions", "docs/contribute/protocol.md", "bench", "src", "tests", "findings", "CHANGELOG.md")

CODE = r"^ *```.*?^ *```|<!--.*?-->|`[^`\n]+`"
LINK = r"\[(?P<text>(?:[^\[\]`\n]|`[^`\n]*`)*)\]\((?P<path>[^)#\s]*)(?P<anchor>#[^)\s]*)?\)"
PARTS = re.compile(rf"{CODE}|^#[^\n]*|{LINK}|\b(?P<error>LOOM\d{{4}})\b", re.MULTILINE | re.DOTALL)
ERROR_CODES = set(re.findall(r"^## (LOOM\d{4})$", ERRORS.read_text(encoding="utf-8"), re.MULTILINE))


def place_in_site(source):
    """Returns the path that a file or a folder of the repository has among the input of DocFX."""
    name = Path(*(part.lstrip(".") for part in source.relative_to(REPOSITORY).parts))
    if source.is_dir():
        return OUTPUT / name / "index.md"
    if source.name == "README.md":
        return OUTPUT / name.with_name("index.md")
    if source.suffix in IMAGES or source.suffix == ".md":
        return OUTPUT / name
    return OUTPUT / f"{name}.md"


def target_of(page, path):
    folder = page if page.is_dir() else page.parent
    target = (folder / path).resolve()
    if not target.exists():
        sys.exit(f"error: {page.relative_to(REPOSITORY)} links to {path}, which does not exist")
    return target / "README.md" if (target / "README.md").exists() else target


def link_from(page, target):
    return os.path.relpath(place_in_site(target), place_in_site(page).parent)


def markdown_of(source):
    """Returns a page as it is, a folder as a list of links, and any other file as one block of code."""
    title = source.relative_to(REPOSITORY)
    if source.is_dir():
        names = sorted(child.name for child in source.iterdir() if child.name not in ("bin", "obj"))
        return f"# {title}\n\n" + "".join(f"- [{name}]({name})\n" for name in names)
    text = source.read_text(encoding="utf-8")
    if source.suffix == ".md":
        return text
    return f"# {title}\n\n``````{LANGUAGES.get(source.suffix, 'text')}\n{text}``````\n"


def rewrite_links(page, text, targets):
    """Points each link at its place in the site, and links each error code. Adds the targets to a list."""

    def rewrite(part):
        if part["error"] in ERROR_CODES:
            return f"[{part['error']}]({link_from(page, ERRORS)}#{part['error'].lower()})"
        if not part["path"] or ":" in part["path"]:
            return part[0]
        target = target_of(page, part["path"])
        targets.append(target)
        return f"[{part['text']}]({link_from(page, target)}{part['anchor'] or ''})"

    return PARTS.sub(rewrite, text)


def copy_page(source):
    """Writes one file into the input of DocFX, and returns the files that it links to."""
    place = place_in_site(source)
    place.parent.mkdir(parents=True, exist_ok=True)
    if source.suffix in IMAGES:
        shutil.copy(source, place)
        return []

    targets = []
    text = markdown_of(source)
    is_page = source.suffix == ".md"
    if is_page or source.is_dir():
        text = rewrite_links(source, text, targets)
    if not is_page or source.relative_to(REPOSITORY).as_posix().startswith(NOT_SEARCHED):
        text = "---\n_noindex: true\n---\n" + text
    place.write_text(text, encoding="utf-8")
    return targets


def write_side_menu(folder):
    """Each heading of the folder's index page becomes a group, and each list item that starts with a link an entry."""
    index = folder / "README.md"
    menu = [{"name": "Overview", "href": "index.md"}]
    for line in index.read_text(encoding="utf-8").splitlines():
        if line.startswith("## "):
            menu.append({"name": line[3:]})
        elif (item := re.match(rf"- {LINK}", line)) and target_of(index, item["path"]).parent == folder:
            menu.append({"name": item["text"].replace("`", ""), "href": item["path"]})

    # A heading whose pages all belong to other sections has nothing below it.
    has_entry = ["href" in one or "href" in following for one, following in zip(menu, menu[1:] + [{}])]
    write_menu(place_in_site(index).parent, [one for one, keep in zip(menu, has_entry) if keep])


def write_menu(folder, entries):
    # JSON is valid YAML, and needs no package.
    (folder / "toc.yml").write_text(json.dumps(entries, indent=1), encoding="utf-8")


def main():
    copied = set()
    waiting = [REPOSITORY / "README.md"]
    while waiting:
        source = waiting.pop()
        if source not in copied:
            copied.add(source)
            waiting += copy_page(source)

    for folder in SECTIONS.values():
        write_side_menu(REPOSITORY / folder)
    top = [{"name": name, "href": f"{folder}/", "homepage": f"{folder}/index.md"} for name, folder in SECTIONS.items()]
    write_menu(OUTPUT, top + [{"name": "API", "href": "api/", "homepage": "api/Loom.yml"}])
    shutil.copy(REPOSITORY / "packaging/nuget/icon.png", OUTPUT)


main()
