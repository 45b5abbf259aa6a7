"""Whoever used commands, routes, settings, metrics, drills or Python of bb358b5 can go on: `bb358b5.json` has the list, made from that commit.

More is fine. What has to go one day is taken from the list in the same commit, and CHANGELOG.md says so.
"""

import asyncio
import inspect
import json
import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import typer.main
import yaml
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.config import ConfigError, load
from fivenines.drills.scenario import ScenarioError, parse
from tests.promises.small_stack import SmallStack, small_stack

PROMISED: dict[str, Any] = json.loads((Path(__file__).parent / "bb358b5.json").read_text(encoding="utf-8"))
OPENSLO = "{apiVersion: openslo/v1, kind: SLO, metadata: {name: all}, spec: {budgetingMethod: Occurrences, objectives: [{target: 0.999}]}}"
PATIENCE_SECONDS = 60.0


def said(*arguments: str) -> Any:
    """The JSON that a command prints."""
    done = CliRunner().invoke(app, [*arguments, "--json"])
    assert done.exit_code == 0, done.output
    return json.loads(done.stdout)


def commands(group: Any, prefix: str = "fivenines") -> Iterator[tuple[str, Any]]:
    """Every command by its full name."""
    for name, command in group.commands.items():
        if hasattr(command, "commands"):
            yield from commands(command, f"{prefix} {name}")
        else:
            yield f"{prefix} {name}", command


def words(parameter: Any, place: int) -> list[str]:
    """How a parameter is written: each of an option's names, with VALUE unless it is a switch; an argument by its place."""
    many = " …" if getattr(parameter, "multiple", False) or parameter.nargs == -1 else ""
    if parameter.param_type_name == "argument":
        return [f"ARGUMENT-{place}{many}"]
    value = "" if parameter.is_flag else " VALUE"
    return [f"{name}{value}{many}" for name in (*parameter.opts, *parameter.secondary_opts)]


def command_line() -> tuple[set[str], set[str]]:
    """All that can be written on the command line, and what must be."""
    can, must = set[str](), set[str]()
    for name, command in commands(typer.main.get_command(app)):
        can.add(name)
        arguments = [one for one in command.params if one.param_type_name == "argument"]
        for parameter in command.params:
            place = arguments.index(parameter) + 1 if parameter in arguments else 0
            can |= {f"{name} {word}" for word in words(parameter, place)}
            if parameter.required:
                must.add(f"{name} {words(parameter, place)[0]}")
    return can | {words.removesuffix(" …") for words in can}, must  # what may be repeated may be given once


def faults() -> set[str]:
    """Every kind of fault with each place and field that it takes."""
    kinds = said("fault", "list", "--kinds")
    return {f"{kind['kind']} {word}".strip() for kind in kinds for word in ("", *kind["places"], *kind["fields"])}


def test_no_command_option_or_argument_is_missing() -> None:
    """Whatever could be written on bb358b5's command line still can."""
    assert set(PROMISED["command line"]) - command_line()[0] == set()


def test_no_command_asks_for_more_than_it_did() -> None:
    """A command that was whole is not refused for want of something new."""
    known = set(PROMISED["command line"])
    asked = {word for word in command_line()[1] if re.split(r" (?=-|ARGUMENT)", word)[0] in known}
    assert asked - set(PROMISED["required on the command line"]) == set()


def test_no_setting_is_refused_that_was_accepted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Every key of a configuration file, and every word that it may have, is still taken; under whatever name it lives now."""
    monkeypatch.chdir(tmp_path)
    Path("objectives.yaml").write_text(OPENSLO, encoding="utf-8")
    refused = []
    for line in PROMISED["settings"]:
        Path("fivenines.yaml").write_text(line, encoding="utf-8")
        try:
            load(Path("fivenines.yaml"))
        except ConfigError as error:
            refused.append(f"{line}: {error}")
    assert refused == []


def test_no_fault_and_no_drill_is_missing() -> None:
    """Every kind of fault is there with its places and fields, and every scenario by its name."""
    assert set(PROMISED["faults"]) - faults() == set()
    assert set(PROMISED["drills"]) - {drill["name"] for drill in said("drill", "list")} == set()


def test_no_drill_file_is_refused_that_was_accepted() -> None:
    """Every key of a scenario of one's own is still taken."""
    refused = []
    for line in PROMISED["drill files"]:
        try:
            parse(line, "mine.yaml")
        except ScenarioError as error:
            refused.append(f"{line}: {error}")
    assert refused == []


def test_no_documented_python_is_missing() -> None:
    """What the documentation shows to programs can be imported and called as shown."""
    names: dict[str, Any] = {"array": np.array, "signature": inspect.signature}
    for line in PROMISED["python"]:
        exec(line, names)


def test_no_documented_program_is_missing() -> None:
    """`python -m …` starts what the documentation says, with the same options."""
    missing = []
    for program, options in PROMISED["python -m"].items():
        done = subprocess.run(
            [sys.executable, "-m", program, "--help"], check=False, capture_output=True, text=True, timeout=60
        )
        missing += [f"{program} {word}" for word in options if done.returncode or word not in done.stdout]
    assert missing == []


def test_installed_probes_are_found_by_their_entry_point(tmp_path: Path) -> None:
    """`python -m fivenines canary run` knows what an installed package offers in the group `fivenines.probes`."""
    package = tmp_path / "shop-1.dist-info"
    package.mkdir()
    (package / "METADATA").write_text("Metadata-Version: 2.1\nName: shop\nVersion: 1\n", encoding="utf-8")
    (package / "entry_points.txt").write_text("[fivenines.probes]\nqueue_depth = shop:depth\n", encoding="utf-8")
    config = {"canary": {"checks": [{"kind": "python", "name": "queue", "probe": "another"}], "spool": {"dir": None}}}
    (tmp_path / "fivenines.yaml").write_text(yaml.safe_dump(config), encoding="utf-8")
    program = [sys.executable, "-m", "fivenines", "canary", "run", "--zone", "az1", "--config", "fivenines.yaml"]
    done = subprocess.run(
        program,
        check=False,
        cwd=tmp_path,
        env=os.environ | {"PYTHONPATH": str(tmp_path)},
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert done.returncode != 0
    assert "queue_depth" in done.stderr


async def offers(stack: SmallStack, server: str, route: str) -> bool:
    """Whether the server knows the path, and the path the method; what it thinks of an empty request is its own affair."""
    method, path = route.split()
    status, _ = await stack.ask(server, method, path)
    return status == 200 or (status not in (0, 405) and (await stack.ask(server, "TRACE", path))[0] == 405)


async def shows(stack: SmallStack, server: str) -> set[str]:
    """The names on a server's /metrics."""
    return set(re.findall(r"^# TYPE (\S+) ", (await stack.ask(server, "GET", "/metrics"))[1], re.MULTILINE))


async def test_no_route_and_no_metric_is_missing(tmp_path: Path) -> None:
    """Every server answers every request that it answered, and shows every metric that it showed."""
    routes = {(server, route) for server, those in PROMISED["routes"].items() for route in those}
    metrics = {(server, name) for server, those in PROMISED["metrics"].items() for name in those}
    ends = time.monotonic() + PATIENCE_SECONDS
    async with small_stack(tmp_path) as stack:
        while (routes or metrics) and time.monotonic() < ends:  # servers come one after the other, some metrics later
            routes = {(server, route) for server, route in routes if not await offers(stack, server, route)}
            for server in {server for server, _ in metrics}:
                metrics -= {(server, name) for name in await shows(stack, server)}
            await asyncio.sleep(0.1)
    assert (routes, metrics) == (set(), set())
