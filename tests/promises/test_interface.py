"""Every recorded release's commands, settings, routes, metrics, drills and Python interface still work.

`RELEASE.json` lists them; `fixtures/record.py` writes it for a new release. Additions are fine. To remove something, delete
it from the records in the same commit and say so in CHANGELOG.md.
"""

import asyncio
import inspect
import os
import re
import subprocess
import sys
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import yaml

from fivenines.config import ConfigError, load
from fivenines.practice.drills.scenario import ScenarioError, parse
from tests.promises import interface
from tests.promises.observation import Observations, observe_store
from tests.promises.store_stack import SERVERS, store_stack
from tests.promises.support import RECORDS, TIMEOUT_SECONDS, releases_with

each_release = pytest.mark.parametrize("release", RECORDS)


@pytest.fixture
def settings_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Change to a folder with the files that recorded settings refer to."""
    monkeypatch.chdir(tmp_path)
    Path("objectives.yaml").write_text(interface.OPENSLO, encoding="utf-8")


@pytest.fixture(scope="module")
def store_observations(tmp_path_factory: pytest.TempPathFactory) -> Observations:
    """Run all servers once, until they have shown everything in the records."""
    records = RECORDS.values()
    observations = Observations(records)
    routes = {server: [route for record in records for route in record["routes"].get(server, ())] for server in SERVERS}

    async def observe() -> None:
        async with store_stack(tmp_path_factory.mktemp("store")) as stack:
            await observe_store(stack, observations, routes)

    asyncio.run(observe())
    return observations


def load_configuration(text: str) -> Any:
    """Load a configuration from a file with this text."""
    Path("fivenines.yaml").write_text(text, encoding="utf-8")
    return load(Path("fivenines.yaml"))


def with_valid_dns_answers(line: str) -> str:
    """Give a real record to the two recorded DNS samples that could never match, which is refused."""
    answers = "expect_answers: [192.0.2.1]"
    line = line.replace("expect_answers: [text]", answers)
    return line.replace(", only: true", f", only: true, {answers}") if "dns" in line else line


@cache
def help_text(program: str) -> str:
    """Return the output of `python -m PROGRAM --help`."""
    return subprocess.check_output([sys.executable, "-m", program, "--help"], text=True, timeout=TIMEOUT_SECONDS)


@each_release
def test_no_command_option_or_argument_is_missing(release: str) -> None:
    accepted, _ = interface.command_line()
    assert set(RECORDS[release]["command line"]) - accepted == set()


@each_release
def test_no_command_has_a_new_required_option(release: str) -> None:
    """No recorded command has gained a required option or argument."""
    recorded = set(RECORDS[release]["command line"])
    _, required = interface.command_line()
    required = {entry for entry in required if re.split(r" (?=-|ARGUMENT)", entry)[0] in recorded}
    was_required = RECORDS[release]["required on the command line"]
    # What had to be given once may now also be repeated.
    assert required - {*was_required, *(f"{entry} …" for entry in was_required)} == set()


@pytest.mark.slow
@pytest.mark.usefixtures("settings_folder")
@each_release
def test_every_recorded_setting_is_still_accepted(release: str) -> None:
    """Every key and enumerated value is still accepted, even if the setting has a new name."""
    rejected = []
    for line in RECORDS[release]["settings"]:
        try:
            load_configuration(with_valid_dns_answers(line))
        except ConfigError as error:
            rejected.append(f"{line}: {error}")
    assert rejected == []


@pytest.mark.slow
@pytest.mark.usefixtures("settings_folder")
@pytest.mark.parametrize("release", releases_with("defaults"))
def test_no_default_has_changed(release: str) -> None:
    """Stating a key's recorded default gives the same configuration as leaving the key out."""
    settings = cache(lambda text: load_configuration(text).model_dump())
    defaults = RECORDS[release]["defaults"]
    assert [explicit for explicit, implicit in defaults.items() if settings(explicit) != settings(implicit)] == []


@each_release
def test_no_fault_and_no_drill_is_missing(release: str) -> None:
    assert set(RECORDS[release]["faults"]) - interface.faults() == set()
    assert set(RECORDS[release]["drills"]) - interface.drills() == set()


@each_release
def test_every_recorded_drill_file_is_still_accepted(release: str) -> None:
    rejected = []
    for line in RECORDS[release]["drill files"]:
        try:
            parse(line, "mine.yaml")
        except ScenarioError as error:
            rejected.append(f"{line}: {error}")
    assert rejected == []


@each_release
def test_the_documented_python_interface_still_works(release: str) -> None:
    """The documented names can be imported and called as the documentation shows."""
    names: dict[str, Any] = {"array": np.array, "signature": inspect.signature}
    for line in RECORDS[release]["python"]:
        exec(line, names)


@pytest.mark.slow
@each_release
def test_no_documented_program_is_missing(release: str) -> None:
    """Each documented `python -m` program starts and has the same options."""
    programs = RECORDS[release]["python -m"].items()
    assert [
        f"{program} {word}" for program, words in programs for word in words if word not in help_text(program)
    ] == []


@pytest.mark.slow
@pytest.mark.parametrize("release", releases_with("prometheus rules"))
def test_no_prometheus_rule_label_or_annotation_is_missing(release: str, tmp_path: Path) -> None:
    assert set(RECORDS[release]["prometheus rules"]) - interface.prometheus_rules(tmp_path) == set()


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


@pytest.mark.slow
@each_release
def test_no_route_and_no_metric_is_missing(release: str, store_observations: Observations) -> None:
    assert store_observations.missing(RECORDS[release], "routes") == {}
    assert store_observations.missing(RECORDS[release], "metrics") == {}


@pytest.mark.slow
@pytest.mark.parametrize("release", releases_with("metric labels"))
def test_no_metric_label_is_missing(release: str, store_observations: Observations) -> None:
    assert store_observations.missing(RECORDS[release], "metric labels") == {}


@pytest.mark.slow
@pytest.mark.parametrize("release", releases_with("response fields"))
def test_no_response_field_is_missing(release: str, store_observations: Observations) -> None:
    assert store_observations.missing(RECORDS[release], "response fields") == {}
