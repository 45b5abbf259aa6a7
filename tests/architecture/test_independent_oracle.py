"""The oracle of the worlds cannot share a mistake with the code that it judges."""

import ast
import sys
from pathlib import Path

import pytest

WORLDS = Path(__file__).resolve().parents[1] / "worlds"


def imports(path: Path) -> set[str]:
    """The modules that a file imports."""
    nodes = list(ast.walk(ast.parse(path.read_text(encoding="utf-8"))))
    names = {alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names}
    return names | {node.module or "" for node in nodes if isinstance(node, ast.ImportFrom)}


def test_the_oracle_imports_nothing_of_fivenines() -> None:
    """Directly or through another module, it uses only the standard library."""
    waiting, seen = {"tests.worlds.rules.oracle", "tests.worlds.traffic.oracle"}, set()
    while waiting:
        seen.add(name := waiting.pop())
        if name.startswith("tests.worlds."):
            waiting |= imports(WORLDS / f"{name.removeprefix('tests.worlds.').replace('.', '/')}.py") - seen
    outside = {name.split(".")[0] for name in seen if not name.startswith("tests.worlds.")}
    assert outside <= sys.stdlib_module_names


@pytest.mark.slow
def test_one_module_of_the_worlds_touches_the_alarm_engine() -> None:
    """The worlds then run on any engine that keeps that module's few entry points."""
    touching = [
        path.name for path in WORLDS.rglob("*.py") if any(name.split(".")[0] == "cfa" for name in imports(path))
    ]
    assert touching == ["engine.py"]
