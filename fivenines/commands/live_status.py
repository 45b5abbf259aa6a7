"""Show the live status table below a running ``fivenines up`` on a terminal (shell)."""

import asyncio
import contextlib
from functools import partial

from rich.console import Console
from rich.live import Live

from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable
from fivenines.commands.region_status import render_regions
from fivenines.commands.status import render_screen
from fivenines.config.regions import region_configs
from fivenines.embedded.reloading import Reloader


async def show_live_status(reloader: Reloader, stop: asyncio.Event) -> None:
    """Redraw the table every second until ``stop`` is set."""
    with Live(console=Console(), auto_refresh=False) as live:
        while not stop.is_set():
            with contextlib.suppress(EngineUnreachable):
                configs, client = region_configs(reloader.config), AlarmEngineClient.from_config(reloader.config.cfa)
                build_screen = partial(render_regions, configs) if len(configs) > 1 else partial(render_screen, client)
                view, _ = await asyncio.to_thread(build_screen, live.console.width)
                live.update(view, refresh=True)
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(stop.wait(), 1.0)
