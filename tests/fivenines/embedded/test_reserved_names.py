"""A module that one of fivenines' packages hides from a Python check gets a warning."""

import tomllib
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.config import parse
from fivenines.embedded.reserved_names import RESERVED_NAMES, hidden_modules

ROOT = Path(__file__).parents[3]


def warnings_about(probe: str) -> list[str]:
    return list(hidden_modules(parse(f"services: {{shop: {{python: '{probe}'}}}}", "my.yaml").canary.checks))


def test_every_package_of_the_wheel_is_reserved() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())
    assert list(RESERVED_NAMES) == project["tool"]["hatch"]["build"]["targets"]["wheel"]["packages"]


@pytest.mark.slow
@pytest.mark.parametrize("command", ["test", "config check"])
@pytest.mark.parametrize("statement", ["import cluster", "from cluster import NODES"])
def test_the_warning_comes_even_if_the_import_fails(
    command: str, statement: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("cluster.py").write_text("NODES = 3")
    Path("checks.py").write_text(f"{statement}\nasync def depth(context): pass")
    Path("fivenines.yaml").write_text("services: {shop: {python: 'checks.py:depth'}}")
    output = CliRunner().invoke(app, command).output
    assert output.count("cluster.py: a Python check that imports cluster gets fivenines' package") == 1


def test_a_package_is_hidden_but_neither_a_folder_of_data_nor_the_checks_own_file(tmp_path: Path) -> None:
    for name in ("collector/__init__.py", "dashboards/shop.json", "canary.py"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).touch()
    (warning,) = warnings_about(f"{tmp_path}/canary.py:depth")
    assert "imports collector" in warning


def test_a_check_in_a_checkout_or_on_another_machine_gets_no_warning() -> None:
    for probe in (f"{ROOT}/checks.py:depth", "entry-point", "~nobody-here/checks.py:depth"):
        assert warnings_about(probe) == []
