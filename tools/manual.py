"""Prepare docs/ for Zensical, which builds the site: a copy of the pages, and a configuration (shell).

Usage: manual.py FOLDER. The pages are written to be read in the repository, so some links lead out of docs/.
"""

import json
import re
import shutil
import sys
from functools import partial
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
DOCS = ROOT / "docs"
DECISIONS = DOCS / "internals" / "decisions"
CODE_OR_LINK = re.compile(r"(?P<ticks>`+).*?(?P=ticks)|\[(?P<text>[^]]*)\]\((?P<path>[^):#\s]+)(#[^)]*)?\)", re.DOTALL)
STYLE = Path(__file__).with_name("manual.css")
SETTINGS = {
    "site_name": "fivenines",
    "extra_css": [STYLE.name],
    "theme": {"font": False, "features": ["content.code.copy", "navigation.sections", "navigation.tabs"]},
    "markdown_extensions": [
        "pymdownx.superfences",
        {"toc": {"permalink": True, "slugify": {"kwds": {"case": "lower"}}}},  # the same anchors as on GitHub
    ],
}


def is_on_site(path: Path) -> bool:
    """Return whether a file belongs to the site. Decisions do not, so that a search finds no rejected idea."""
    return path.is_relative_to(DOCS) and not path.is_relative_to(DECISIONS)


def relink(page: Path, copy: Path, link: re.Match[str]) -> str:
    """Return a link for the site. A file outside it is copied in as text, and a folder is only named."""
    if link["ticks"]:  # only GitHub needs a bar escaped in a table's code
        return link[0].replace(r"\|", "|") if link["ticks"] == "`" else link[0]
    target = (page.parent / link["path"]).resolve()
    if not target.exists():
        sys.exit(f"{page.relative_to(ROOT)}: {link['path']} does not exist; correct the link")
    if target.is_dir():
        return link["text"]
    if is_on_site(target):
        return link[0]
    name = "-".join(target.relative_to(ROOT).parts).lstrip(".") + ".txt"
    copy.with_name(name).write_text(target.read_text("utf-8"), "utf-8-sig")  # web servers name no encoding
    return f"[{link['text']}]({name})"


def menu(index: str, mark: str = "##") -> list[Any]:
    """Return the pages that the index lists, under its headings."""
    listed, *sections = index.split(f"\n{mark} ")
    links = re.findall(r"\]\((\w[\w/-]*\.md)\)", listed)
    pages = [link for link in links if is_on_site(DOCS / link)]
    return pages + [{section.splitlines()[0]: menu(section, mark + "#")} for section in sections]


def main(folder: Path) -> None:
    """Write the pages and the configuration into a new folder."""
    shutil.copytree(DOCS, folder / "docs", ignore=shutil.ignore_patterns(DECISIONS.name))
    shutil.copy(STYLE, folder / "docs")
    for page in filter(is_on_site, DOCS.rglob("*.md")):
        copy = folder / page.relative_to(ROOT)
        copy.write_text(CODE_OR_LINK.sub(partial(relink, page, copy), page.read_text("utf-8")), "utf-8")
    index = (DOCS / "README.md").read_text("utf-8")
    navigation = [{"Contents": "README.md"}, *menu(index[index.index("\n## ") :])]
    (folder / "mkdocs.yml").write_text(json.dumps(SETTINGS | {"nav": navigation}), "utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
