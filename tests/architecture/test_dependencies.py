"""pyproject.toml declares every package that the source imports, so that none is there only because another needs it."""

import ast
import sys
import tomllib
from collections.abc import Iterator
from importlib.metadata import packages_distributions

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from tests.architecture.source_tree import PACKAGES, ROOT


def imported_modules(source: str) -> Iterator[str]:
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Import(names=aliases):
                yield from (alias.name for alias in aliases)
            case ast.ImportFrom(module=str(module), level=0):
                yield module
            case ast.Call(args=[ast.Constant(str(module))]) if ast.unparse(node.func).endswith("import_module"):
                yield module


def declared_modules() -> set[str]:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    lists = [project["dependencies"], *project["optional-dependencies"].values()]
    declared = {canonicalize_name(Requirement(line).name) for lines in lists for line in lines}
    providers = packages_distributions()
    return {module for module, names in providers.items() if declared.intersection(map(canonicalize_name, names))}


@pytest.mark.slow
def test_every_imported_package_is_declared() -> None:
    known = {*sys.stdlib_module_names, *PACKAGES, *declared_modules()}
    undeclared = []
    for package in PACKAGES:
        for file in (ROOT / package).rglob("*.py"):
            for module in imported_modules(file.read_text(encoding="utf-8")):
                if module.partition(".")[0] not in known:
                    undeclared.append(f"{file.relative_to(ROOT)}: {module}")
    assert undeclared == []


def test_late_and_dynamic_imports_count() -> None:
    source = "import a.b\ndef late():\n    from c import d\n    importlib.import_module('e')"
    assert set(imported_modules(source)) == {"a.b", "c", "e"}
