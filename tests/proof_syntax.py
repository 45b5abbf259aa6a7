"""What the fingerprints of `make prove` need to know about a Python file."""

import ast
import hashlib
import json
import re
import sys
from pathlib import Path
from typing import NamedTuple

CACHE = Path("build/proofs/syntax.json")
"""Parsing all files takes several seconds, and fingerprints are taken again after each part."""

CACHE_VERSION = hashlib.sha256(sys.version.encode() + Path(__file__).read_bytes()).digest()
"""Another Python, or another version of this module, may summarize the same file differently."""

WORD = re.compile(r"[\w./*?-]+")


class Summary(NamedTuple):
    """A Python file without its comments and formatting."""

    syntax_hash: str
    """Covers docstrings too: a function's may be a command's help, a class's a schema, and a module's a usage text."""

    names: list[str]
    """All that may name a module or a file: the imports, and the words with a dot in strings other than docstrings."""

    reads_source: bool
    """Whether it uses `inspect.getsource`, or one of the functions whose names begin alike."""


def summarize_files(contents: dict[Path, bytes]) -> dict[Path, Summary]:
    """Return the summary of each file. Only those that have changed since the last call are parsed."""
    try:
        cached = json.loads(CACHE.read_bytes())
    except FileNotFoundError, ValueError:  # a run may have been stopped while it wrote
        cached = {}
    summaries = {}
    entries = {}
    for path, content in contents.items():
        key = hashlib.sha256(CACHE_VERSION + bytes(path) + b"\0" + content).hexdigest()
        summaries[path] = Summary(*cached[key]) if key in cached else summarize(path, content)
        entries[key] = summaries[path]
    if entries.keys() != cached.keys():
        CACHE.parent.mkdir(parents=True, exist_ok=True)
        CACHE.write_text(json.dumps(entries))
    return summaries


def summarize(path: Path, content: bytes) -> Summary:
    """Return the summary of a file. One that is not valid Python counts by its text."""
    try:
        tree = ast.parse(content)
    except SyntaxError, ValueError:
        return Summary(hashlib.sha256(content).hexdigest(), names=[], reads_source=False)
    syntax = ast.dump(tree).encode()
    if content.startswith(b"#!"):  # this comment chooses the interpreter
        syntax += content.splitlines()[0]
    return Summary(hashlib.sha256(syntax).hexdigest(), find_names(path, tree), reads_source=b"'getsource" in syntax)


def find_names(path: Path, tree: ast.Module) -> list[str]:
    """Return what `Summary.names` describes."""
    names = set[str]()
    docstrings = set[ast.AST]()
    for node in ast.walk(tree):  # a statement comes before the string in it
        match node:
            case ast.Expr(value=ast.Constant()):
                docstrings.add(node.value)
            case ast.Constant(value=str(text)) if node not in docstrings:
                names.update(word for word in WORD.findall(text) if "." in word)
            case ast.Import():
                names.update(alias.name for alias in node.names)
            case ast.ImportFrom():
                steps = list(path.parts[: -node.level]) if node.level else []
                if node.module:
                    steps.append(node.module)
                module = ".".join(steps)
                names.add(module)
                names.update(f"{module}.{alias.name}" for alias in node.names)
    return sorted(names)
