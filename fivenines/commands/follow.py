"""What runs in a terminal until Ctrl-C: a live table, or a line for each change of an incident (shell)."""

import asyncio
import contextlib
import signal
import sys
import time
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from functools import partial
from pathlib import Path
from typing import TypeVar

import typer
from rich.console import Console
from rich.live import Live

from fivenines.clients.alarm_engine import JudgementClient, Unreachable
from fivenines.commands.options import configured
from fivenines.commands.region_status import regions_screen
from fivenines.commands.status import screen
from fivenines.config import Config
from fivenines.config.regions import is_witness, regions
from fivenines.embedded.reloading import Reloader

Running = TypeVar("Running")


def say(line: str) -> None:
    """Progress, on standard error."""
    typer.echo(f"fivenines: {line}", err=True)


def reloader_of(path: Path | None, state_dir: Path | None) -> Reloader:
    """The configuration of ``--config`` and ``--state-dir``, now and after each reload."""

    def amend(config: Config) -> Config:
        return config.model_copy(update={"state_dir": state_dir}) if state_dir else config

    return Reloader(configured(path, state_dir), path, amend, say)


async def follow(
    running: AbstractAsyncContextManager[Running], greet: Callable[[Running], None], reloader: Reloader, *, quiet: bool
) -> None:
    """Start what is ``running``, greet when it is ready, and show what its alarm engine says until SIGINT or SIGTERM."""
    stop = asyncio.Event()
    task = asyncio.current_task()
    loop = asyncio.get_running_loop()
    started = False

    def on_signal() -> None:
        stop.set()
        if not started and task is not None:
            task.cancel()

    for number in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(number, on_signal)
    reloader.catch_sighup()
    since = time.time()

    with contextlib.suppress(asyncio.CancelledError):
        async with running as what:
            started = True
            greet(what)
            sys.stdout.flush()
            await (_tell_events(reloader, since, stop) if quiet or not sys.stdout.isatty() else _show(reloader, stop))
            say("stopping")
    say("stopped; nothing is left running")


async def _show(reloader: Reloader, stop: asyncio.Event) -> None:
    with Live(console=Console(), auto_refresh=False) as live:
        while not stop.is_set():
            with contextlib.suppress(Unreachable):
                configs, client = regions(reloader.config), JudgementClient.of(reloader.config.cfa)
                look = partial(regions_screen, configs) if len(configs) > 1 else partial(screen, client)
                shown, _ = await asyncio.to_thread(look, live.console.width)
                live.update(shown, refresh=True)
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(stop.wait(), 1.0)


async def _tell_events(reloader: Reloader, since: float, stop: asyncio.Event) -> None:
    """Without a terminal: a line when an incident opens, pages or closes."""
    seen: dict[str, tuple[str, str]] = {}
    while not stop.is_set():
        watched = {name: its for name, its in regions(reloader.config).items() if not is_witness(its)}
        for name, config in watched.items():
            where = f"{name}: " if len(watched) > 1 else ""
            with contextlib.suppress(Unreachable):
                for incident in await asyncio.to_thread(JudgementClient.of(config.cfa).incidents, "all", since):
                    now = (incident["state"], incident["severity"])
                    if seen.get(where + incident["id"]) != now:
                        seen[where + incident["id"]] = now
                        say(f"{where}incident {incident['state']} ({incident['severity']}): {incident['summary']}")
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(stop.wait(), 1.0)
