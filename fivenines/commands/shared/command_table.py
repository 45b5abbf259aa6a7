"""The table of all commands, which imports a command's module only when that command is needed (shell).

Importing all of them takes a second and 70 MB, which a canary that runs for months should not pay.
"""

import itertools
import os
from collections import ChainMap
from collections.abc import Iterator, Mapping, Sequence
from importlib import import_module
from pathlib import Path
from typing import Any, cast

import typer
import typer.main

from fivenines.commands.shared.plain_help import use_plain_help
from fivenines.embedded.dynamodb_wiring import DEMO_COMMANDS
from fivenines_core.io.default_paths import DEFAULT_STATE_DIR

SECTIONS = {
    "Start and configure": {
        "up": "commands.running.up:up",
        "watch": "commands.running.watch:watch",
        "test": "commands.checking.pipeline:run_tests",
        "import": "commands.setup.importing:import_checks",
        "locations": "commands.setup.location_list:app",
        "locations add": "commands.setup.locations:add",
        "locations remove": "commands.setup.locations:remove",
        "users": "commands.setup.users:app",
        "join": "commands.running.join:join",
        "health": "commands.running.health:health",
        "config": "commands.setup.config:app",
        "config reload": "commands.setup.reload:reload",
        "backup": "commands.setup.backup:backup",
        "restore": "commands.setup.backup:restore",
    },
    "Status and incidents": {
        "status": "commands.on_call.status:status",
        "incidents": "commands.on_call.incidents:incidents",
        "downtime": "commands.on_call.downtime:app",
        "silence": "commands.on_call.silence:silence",
        "maintenance": "commands.on_call.maintenance:maintenance",
        "notice": "commands.on_call.notice:notice",
        "subscribers": "commands.on_call.subscribers:app",
        "mitigation": "commands.on_call.mitigation:mitigation",
        "deployed": "commands.on_call.deployed:deployed",
        "budget": "commands.on_call.budget:budget",
        "gate": "commands.on_call.gate:gate",
    },
    "Reports and recorded data": {
        "report": "commands.reporting.report:report",
        "customers": "commands.customers.listing:app",
        "customers send": "commands.customers.sending:send",
        "customers cancel": "commands.customers.cancelling:cancel",
        "customers report": "commands.customers.saving:report",
        "trends": "commands.reporting.trends:trends",
        "ledger": "commands.reporting.ledger:ledger",
        "backtest": "commands.reporting.backtest:backtest",
    },
    "Grafana and Prometheus": {
        "dashboards": "commands.grafana.dashboards:app",
        "rules": "commands.grafana.rules:app",
    },
    "Demo, drills and DynamoDB": DEMO_COMMANDS,
    "Run one component": {
        "canary": "commands.running.components:canary",
        "collector": "commands.running.components:collector",
        "gateway": "commands.running.components:gateway",
        "cfa": "commands.running.components:cfa",
        "console": "commands.running.components:console",
        "cluster": "commands.running.components:cluster",
    },
}
"""The commands under their headings in ``--help``, each with ``MODULE:NAME`` of its function or its ``Typer`` group.

``GROUP COMMAND`` adds a command from another module to a group.
"""
COMMANDS = {name: place for section in SECTIONS.values() for name, place in section.items()}
JOINED_COMMANDS = {"up": "commands.running.joined_folder:up", "status": "commands.running.joined_folder:status"}
"""These replace the commands of the same name in a folder that has joined a centre."""


def is_for_joined_canary(arguments: Sequence[str]) -> bool:
    """Return True if a command's arguments name no centre, and their state folder is that of a joined canary."""
    words = []
    for argument in arguments:
        words += argument.split("=", 1) if argument.startswith("--") else [argument]  # --state-dir=DIR is two words
    if any(word in ("--config", "--cfa") or word.startswith("-c") for word in words):
        return False
    word_after = dict(itertools.pairwise(words))
    state_dir = word_after.get("--state-dir", DEFAULT_STATE_DIR)
    try:
        return (Path(state_dir) / "joined" / "membership.json").exists()
    except PermissionError:  # only the canary's user may look inside; its command says so
        return os.path.isdir(Path(state_dir) / "joined")  # noqa: PTH112 - Path.is_dir raises without permission


class LazyCommands(Mapping[str, Any]):
    """The commands of one group by name, each built when it is first looked up.

    ``places`` maps names to ``MODULE:NAME``, as ``COMMANDS`` does. A name with a blank, such as "locations add", is not
    a command of this group. It joins the subcommands of "locations" when that is built, and is just as lazy there.
    """

    def __init__(self, places: Mapping[str, str]) -> None:
        self._places = places
        self._built: dict[str, Any] = {}

    def __getitem__(self, name: str) -> Any:
        if name not in self._built:
            if name not in list(self):
                raise KeyError(name)
            command = build_command(name, self._places[name])
            if added := self._places_under(name):
                command.commands = ChainMap(cast("dict[str, Any]", LazyCommands(added)), command.commands)
            self._built[name] = command
        return self._built[name]

    def _places_under(self, group: str) -> dict[str, str]:
        prefix = f"{group} "
        return {words.removeprefix(prefix): place for words, place in self._places.items() if words.startswith(prefix)}

    def __iter__(self) -> Iterator[str]:
        return (name for name in self._places if " " not in name)

    def __len__(self) -> int:
        return sum(1 for _ in self)


def build_command(name: str, place: str) -> Any:
    """Return the function or group at ``place`` as the command ``name``."""
    definition = definition_at(place)
    parent = typer.Typer(rich_markup_mode=None, pretty_exceptions_enable=False)
    if isinstance(definition, typer.Typer):
        parent.add_typer(definition, name=name)
    else:
        parent.command(name)(definition)
    command = typer.main.get_group(parent).commands[name]
    use_plain_help(command)
    return command


def definition_at(place: str) -> Any:
    """Import and return what ``MODULE:NAME`` names."""
    module, _, attribute = place.partition(":")
    return getattr(import_module(f"fivenines.{module}"), attribute)
