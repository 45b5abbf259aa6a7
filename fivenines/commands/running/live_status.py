"""Show the live status table below a running ``fivenines up`` on a terminal (shell)."""

import asyncio
import contextlib
import sys
from collections.abc import Iterator
from functools import partial

from rich.console import Console
from rich.live import Live
from rich.segment import Segment, Segments

from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable
from fivenines.commands.on_call.status import render_screen
from fivenines.commands.shared.command_table import definition_at
from fivenines.config.regions import region_configs
from fivenines.embedded.dynamodb_wiring import RENDER_DEMO_REGIONS
from fivenines.embedded.reloading import Reloader
from fivenines.embedded.wiring import with_read_token
from fivenines_core.io.optional_output import DescriptorWriter, is_behind, text_stream
from fivenines_core.io.tasks import wait_at_most


async def show_live_status(reloader: Reloader, stop: asyncio.Event) -> None:
    """Redraw the table every second until ``stop`` is set."""
    with live_area(Console(file=sys.stdout)) as live:
        while not stop.is_set():
            with contextlib.suppress(EngineUnreachable):
                config = with_read_token(reloader.config)
                configs, client = region_configs(config), AlarmEngineClient.from_config(config.cfa)
                build_screen = (
                    partial(definition_at(RENDER_DEMO_REGIONS), configs)
                    if len(configs) > 1
                    else partial(render_screen, client)
                )
                view, _ = await asyncio.to_thread(build_screen, live.console.width)
                # While the terminal takes no output, redrawn tables would queue up, and all be shown when it resumes.
                live.update(view, refresh=not is_behind(live.console.file))
            await wait_at_most(1.0, stop.wait())


@contextlib.contextmanager
def live_area(console: Console) -> Iterator[Live]:
    """Yield an area at the bottom of the terminal. Whatever the process prints meanwhile appears above it."""

    def print_above(data: bytes) -> int:
        lines = data.decode(console.encoding, "replace").removesuffix("\n") + "\n"
        console.print(Segments([Segment(lines)]), crop=False)
        return len(data)

    # Rich's own redirection is turned off: it lays out each line and the whole area in the thread that prints, which
    # could delay the probes.
    above = text_stream(DescriptorWriter(console.file.fileno(), print_above), console.encoding)
    with (
        Live(console=console, auto_refresh=False, redirect_stdout=False, redirect_stderr=False) as live,
        contextlib.redirect_stdout(above),
        contextlib.redirect_stderr(above),
    ):
        yield live
