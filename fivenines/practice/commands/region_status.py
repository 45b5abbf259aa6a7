"""Render the status of all regions on one screen; an unreachable region is shown as unknown (shell)."""

import asyncio
from collections.abc import Mapping

from rich.console import Group, RenderableType
from rich.text import Text

from cluster.config.loopback import load_topology
from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable, RequestRejected
from fivenines.commands.display.overview import render_overview
from fivenines.config import Config
from fivenines.config.regions import is_witness
from fivenines.practice.demo.zone_states import ZoneAdminClient, admin_headers


def render_regions(configs: Mapping[str, Config], width: int) -> tuple[RenderableType, bool]:
    """Return the screen, and whether any region needs attention; raise :class:`EngineUnreachable` if none responds."""
    views: list[RenderableType] = []
    errors, needs_attention = [], False
    for name, config in configs.items():
        try:
            view, has_problem = _render_witness_region(config) if is_witness(config) else _render_region(config, width)
        except (EngineUnreachable, RequestRejected) as error:
            errors.append(error)
            view, has_problem = Text(f"? Unknown · {name}: {error}", "bold yellow"), True
        views += [view, Text()]
        needs_attention |= has_problem
    if len(errors) == sum(not is_witness(config) for config in configs.values()):
        raise EngineUnreachable(str(errors[0]))
    hint = Text("Details: fivenines status --region NAME, with SERVICE or --detail", "dim")
    return Group(*views, hint), needs_attention


def _render_region(config: Config, width: int) -> tuple[RenderableType, bool]:
    overview = AlarmEngineClient.from_config(config.cfa).services()
    return render_overview(overview, width, alone=False), bool(overview.incidents_open)


def _render_witness_region(config: Config) -> tuple[RenderableType, bool]:
    """Render the witness region, which only votes in replication and has no monitoring: show how many zones are up."""
    try:
        states = asyncio.run(ZoneAdminClient(load_topology(config.cluster), admin_headers(config)).states())
    except OSError:  # no admin token: the region has never run
        states = [None] * len(config.cluster.zones)
    down = states.count(None)
    text = f"{len(states) - down} of {len(states)} zones answer · {config.cluster.region}, the witness"
    if down:
        return Text(f"! {text}", "yellow"), True
    return Text(f"● {text}", "green"), False
