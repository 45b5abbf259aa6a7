"""The table of all commands, which imports a command's module only when that command is needed (shell).

Importing all of them takes a second and 70 MB, which a canary that runs for months should not pay.
"""

from collections.abc import Iterator, Mapping
from importlib import import_module
from typing import Any

import typer
import typer.main

COMMANDS = {
    "up": "up:up",
    "watch": "watch:watch",
    "import": "importing:import_checks",
    "demo": "demo:demo",
    "status": "status:status",
    "endpoints": "status:endpoints",
    "incidents": "incidents:incidents",
    "locations": "locations:app",
    "mitigation": "mitigation:mitigation",
    "gate": "gate:gate",
    "tables": "tables:tables",
    "report": "report:report",
    "trends": "trends:trends",
    "backtest": "backtest:backtest",
    "config": "config:app",
    "config reload": "reload:reload",
    "fault": "fault:app",
    "drill": "drill:app",
    "ledger": "ledger:ledger",
    "dashboards": "dashboards:app",
    "rules": "rules:app",
    "silence": "silence:silence",
    "maintenance": "maintenance:maintenance",
    "cluster": "components:cluster",
    "cluster restore": "archive:restore",
    "cluster archive": "archive:archive",
    "canary": "components:canary",
    "canary table": "canary_table:table",
    "collector": "components:collector",
    "gateway": "components:gateway",
    "cfa": "components:cfa",
    "console": "components:console",
}
"""Maps each command, in the order of ``--help``, to ``MODULE:NAME`` of its function or its ``Typer`` group.

``GROUP COMMAND`` adds a command from another module to a group.
"""


class LazyCommands(Mapping[str, Any]):
    """The top-level commands by name, each built when it is first looked up."""

    def __init__(self) -> None:
        self._built: dict[str, Any] = {}

    def __getitem__(self, name: str) -> Any:
        if name not in self._built:
            if name not in list(self):
                raise KeyError(name)
            command = build_command(name, COMMANDS[name])
            for words, place in COMMANDS.items():
                group, _, subcommand = words.partition(" ")
                if group == name and subcommand:
                    command.add_command(build_command(subcommand, place))
            self._built[name] = command
        return self._built[name]

    def __iter__(self) -> Iterator[str]:
        return (name for name in COMMANDS if " " not in name)

    def __len__(self) -> int:
        return sum(1 for _ in self)


def build_command(name: str, place: str) -> Any:
    """Import the function or group at ``place``, given as ``MODULE:NAME``, and return it as the command ``name``."""
    module, _, attribute = place.partition(":")
    definition = getattr(import_module(f"fivenines.commands.{module}"), attribute)
    parent = typer.Typer(rich_markup_mode=None, pretty_exceptions_enable=False)
    if isinstance(definition, typer.Typer):
        parent.add_typer(definition, name=name)
    else:
        parent.command(name)(definition)
    return typer.main.get_group(parent).commands[name]
