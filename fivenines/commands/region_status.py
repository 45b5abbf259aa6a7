"""Render the status of all regions on one screen; an unreachable region is shown as unknown (shell)."""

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
    """Return the screen, and whether any region needs attention; raise :class:`Unreachable` if none responds."""
    views: list[RenderableType] = []
    errors, needs_attention = [], False
    for name, config in configs.items():
        try:
            view, has_problem = _witness(config) if is_witness(config) else _region(config, width)
        except (Unreachable, NotDone) as error:
            errors.append(error)
            view, has_problem = Text(f"? Unknown · {name}: {error}", "bold yellow"), True
        views += [view, Text()]
        needs_attention |= has_problem
    if len(errors) == sum(not is_witness(config) for config in configs.values()):
        raise Unreachable(str(errors[0]))
    return Group(
        *views, Text("Details: fivenines status --region NAME, with SERVICE or --detail", "dim")
    ), needs_attention


def _region(config: Config, width: int) -> tuple[RenderableType, bool]:
    board = JudgementClient.of(config.cfa).services()
    return overview(board, width, alone=False), bool(board["incidents_open"])


def _witness(config: Config) -> tuple[RenderableType, bool]:
    try:
        states = asyncio.run(ZoneStates(load_topology(config.cluster), admin_headers(config)).states())
    except OSError:  # no admin token: the region has never run
        states = [None] * len(config.cluster.zones)
    down = states.count(None)
    text = f"{len(states) - down} of {len(states)} zones answer · {config.cluster.region}, the witness"
    return Text(f"! {text}", "yellow") if down else Text(f"● {text}", "green"), bool(down)
