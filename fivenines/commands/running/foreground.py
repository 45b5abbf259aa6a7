"""Run ``fivenines up`` or ``fivenines demo`` in the foreground until Ctrl-C (shell).

On a terminal it shows a live status table; otherwise it prints a line whenever an incident changes.
"""

import asyncio
import contextlib
import logging
import signal
import sys
import time
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from typing import override

import typer

from fivenines.commands.running.incident_lines import print_incident_changes
from fivenines.commands.shared.options import load_config_or_exit, print_warnings, warn_of_unusable_checks
from fivenines.config.origin import EVERYTHING
from fivenines.embedded.config_files import malformed_settings
from fivenines.embedded.reloading import Reloader, file_to_reload
from fivenines.embedded.sign_in import open_console_warnings
from fivenines.embedded.supervision import Supervision
from fivenines.embedded.unreadable_logs import unreadable_logs
from fivenines_core.io.optional_output import make_output_optional
lazy from fivenines.commands.running.live_status import show_live_status
lazy from fivenines.embedded.auto_reload import AutoReload


def print_progress(line: str) -> None:
    """Print a progress message on standard error."""
    typer.echo(f"fivenines: {line}", err=True)


class _MigrationProgress(logging.Handler):
    """Prints how far a long migration is. Probing starts meanwhile, so the welcome alone would promise too much."""

    @override
    def emit(self, record: logging.LogRecord) -> None:
        print_progress(f"{record.getMessage()}; pages wait until that is done")


def make_reloader(path: Path | None, state_dir: Path | None, *, auto_reload: bool = False) -> Reloader:
    """Load the configuration for ``--config`` and ``--state-dir``; the latter is applied again on each reload."""
    make_output_optional()
    auto = None
    if auto_reload:
        auto = AutoReload(file_to_reload(path))
    config = load_config_or_exit(path, state_dir, EVERYTHING)
    print_warnings([*config.origin.warnings, *malformed_settings(config), *open_console_warnings(config)])
    print_warnings(unreadable_logs(config))
    warn_of_unusable_checks(config)
    return Reloader(config, path, lambda loaded: loaded.with_state_dir(state_dir), print_progress, auto=auto)


async def run_in_foreground[Running](
    running: AbstractAsyncContextManager[Running], greet: Callable[[Running], None], reloader: Reloader, *, quiet: bool
) -> None:
    """Start the components, and show the monitoring status until SIGINT or SIGTERM.

    ``running`` is a context manager that starts and stops the components. Once they are ready, ``greet`` is called with
    the value that it yields, to print a welcome message.
    """
    stop = asyncio.Event()
    task = asyncio.current_task()
    loop = asyncio.get_running_loop()
    started = False

    def on_signal() -> None:
        stop.set()
        if not started and task is not None:
            task.cancel()

    for signal_number in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(signal_number, on_signal)
    reloader.catch_sighup()
    logging.getLogger("cfa.migrations").addHandler(_MigrationProgress(logging.WARNING))
    since = time.time()
    supervision = Supervision("up", reloader.config.state_dir)

    with contextlib.suppress(asyncio.CancelledError):
        async with running as instance:
            started = True
            greet(instance)
            async with supervision.started():
                if quiet or not sys.stdout.isatty():
                    await print_incident_changes(reloader, since, stop, print_progress)
                else:
                    await show_live_status(reloader, stop)
            print_progress("stopping")
    print_progress("stopped; nothing is left running")
