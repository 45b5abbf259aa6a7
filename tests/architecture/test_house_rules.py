"""Architecture rules, checked against the source: imports, purity, sizes, names and docs."""

import ast
import json
import re
from functools import cache
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise
from pathlib import Path

import pytest
import typer.main

from fivenines.cli import app
from fivenines.config import Config, json_schema, load

ROOT = Path(__file__).resolve().parents[2]
PACKAGES = ("canary", "cfa", "cluster", "collector", "dashboards", "fivenines", "fivenines_core")
MAY_IMPORT = {
    "canary": {"fivenines_core"},
    "cfa": {"fivenines_core"},
    "cluster": set[str](),
    "collector": {"fivenines_core"},
    "dashboards": {"fivenines_core"},
    "fivenines": set(PACKAGES),
    "fivenines_core": set[str](),
}
MARK_MODULES = ("fivenines_core.model.settings", "fivenines_core.model.input_kinds")
IO_MODULES = {
    "aiohttp", "asyncio", "httptools", "http.client", "http.server", "logging", "multiprocessing", "os", "random", "secrets", "selectors", "shutil",
    "signal", "socket", "sqlite3", "ssl", "subprocess", "sys", "tempfile", "threading", "urllib.request", "uvloop",
}  # fmt: skip
CLOCKS = {"time", "monotonic", "perf_counter", "time_ns", "monotonic_ns", "now", "utcnow", "today"}
BANNED_NAMES = {"utils", "util", "common", "helpers", "helper", "base", "manager", "misc"}

FILES = sorted(path for package in PACKAGES for path in (ROOT / package).rglob("*.py"))


def module_name(path: Path) -> str:
    """The dotted name of a source file."""
    parts = path.relative_to(ROOT).with_suffix("").parts
    return ".".join(parts[:-1] if parts[-1] == "__init__" else parts)


@cache
def imported(tree: ast.AST) -> set[str]:
    """Dotted names of everything that a module imports, wherever it does so."""
    names = set[str]()
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            names |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom) and node.module:
            names |= {node.module} | {f"{node.module}.{alias.name}" for alias in node.names}
    return names


@cache
def trees() -> dict[Path, ast.Module]:
    """Return every source file, parsed. This is lazy, so that collecting tests does not pay for it."""
    return {path: ast.parse(path.read_text(encoding="utf-8")) for path in FILES}


@cache
def kinds() -> dict[str, str]:
    """Return ``pure``, ``shell`` or ``wiring`` for each module, as its docstring declares.

    Only a package's one way to its DynamoDB code is ``wiring``, because that leads to modules of both other kinds.
    """
    found = {
        module_name(path): re.search(r"\((pure|shell|wiring)\b", (ast.get_docstring(tree) or "").split("\n\n")[0])
        for path, tree in trees().items()
    }
    return {module: word.group(1) for module, word in found.items() if word}


def kind(module: str) -> str | None:
    """Return ``pure`` or ``shell``, or None if the module declares neither."""
    return kinds().get(module)


@pytest.mark.slow
def test_packages_import_only_the_packages_that_they_may() -> None:
    wrong = []
    for path, tree in trees().items():
        package = module_name(path).split(".")[0]
        for name in imported(tree):
            other = name.split(".")[0]
            if path.parent.name == "config" and name.startswith(MARK_MODULES):
                continue  # the store's settings are part of the same file, and say what they are in the same way
            if other == "tests" or (other in PACKAGES and other not in {package, *MAY_IMPORT[package]}):
                wrong.append(f"{path.relative_to(ROOT)} imports {name}")
    assert wrong == []


@pytest.mark.slow
def test_every_module_says_whether_it_is_pure_or_a_shell() -> None:
    """Each module's first paragraph says (pure) or (shell); packages and configuration are exempt."""
    silent = [
        str(path.relative_to(ROOT))
        for path in FILES
        if path.name not in {"__init__.py", "__main__.py"}
        and path.parent.name != "config"
        and kind(module_name(path)) is None
    ]
    assert silent == []


@pytest.mark.slow
def test_only_the_ways_to_dynamodb_code_call_themselves_wiring() -> None:
    assert {module.rpartition(".")[2] for module, word in kinds().items() if word == "wiring"} == {"dynamodb_wiring"}


@pytest.mark.slow
def test_pure_modules_do_no_io_and_read_no_clock() -> None:
    """A pure module imports nothing that does I/O, logs, draws random numbers or reads the time."""
    wrong = []
    for path, tree in trees().items():
        if kind(module_name(path)) != "pure":
            continue
        wrong += [
            f"{path.relative_to(ROOT)} imports {name}"
            for name in imported(tree)
            if IO_MODULES & {name, name.split(".")[0]}
        ]
        for node in ast.walk(tree):
            if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr in CLOCKS:
                owner = node.func.value
                if isinstance(owner, ast.Name) and owner.id in {"time", "datetime", "date"}:
                    wrong.append(f"{path.relative_to(ROOT)}:{node.lineno} asks the clock")
    assert wrong == []


@pytest.mark.slow
def test_pure_modules_never_import_shells() -> None:
    """A pure module imports no module that calls itself a shell."""
    wrong = [
        f"{path.relative_to(ROOT)} imports {name}"
        for path, tree in trees().items()
        if kind(module_name(path)) == "pure"
        for name in imported(tree)
        if kind(name) == "shell"
    ]
    assert wrong == []


@cache
def folder_imports() -> dict[tuple[str, str], list[str]]:
    """By importing and imported folder, where they are two of the same package: each import with its file."""
    folders = {module_name(path): str(path.parent.relative_to(ROOT)) for path in FILES}
    found: dict[tuple[str, str], list[str]] = {}
    for path, tree in trees().items():
        here, names = folders[module_name(path)], imported(tree) & folders.keys()
        for name in sorted(names - {name.rpartition(".")[0] for name in names}):  # `from a.b import c` is about a.b.c
            there = folders[name]
            if there != here and there.split("/")[0] == here.split("/")[0]:
                found.setdefault((here, there), []).append(f"{path.relative_to(ROOT)} imports {name}")
    return found


@pytest.mark.slow
def test_a_folder_never_imports_its_parent() -> None:
    """The files directly in a folder start programs, so its subfolders must not need them."""
    wrong = [
        line for (here, there), lines in folder_imports().items() if here.startswith(f"{there}/") for line in lines
    ]
    assert wrong == []


@pytest.mark.slow
def test_two_folders_never_import_each_other() -> None:
    """Longer cycles are forbidden too, so the folders of a package can be sorted by dependency."""
    below: dict[str, set[str]] = {}
    for here, there in folder_imports():
        below.setdefault(here, set()).add(there)
    circle: list[str] = []
    try:
        TopologicalSorter(below).prepare()
    except CycleError as error:
        circle = error.args[1]
    wrong = [line for there, here in pairwise(circle) for line in folder_imports()[here, there]]
    assert wrong == []


@pytest.mark.slow
def test_two_folders_never_import_each_other_through_their_subfolders() -> None:
    """Each import counts for the two folders at which its paths diverge.

    The parts of ``migrations`` count by themselves: its steps lie above the code whose data they rewrite, and its
    readers below the code that calls them.
    """
    siblings: dict[tuple[str, str], list[str]] = {}
    for (here, there), lines in folder_imports().items():
        paths = tuple(each.replace("migrations/", "migrations.").split("/") for each in (here, there))
        depth = next((n for n, (a, b) in enumerate(zip(*paths, strict=False), 1) if a != b), None)
        if depth:
            siblings.setdefault(tuple("/".join(path[:depth]) for path in paths), []).extend(lines)
    assert {pair: lines for pair, lines in siblings.items() if pair[::-1] in siblings} == {}


@pytest.mark.slow
def test_modules_never_import_each_other() -> None:
    """No import cycle exists, not even for type checking only."""
    modules = {module_name(path): imported(tree) for path, tree in trees().items()}
    packages = {module_name(path) for path in FILES if path.name == "__init__.py"}
    graph = {module: (names & modules.keys()) - packages for module, names in modules.items()}
    TopologicalSorter(graph).prepare()


def test_no_module_has_a_vague_name_such_as_utils() -> None:
    assert [str(p.relative_to(ROOT)) for p in FILES if p.stem in BANNED_NAMES] == []


def commands(group: object, prefix: str) -> dict[str, str]:
    """Every command's full name and help text."""
    found: dict[str, str] = {}
    for name, command in getattr(group, "commands").items():  # noqa: B009
        full = f"{prefix} {name}"
        if hasattr(command, "commands"):
            found |= commands(command, full)
        else:
            found[full] = command.help or ""
    return found


COMMANDS = commands(typer.main.get_command(app), "fivenines")


@pytest.mark.parametrize("name", sorted(COMMANDS))
def test_every_command_has_help_with_an_example_and_a_line_in_the_docs(name: str) -> None:
    """Each command explains itself with an example, and docs/reference/commands.md has a line for it."""
    assert "Example:" in COMMANDS[name]
    assert f"`{name}" in (ROOT / "docs" / "reference" / "commands.md").read_text(encoding="utf-8")


def test_the_commands_that_people_script_all_exist() -> None:
    wanted = {
        "up", "status", "endpoints", "config check", "config schema", "cluster run", "canary run", "collector run", "cfa run", "fault list",
        "fault add", "fault clear", "drill list", "drill run", "incidents", "silence add", "silence list", "silence expire", "backtest",
        "report", "dashboards build", "dashboards check", "dashboards push",
    }  # fmt: skip
    assert {f"fivenines {name}" for name in wanted} <= set(COMMANDS)


@pytest.mark.slow
def test_the_checked_in_schema_is_the_models_schema() -> None:
    """docs/fivenines.schema.json is what `fivenines config schema` prints."""
    stored = json.loads((ROOT / "docs" / "fivenines.schema.json").read_text(encoding="utf-8"))
    assert stored == json.loads(json.dumps(json_schema(), default=str))


def test_the_annotated_configuration_holds_exactly_the_defaults() -> None:
    """fivenines.yaml can be used as it is, and shows what happens without it."""
    assert load(ROOT / "fivenines.yaml") == Config()


def test_lock_files_name_no_download_address() -> None:
    """Requirements are pinned with hashes and without any registry's address."""
    for path in (ROOT / "requirements").glob("*.txt"):
        text = path.read_text(encoding="utf-8")
        assert "--hash=sha256:" in text
        assert "://" not in text
        assert "--index-url" not in text


def test_the_readme_is_short_enough_to_be_read() -> None:
    """README.md has at most 150 lines."""
    assert len((ROOT / "README.md").read_text(encoding="utf-8").splitlines()) <= 150
