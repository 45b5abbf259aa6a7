"""What runs in a terminal until Ctrl-C: a live table, or a line for each change of an incident (shell)."""

import asyncio
import contextlib
import signal
import sys
import time
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from typing import TypeVar

import typer
from rich.console import Console
from rich.live import Live

from fivenines.clients.judgement import JudgementClient, Unreachable
from fivenines.commands.options import configured
from fivenines.commands.status import screen
from fivenines.config import Config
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

    def client() -> JudgementClient:
        config = reloader.config
        return JudgementClient.of(config.cfa)

    with contextlib.suppress(asyncio.CancelledError):
        async with running as what:
            started = True
            greet(what)
            sys.stdout.flush()
            await (_tell_events(client, since, stop) if quiet or not sys.stdout.isatty() else _show(client, stop))
            say("stopping")
    say("stopped; nothing is left running")


async def _show(client: Callable[[], JudgementClient], stop: asyncio.Event) -> None:
    with Live(console=Console(), auto_refresh=False) as live:
        while not stop.is_set():
            with contextlib.suppress(Unreachable):
                shown, _ = await asyncio.to_thread(screen, client(), live.console.width)
                live.update(shown, refresh=True)
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(stop.wait(), 1.0)


async def _tell_events(client: Callable[[], JudgementClient], since: float, stop: asyncio.Event) -> None:
    """Without a terminal: a line when an incident opens, pages or closes."""
    seen: dict[str, tuple[str, str]] = {}
    while not stop.is_set():
        with contextlib.suppress(Unreachable):
            for incident in await asyncio.to_thread(client().incidents, "all", since):
                now = (incident["state"], incident["severity"])
                if seen.get(incident["id"]) != now:
                    seen[incident["id"]] = now
                    say(f"incident {incident['state']} ({incident['severity']}): {incident['summary']}")
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(stop.wait(), 1.0)
