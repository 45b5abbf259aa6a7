"""One process of the stack, as the supervisor and the command line start it (shell).

``python -m fivenines.embedded.part canary --zone az1 --config FILE`` runs until it is told to stop, or until its supervisor is gone.
"""

import argparse
import asyncio
import contextlib
import gc
import logging
import os
import signal
import sys
import time
from collections.abc import Awaitable, Callable, Coroutine
from pathlib import Path
from typing import Any

from prometheus_client import CollectorRegistry, disable_created_metrics

from fivenines.config import Config, ConfigError, load
from fivenines.embedded.reloading import last_reload
from fivenines.embedded.removed import with_removed
from fivenines_core.io.process_metrics import PROCESS
from fivenines_core.io.validation_errors import without_secrets

KINDS = ("zone", "dns", "canary", "collector", "cfa", "console", "traffic")
REFUSED = "reload.refused"
"""The supervisor keeps a file of this name in ``state_dir`` while its last reload was refused."""


def coroutine_of(kind: str, config: Config, zone: str | None, ready: asyncio.Event | None = None) -> Awaitable[None]:
    """The coroutine that is the part. Rooms are imported here, so that a process loads only its own."""
    needs_zone = zone or ""
    match kind:
        case "zone":
            from cluster.process import run as run_zone  # noqa: PLC0415

            return run_zone(config.cluster, needs_zone, ready)
        case "dns":
            from cluster.dns.server import run as run_dns  # noqa: PLC0415

            return run_dns(config.cluster, ready)
        case "canary":
            from canary.process import run as run_canary  # noqa: PLC0415

            return run_canary(config.canary, needs_zone, ready)
        case "collector":
            from collector.process import run as run_collector  # noqa: PLC0415

            return run_collector(config.collector, ready)
        case "cfa":
            from cfa.process import run as run_cfa  # noqa: PLC0415

            return run_cfa(with_removed(config), ready)
        case "console":
            from dashboards.console.app import run as run_console  # noqa: PLC0415

            registry = CollectorRegistry()
            registry.register(PROCESS)
            return run_console(config.console, ready, registry)
        case "traffic":
            from fivenines.embedded.traffic import run as run_traffic  # noqa: PLC0415

            return run_traffic(config.traffic)
    raise ValueError(f"no part '{kind}'; there is: {', '.join(KINDS)}")


async def until_stopped(make: Callable[[], Awaitable[None]], parent_pipe: int | None = None) -> None:
    """Run what ``make`` makes until SIGINT, SIGTERM, or the end of the supervisor's pipe; then cancel it and wait for its end."""
    loop = asyncio.get_running_loop()
    work = asyncio.ensure_future(make())
    for number in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(number, work.cancel)
    if parent_pipe is not None:
        # The supervisor holds the other end and never writes: readable means that it is gone.
        loop.add_reader(parent_pipe, work.cancel)
    with contextlib.suppress(asyncio.CancelledError):
        await work


def settle() -> None:
    """What has been imported stays: no garbage collection need walk over it again.

    A full one stood still for 54 ms, and a canary's probes with it (`make bench NAME=canary-cost`).
    Young objects are looked at every 2,000 instead of every 700: most are gone by then.
    """
    gc.collect()
    gc.freeze()
    gc.set_threshold(2000, 20, 50)


def serve(kind: str, config: Config, zone: str | None, parent_pipe: int | None = None) -> None:
    """Run a part in this process until it is stopped."""

    def made() -> Awaitable[None]:
        work = coroutine_of(kind, config, zone)
        settle()
        return work

    disable_created_metrics()  # type: ignore[no-untyped-call]  # they would double what every part's /metrics shows

    run(until_stopped(made, parent_pipe))


def run(work: Coroutine[Any, Any, None]) -> None:
    """Run ``work`` on the fastest loop that is installed."""
    try:
        import uvloop  # noqa: PLC0415
    except ImportError:
        asyncio.run(work)
    else:
        uvloop.run(work)


class _WithoutSecrets(logging.Formatter):
    """Addresses lose their login and query, also in tracebacks and in the lines of libraries."""

    def format(self, record: logging.LogRecord) -> str:
        return without_secrets(super().format(record))


def configure_logging(handler: logging.Handler | None = None) -> None:
    """One line an event, UTC, on standard error unless ``handler`` writes elsewhere."""
    logging.Formatter.converter = time.gmtime
    handler = handler or logging.StreamHandler()
    handler.setFormatter(
        _WithoutSecrets("%(asctime)s.%(msecs)03dZ %(levelname)s %(name)s %(message)s", "%Y-%m-%dT%H:%M:%S")
    )
    logging.basicConfig(level=os.environ.get("FIVENINES_LOG", "INFO"), handlers=[handler])


def main() -> int:
    """Entry point of ``python -m fivenines.embedded.part``."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kind", choices=KINDS)
    parser.add_argument("--zone")
    parser.add_argument("--config", type=Path)
    parser.add_argument("--parent-pipe", type=int)
    arguments = parser.parse_args()
    configure_logging()
    try:
        config = load(arguments.config)
    except ConfigError as error:
        print(error, file=sys.stderr)
        return 2
    last_reload().set_function(lambda: not (config.state_dir / REFUSED).exists())
    serve(arguments.kind, config, arguments.zone, arguments.parent_pipe)
    return 0


if __name__ == "__main__":
    sys.exit(main())
