"""A program that follows the last release's manual keeps working. `interface.yaml` has what that manual shows.

Additions are fine. `test_groups.py` checks the sections that need running components.
"""

import inspect
import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import yaml

from fivenines.config import ConfigError
from tests.promises import interface
from tests.promises.interface import missing
from tests.promises.support import TIMEOUT_SECONDS

RECORD = interface.read_record()


@pytest.mark.slow
def test_no_command_option_or_argument_is_missing() -> None:
    assert missing(RECORD["commands"], interface.commands()) == {}


@pytest.mark.slow
def test_no_command_requires_more_than_it_did() -> None:
    counts = interface.required_counts()
    assert [name for name in RECORD["commands"] if counts[name] > RECORD["required"].get(name, 0)] == []


@pytest.mark.slow
def test_no_setting_or_choice_is_missing_and_no_default_has_changed() -> None:
    assert missing(RECORD["settings"], interface.settings()) == {}


@pytest.mark.slow
def test_every_example_of_the_configuration_still_loads(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    rejected = []
    for example in RECORD["examples"]:
        try:
            interface.load_example(example, tmp_path)
        except ConfigError as error:
            rejected.append(f"{example}: {error}")
    assert rejected == []


def test_no_drill_and_no_key_of_a_drill_is_missing() -> None:
    assert missing(RECORD["drills"], interface.drills()) == {}


def test_no_route_parameter_or_field_of_the_alarm_engine_is_missing() -> None:
    assert missing(RECORD["engine"], interface.engine_api()) == {}


@pytest.mark.slow
def test_the_source_still_has_the_other_names() -> None:
    assert missing(RECORD["names"], dict.fromkeys(RECORD["names"], interface.names_in_source())) == {}


@pytest.mark.slow
def test_the_python_names_can_be_used_as_the_manual_showed() -> None:
    def accepts(function: Callable[..., Any], *arguments: Any, **keywords: Any) -> None:
        inspect.signature(function).bind(*arguments, **keywords)

    exec(RECORD["python"], {"array": np.array, "accepts": accepts})


@pytest.mark.slow
def test_installed_probes_are_found_by_their_entry_point(tmp_path: Path) -> None:
    """`python -m fivenines config check` finds the probes of an installed package in the entry point group `fivenines.probes`."""
    package = tmp_path / "shop-1.dist-info"
    package.mkdir()
    (package / "METADATA").write_text("Metadata-Version: 2.1\nName: shop\nVersion: 1\n", encoding="utf-8")
    (package / "entry_points.txt").write_text("[fivenines.probes]\nqueue_depth = shop:depth\n", encoding="utf-8")
    config = {"canary": {"checks": [{"kind": "python", "name": "queue", "probe": "another"}], "spool": {"dir": None}}}
    (tmp_path / "fivenines.yaml").write_text(yaml.safe_dump(config), encoding="utf-8")
    program = [sys.executable, "-m", "fivenines", "config", "check", "--config", "fivenines.yaml"]
    result = subprocess.run(
        program,
        check=False,
        cwd=tmp_path,
        env=os.environ | {"PYTHONPATH": str(tmp_path)},
        capture_output=True,
        text=True,
        timeout=TIMEOUT_SECONDS,
    )
    assert result.returncode != 0
    assert "queue_depth" in result.stderr
