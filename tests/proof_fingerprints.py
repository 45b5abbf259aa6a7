"""A fingerprint for each part of `make prove`: a hash of all that can change the part's result.

Every file that git does not ignore counts for every part, with two exceptions:

* A Python file counts by its syntax tree, unless the part reads source as text.
* A page of the manual counts only if a string in the part's proofs or their helpers names it.

In doubt a file counts, because a wrong "passed before" is much worse than a needless repeat.
"""

import hashlib
import subprocess
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path

from tests.proof_parts import find_proof_files, names_part
from tests.proof_syntax import Summary, summarize_files

HELPER_FOLDERS = ("tests", "benchmarks", "tools")
"""The product is no helper. Its messages name pages, but it is installed without the manual and cannot read it."""

PAGES_READ_BY_PROGRAMS = {"installations": [Path("README.md")]}
"""No string in a proof names these. The builds of the wheel and the images take the README as their description."""


def take_fingerprints(parts: list[str]) -> dict[str, str]:
    """Return each part's fingerprint of the working tree, committed or not."""
    contents = read_working_tree()
    summaries = summarize_files({path: content for path, content in contents.items() if path.suffix == ".py"})
    text_hashes = {path: hashlib.sha256(content).hexdigest() for path, content in contents.items()}
    syntax_hashes = {path: summary.syntax_hash for path, summary in summaries.items()}
    pages = {path for path in contents if is_page(path)}
    test_code = {path.as_posix(): summary for path, summary in summaries.items() if path.parts[0] in HELPER_FOLDERS}
    proof_files = find_proof_files()

    fingerprints = {}
    for part in parts:
        proofs = [path.as_posix() for path in proof_files if names_part(path, part)]
        modules = [test_code[file] for file in add_helpers(proofs, test_code)]
        read_pages = find_named_pages(pages, modules).union(PAGES_READ_BY_PROGRAMS.get(part, []))
        unread_pages = pages - read_pages
        # A planted fault replaces text that must occur exactly once, so a comment or a line break can spoil it.
        reads_source = any(module.reads_source for module in modules)
        hashes = text_hashes if reads_source else text_hashes | syntax_hashes
        listing = [(str(path), digest) for path, digest in hashes.items() if path not in unread_pages]
        fingerprints[part] = hashlib.sha256(repr(listing).encode()).hexdigest()[:12]
    return fingerprints


def read_working_tree() -> dict[Path, bytes]:
    """Return the files that git does not ignore, sorted by name."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    names = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.split("\0")
    return {path: path.read_bytes() for path in map(Path, sorted(names)) if path.is_file()}


def is_page(path: Path) -> bool:
    """Return whether a file is documentation. Other Markdown in a subfolder may be a template or a test's input."""
    if path.parts[0] in ("docs", "release-notes") or path.name == "README.md":
        return True
    return path.suffix == ".md" and path.parent == Path()


def add_helpers(proofs: list[str], test_code: dict[str, Summary]) -> set[str]:
    """Return the files of the proofs, and all test code that they use, directly or not."""
    found = set[str]()
    waiting = list(proofs)
    while waiting:
        file = waiting.pop()
        if file in test_code and file not in found:
            found.add(file)
            waiting.extend(list_possible_helpers(file, test_code))
    return found


def list_possible_helpers(file: str, test_code: dict[str, Summary]) -> Iterator[str]:
    """Yield the files that one file may import, start as a process or take fixtures from. Most do not exist."""
    for folder in Path(file).parents:
        yield f"{folder}/conftest.py"
        yield f"{folder}/__init__.py"
    for name in test_code[file].names:
        if name.endswith(".py"):
            ending = f"/{Path(name).name}"
            yield from (other for other in test_code if other.endswith(ending))
        elif name.startswith(HELPER_FOLDERS):
            module = name.replace(".", "/")
            yield from (f"{module}.py", f"{module}/__init__.py", f"{module}/__main__.py")


def find_named_pages(pages: set[Path], modules: list[Summary]) -> set[Path]:
    """Return the pages that a string in one of the modules may name."""
    suffixes = tuple({page.suffix for page in pages})
    names = {name for module in modules for name in module.names if name.endswith(suffixes)}
    return {page for page in pages if any(may_name(name, str(page)) for name in names)}


def may_name(name: str, file: str) -> bool:
    """Return whether a name or a pattern fits the end of a file's path, or is that path in a copy of the checkout.

    So "ledger.md" names that page in any folder, and "*.md" names every page. So does the ".md" of f"{topic}.md".
    """
    pattern = name.rsplit("./", maxsplit=1)[-1].replace("**/", "*")
    return fnmatchcase(f"/{file}", f"*{pattern}") or name.endswith(f"/{file}")
