"""Run one component, such as the collector or one zone's canaries, in this process (shell).

The supervisor starts it as ``python -m fivenines.practice.demo.component canary --zone az1 --config FILE``. It runs
until it gets SIGINT or SIGTERM, or until the supervisor exits.
"""

import argparse
import asyncio
import os
import sys
from collections.abc import Awaitable
from pathlib import Path

from prometheus_client import disable_created_metrics

from canary.running.live_config import LiveConfig
from fivenines.config import Config, ConfigError, load
from fivenines.embedded.component_runner import last_reload_gauge
from fivenines.embedded.config_files import check_problems
from fivenines.embedded.programs import component_coroutine
from fivenines.embedded.reload_socket import ReloadOutcome, ReloadRequest, serve_reload_socket
from fivenines.embedded.resolved import RESOLVED
from fivenines.embedded.runtime import configure_logging, run, run_until_stopped, tune_gc
from fivenines.embedded.saved_variables import saved_variables
from fivenines_core.io.optional_output import make_output_optional
from fivenines_core.model.listening import listener_url
lazy from fivenines.practice.demo.console import run as run_console
lazy from fivenines.practice.demo.sample.engine_state import write_sample_engine_state
lazy from fivenines.practice.demo.sample.ledger import write_sample_ledger
lazy from fivenines.practice.demo.shop.config import has_shop
lazy from fivenines.practice.demo.traffic import run as run_traffic

KINDS = ("canary", "collector", "cfa", "console", "traffic")
RELOAD_REJECTED_FILE = "reload.refused"
"""A file of this name exists in ``state_dir`` as long as the supervisor's latest reload was rejected."""
COMPONENTS_FOLDER = "parts"
"""The folder in ``state_dir`` for the canaries' reload sockets, which only the supervisor uses."""


async def _updated_by_supervisor(canary: Awaitable[None], live: LiveConfig, state_dir: Path, name: str) -> None:
    """Run a canary, and apply the resolved configuration in place whenever the supervisor asks."""

    def load_prepared() -> Config:
        saved_variables(state_dir)  # so that the log masks any new secrets
        config = load(state_dir / RESOLVED)
        # Validating the checks also prepares them. That blocks, so it is done here, off the canary's event loop.
        if problem := next(check_problems(config), None):
            raise ValueError(problem)
        return config

    async def update(_: ReloadRequest) -> ReloadOutcome:
        try:
            await live.change((await asyncio.to_thread(load_prepared)).canary)
        except (ConfigError, OSError, ValueError) as error:
            return ReloadOutcome(name, os.getpid(), problems=str(error).splitlines())
        return ReloadOutcome(name, os.getpid())

    async with serve_reload_socket(state_dir / COMPONENTS_FOLDER, name, update):
        await canary


def _traffic(config: Config) -> Awaitable[None]:
    console_url = listener_url(config.console.host, config.console.port)
    return run_traffic(config.traffic, console_url if has_shop(config) else None)


def _console(config: Config) -> Awaitable[None]:
    return run_console(config)


def _write_sample_history(kind: str, config: Config) -> None:
    """Write a component's part of the demo's made-up history, if that is wanted and not yet written.

    This is done here, and not in the supervisor, because the component has to load the same modules anyway.
    """
    if kind == "collector":
        write_sample_ledger(config)
    elif kind == "cfa":
        write_sample_engine_state(config)


def serve(kind: str, config: Config, zone: str | None, parent_pipe: int | None = None) -> None:
    """Run a component in this process until it is stopped."""

    def make_coroutine() -> Awaitable[None]:
        live = LiveConfig(config.canary)
        if kind == "traffic":
            coroutine = _traffic(config)
        elif kind == "console":
            coroutine = _console(config)
        else:
            coroutine = component_coroutine(kind, config, zone, live=live)
        tune_gc()
        if kind == "canary":
            return _updated_by_supervisor(coroutine, live, config.state_dir, f"canary-{zone}")
        return coroutine

    disable_created_metrics()  # type: ignore[no-untyped-call]  # they would double the size of /metrics

    run(run_until_stopped(make_coroutine, parent_pipe))


def main() -> int:
    """Parse the arguments of ``python -m fivenines.practice.demo.component`` and run the component."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kind", choices=KINDS)
    parser.add_argument("--zone")
    parser.add_argument("--config", type=Path)
    parser.add_argument("--parent-pipe", type=int)
    arguments = parser.parse_args()
    make_output_optional()
    configure_logging()
    try:
        config = load(arguments.config)
    except ConfigError as error:
        print(error, file=sys.stderr)
        return 2
    saved_variables(config.state_dir)  # so that the log masks secrets, which the resolved file does not mark
    last_reload_gauge().set_function(lambda: not (config.state_dir / RELOAD_REJECTED_FILE).exists())
    _write_sample_history(arguments.kind, config)
    serve(arguments.kind, config, arguments.zone, arguments.parent_pipe)
    return 0


if __name__ == "__main__":
    sys.exit(main())
