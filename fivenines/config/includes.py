"""Read the files that ``include`` and ``customers`` name, and merge them into one tree (shell).

Mappings are merged key by key and lists are joined. No file overrides another: a service, a status page, a contract, a
customer or a value that two files define is an error. Top-level keys that begin with ``x-`` only hold anchors, and are
dropped.
"""

import glob
import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path

from fivenines.config.customer_file import read_customer_file
from fivenines_core.io.encodings import FileError
from fivenines_core.io.schema_shape import SchemaShape
from fivenines_core.io.text_file import read_text_file
from fivenines_core.io.variables import fill_variables
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.io.yaml_tree import parse_document
from fivenines_core.io.yaml_values import expand_home

EXTENSION_PREFIX = "x-"
_DEFINED_ONCE: dict[KeyPath, str] = {
    ("services",): "service",
    ("status_pages",): "status page",
    ("slas",): "SLA",
    ("customers",): "customer",
}
"""The sections whose entries are never merged. Two pages that were merged would show each customer the other's parts."""


class Includes:
    """Reads one configuration. ``files`` lists the included files in the order in which they were read.

    ``patterns`` has a pair for each entry with wildcards: the folder to which it is relative, and the entry.
    """

    def __init__(self, environ: Mapping[str, str]) -> None:
        self.files: list[Path] = []
        self.patterns: list[tuple[Path, str]] = []
        self.warnings: list[str] = []
        self._environ = environ
        self._seen: set[Path] = set()

    def parse(self, text: str, file: Path, parents: tuple[Path, ...] = ()) -> Node:
        """Parse ``text``, the content of ``file``, with all that it includes. Raises :class:`FileError`.

        ``parents`` are the files through which ``file`` was included, the outermost first.
        """
        root = parse_document(text, str(file))
        chain = (*parents, file.resolve())
        self._seen.add(file.resolve())
        own = {key: node for key, node in root.mapping().items() if not key.startswith(EXTENSION_PREFIX)}
        patterns = own.pop("include", None)
        if (customers := root.get("customers")) and isinstance(customers.value, str):
            own["customers"] = self._read_customers(customers, file.parent)
        tree = replace(root, value=own)
        if not patterns or patterns.is_null:
            return tree
        for pattern in _entries(patterns):
            for path in self._matches(pattern, file.parent, chain):
                if path.resolve() not in self._seen:
                    self.files.append(path)
                    tree = _merge(tree, self.parse(_read(path, pattern), path, chain), ())
        return tree

    def _read_customers(self, node: Node, folder: Path) -> Node:
        path = folder / self._filled_path(node, "customers")
        if path.suffix in (".yaml", ".yml"):
            raise node.error("customers takes a CSV file", "name a YAML file under include")
        self.files.append(path)  # before it is read, so that an automatic reload notices its correction
        try:
            customers, warnings = read_customer_file(path)
        except FileError:
            raise
        except ValueError as error:
            raise node.error(f"customers: {error}", "name a CSV file, starting at the folder of this file") from error
        self.warnings += warnings
        return customers

    def _filled_path(self, node: Node, key: str) -> str:
        filled, variables = fill_variables(node, SchemaShape(), self._environ)
        if variables.unset:
            raise node.error(f"{key}: the variable {variables.unset[0].name} is not set", "set it")
        return expand_home(filled.text())

    def _matches(self, node: Node, folder: Path, chain: tuple[Path, ...]) -> Iterator[Path]:
        """Yield the files that an entry of ``include`` names. ``chain`` has the entry's file and those including it."""
        pattern = self._filled_path(node, "include")
        if not glob.has_magic(pattern):
            if (folder / pattern).resolve() in chain:
                names = " includes ".join(path.name for path in (*chain, folder / pattern))
                raise node.error(f"include: {names}, which is a cycle", "remove this entry")
            yield folder / pattern
            return
        self.patterns.append((folder, pattern))
        # The deepest folder without wildcards, such as teams for teams/*/services.yaml.
        base = next(parent for parent in Path(pattern).parents if not glob.has_magic(str(parent)))
        try:
            next((folder / base).iterdir(), None)  # glob takes a folder that it cannot list for an empty one
        except FileNotFoundError:
            self.warnings.append(node.message(("include",), f"there is no folder {folder / base}"))
        except OSError as error:
            raise node.error(f"include: {folder / base} cannot be read", str(error.strerror)) from error
        names_found = glob.glob(pattern, root_dir=folder, recursive=True)  # noqa: PTH207 -- Path.glob matches hidden files
        # An empty folder is fine. But if it has a YAML file, the pattern is probably wrong, such as *.yaml for a.yml.
        if not names_found and (other := min(glob.glob("*.y*ml", root_dir=folder / base), default=None)):  # noqa: PTH207
            self.warnings.append(node.message(("include",), f"{pattern} matches no file, not even {base / other}"))
        yield from (folder / name for name in sorted(names_found) if not (folder / name).is_dir())


def _entries(include: Node) -> Iterator[Node]:
    """Yield each path. A path may have commas and blanks, so a text is split only after the ending of a YAML file."""
    for entry in include.as_list():
        if not isinstance(entry.value, str):
            raise entry.error("include takes paths without keys", "write include: [first.yaml, second.yaml]")
        # "a.yaml, my teams.yaml" has two paths. So has an unquoted value on two lines, which YAML joins with a blank;
        # ``unfolded`` is such a value with its line breaks.
        lines = re.sub(r"(\.ya?ml)[,;\s]+", r"\1\n", entry.unfolded or entry.value)
        yield from (replace(entry, value=line) for line in lines.rstrip("\n").split("\n"))


def _read(path: Path, pattern: Node) -> str:
    if path.is_dir():
        raise pattern.error(f"include: {path} is a folder", f"write {pattern.text().rstrip('/')}/*.yaml")
    try:
        return read_text_file(path)
    except FileError:
        raise
    except ValueError as error:
        raise pattern.error(f"include: {error}", "a path starts at the folder of this file") from error


def _merge(first: Node, second: Node, path: KeyPath) -> Node:
    """Merge two mappings that stand at ``path`` in their files."""
    is_top_level = not path
    is_team = path[:-1] == ("teams",)
    values, lines = dict(first.mapping()), dict(first.key_lines)
    for key, new in second.mapping().items():
        old, at = values.get(key), (*path, key)
        # ``notify`` may be a single destination without a list, so it is joined whatever its form.
        is_notify = key == "notify" and (is_top_level or is_team)
        if old is None or old.is_null:
            values[key], lines[key] = new, second.key_lines[key]
        elif new.is_null:
            continue
        elif is_notify or (path not in _DEFINED_ONCE and type(old.value) is type(new.value) is list):
            values[key] = replace(old, value=old.as_list() + new.as_list())
        elif path not in _DEFINED_ONCE and type(old.value) is type(new.value) is dict:
            values[key] = _merge(old, new, at)
        else:
            what = f"the {_DEFINED_ONCE[path]} {key}" if path in _DEFINED_ONCE else ".".join(map(str, at))
            problem = f"{what} is already defined at {old.file}:{lines[key]}; keep one of the two"
            raise FileError(new.file, second.key_lines[key], problem)
    return replace(first, value=values, key_lines=lines)
