"""Lists the parts of the public interface that need no running server. The recorder and the tests both use it."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import typer.main
import yaml
from typer.testing import CliRunner

from fivenines.cli import app

OPENSLO = "{apiVersion: openslo/v1, kind: SLO, metadata: {name: all}, spec: {budgetingMethod: Occurrences, objectives: [{target: 0.999}]}}"
"""The content of `objectives.yaml`, which recorded settings refer to."""


def run(*arguments: str) -> str:
    """Run a command in this process and return its output."""
    result = CliRunner().invoke(app, arguments)
    assert result.exit_code == 0, result.output
    return result.stdout


def _commands(group: Any, prefix: str = "fivenines") -> Iterator[tuple[str, Any]]:
    for name, command in group.commands.items():
        if hasattr(command, "commands"):
            yield from _commands(command, f"{prefix} {name}")
        else:
            yield f"{prefix} {name}", command


def _spellings(parameter: Any, position: int) -> list[str]:
    """Return each name of an option, with VALUE unless it is a flag, or the position of an argument."""
    repeated = " …" if getattr(parameter, "multiple", False) or parameter.nargs == -1 else ""
    if parameter.param_type_name == "argument":
        return [f"ARGUMENT-{position}{repeated}"]
    value = "" if parameter.is_flag else " VALUE"
    return [f"{name}{value}{repeated}" for name in (*parameter.opts, *parameter.secondary_opts)]


def command_line() -> tuple[set[str], set[str]]:
    """Return all commands, options and arguments, and the required ones."""
    accepted, required = set[str](), set[str]()
    for name, command in _commands(typer.main.get_command(app)):
        accepted.add(name)
        arguments = [parameter for parameter in command.params if parameter.param_type_name == "argument"]
        for parameter in command.params:
            spellings = _spellings(parameter, arguments.index(parameter) + 1 if parameter in arguments else 0)
            accepted |= {f"{name} {spelling}" for spelling in spellings}
            if parameter.required:
                required.add(f"{name} {spellings[0]}")
    # Whatever may be repeated may also be given once.
    return accepted | {entry.removesuffix(" …") for entry in accepted}, required


def faults() -> set[str]:
    """Return every kind of fault, with each target and field that it takes."""
    kinds = json.loads(run("fault", "list", "--kinds", "--json"))
    return {f"{kind['kind']} {key}".strip() for kind in kinds for key in ("", *kind["places"], *kind["fields"])}


def drills() -> set[str]:
    """Return the names of the bundled drills."""
    return {drill["name"] for drill in json.loads(run("drill", "list", "--json"))}


def prometheus_rules(folder: Path) -> set[str]:
    """Return the names of the generated Prometheus rules, with the labels and annotations of each alert."""
    run("rules", "build", "--out", str(folder))
    entries = set()
    for path in folder.rglob("*.y*ml"):
        for group in yaml.safe_load(path.read_text(encoding="utf-8")).get("groups", ()):
            for rule in group["rules"]:
                name = f"alert {rule['alert']}" if "alert" in rule else f"record {rule['record']}"
                entries.add(name)
                entries |= {f"{name} label {label}={value}" for label, value in rule.get("labels", {}).items()}
                entries |= {f"{name} annotation {annotation}" for annotation in rule.get("annotations", ())}
    return entries
