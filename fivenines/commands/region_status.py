"""The status of all regions on one screen (shell). A region that does not answer is unknown."""

import asyncio
from collections.abc import Mapping

from rich.console import Group, RenderableType
from rich.text import Text

from cluster.config.loopback import load_topology
from fivenines.clients.alarm_engine import JudgementClient, NotDone, Unreachable
from fivenines.commands.overview import overview
from fivenines.config import Config
from fivenines.config.regions import is_witness
from fivenines.embedded.zone_states import ZoneStates, admin_headers


def regions_screen(configs: Mapping[str, Config], width: int) -> tuple[RenderableType, bool]:
    """What to show, and whether any region needs attention. Raises :class:`Unreachable` when none answers."""
    shown: list[RenderableType] = []
    errors, is_open = [], False
    for name, config in configs.items():
        try:
            view, finding = _witness(config) if is_witness(config) else _region(config, width)
        except (Unreachable, NotDone) as error:
            errors.append(error)
            view, finding = Text(f"? Unknown · {name}: {error}", "bold yellow"), True
        shown += [view, Text()]
        is_open |= finding
    if len(errors) == sum(not is_witness(config) for config in configs.values()):
        raise Unreachable(str(errors[0]))
    return Group(*shown, Text("Details: fivenines status --region NAME, with SERVICE or --detail", "dim")), is_open


def _region(config: Config, width: int) -> tuple[RenderableType, bool]:
    board = JudgementClient.of(config.cfa).services()
    return overview(board, width, alone=False), bool(board["incidents_open"])


def _witness(config: Config) -> tuple[RenderableType, bool]:
    try:
        states = asyncio.run(ZoneStates(load_topology(config.cluster), admin_headers(config)).states())
    except OSError:  # no token: it has never run
        states = [None] * len(config.cluster.zones)
    silent = states.count(None)
    text = f"{len(states) - silent} of {len(states)} zones answer · {config.cluster.region}, the witness"
    return Text(f"! {text}", "yellow") if silent else Text(f"● {text}", "green"), bool(silent)
