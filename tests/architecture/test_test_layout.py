"""Tests mirror the source tree, and share code only through support modules."""

import re

import pytest

from tests.architecture.source_tree import PACKAGES, ROOT

TESTS = ROOT / "tests"
IMPORT = re.compile(r"^ *(?:from|import) ((?:tests\b|benchmarks\b|\.)[^(#\n]*(?:\([^)]*)?)", re.MULTILINE)
"""Parsing every test file would take seconds."""


def find_imports(pattern, *folders):
    """The imports from tests or benchmarks that match the pattern, each with its file."""
    return [
        (path, statement)
        for folder in folders
        for path in (ROOT / folder).rglob("*.py")
        if "node_modules" not in path.parts
        for statement in IMPORT.findall(path.read_text(encoding="utf-8"))
        if re.search(pattern, statement)
    ]


@pytest.mark.slow
def test_no_module_imports_a_test_file():
    assert not find_imports(r"\btest_", "tests", "benchmarks", "tools"), "move the shared code to a support module"


@pytest.mark.slow
def test_only_the_tests_of_benchmarks_import_benchmarks():
    importers = {path for path, _ in find_imports(r"^benchmarks", "tests") if path.parent != TESTS / "benchmarks"}
    assert not importers, "move the shared code to a support module under tests/"


def test_each_test_folder_of_a_package_exists_in_the_source():
    folders = {path.parent.relative_to(TESTS) for package in PACKAGES for path in (TESTS / package).rglob("*.py")}
    unmatched = {folder for folder in folders if not any((ROOT / folder).glob("*.py"))}
    assert not unmatched, "move these tests to the folder of the code that they test"
