"""Simulations and deployments are built by the same wiring code."""

import ast
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
BUILT_BY = {
    "Engine": "cfa.process.build",
    "Mitigator": "cfa.process.build",
    "Outbox": "cfa.process.build",
    "Hub": "cluster.process.build",
    "Ledger": "collector.process.build",
    "Scraper": "collector.process._build_scraping",
    "StorageNode": "cluster.process.build",
}
"""Classes that the simulation gets from the named function, and never makes by itself."""


@pytest.mark.slow
@pytest.mark.parametrize("name", BUILT_BY)
def test_the_simulation_wires_no_component_by_itself(name: str) -> None:
    """A component that it wired by hand could differ from the deployed one."""
    made = [
        f"{path.relative_to(ROOT)}:{node.lineno} makes a {name}; take it from {BUILT_BY[name]}"
        for path in sorted((ROOT / "fivenines" / "practice").glob("simulated_*/*.py"))
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8")))
        if isinstance(node, ast.Call) and name in (getattr(node.func, "id", None), getattr(node.func, "attr", None))
    ]
    assert made == []
