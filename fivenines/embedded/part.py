"""Run one component (a "part"), such as the collector or one zone's canaries, in this process (shell).

The supervisor starts it as ``python -m fivenines.embedded.part canary --zone az1 --config FILE``. It runs until it gets
SIGINT or SIGTERM, or until the supervisor exits. The command line uses the same functions.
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
from fivenines.embedded.reloading import last_reload_gauge
from fivenines.embedded.removed import with_removed
from fivenines.embedded.resolved import saved_variables
from fivenines_core.io.process_metrics import PROCESS
from fivenines_core.model.masking import without_secrets

KINDS = ("zone", "dns", "canary", "collector", "cfa", "console", "traffic")
RELOAD_REJECTED_FILE = "reload.refused"
"""A file of this name exists in ``state_dir`` as long as the supervisor's latest reload was rejected."""


def component_coroutine(
    kind: str, config: Config, zone: str | None, ready: asyncio.Event | None = None
) -> Awaitable[None]:
    """Return the main coroutine of a component. Imports are local, so that a process loads only what it runs."""
    zone_name = zone or ""
    match kind:
        case "zone":
            from cluster.process import run as run_zone  # noqa: PLC0415

            return run_zone(config.cluster, zone_name, ready)
        case "dns":
            from cluster.dns.server import run as run_dns  # noqa: PLC0415

            return run_dns(config.cluster, ready)
        case "canary":
            from canary.process import run as run_canary  # noqa: PLC0415

            return run_canary(config.canary, zone_name, ready)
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


async def run_until_stopped(make_coroutine: Callable[[], Awaitable[None]], parent_pipe: int | None = None) -> None:
    """Run ``make()`` until SIGINT, SIGTERM or the closing of the supervisor's pipe, then cancel and await it."""
    loop = asyncio.get_running_loop()
    task = asyncio.ensure_future(make_coroutine())
    for signal_number in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(signal_number, task.cancel)
    if parent_pipe is not None:
        # The supervisor holds the other end and never writes, so a readable pipe means that it has exited.
        loop.add_reader(parent_pipe, task.cancel)
    with contextlib.suppress(asyncio.CancelledError):
        await task


def tune_gc() -> None:
    """Exempt everything imported so far from garbage collection, and collect less often.

    A full collection paused the process, and so a canary's probes, for 54 ms (`make bench NAME=canary-cost`). Young
    objects are collected every 2,000 allocations instead of every 700; most are freed by then.
    """
    gc.collect()
    gc.freeze()
    gc.set_threshold(2000, 20, 50)


def serve(kind: str, config: Config, zone: str | None, parent_pipe: int | None = None) -> None:
    """Run a component in this process until it is stopped."""

    def make_coroutine() -> Awaitable[None]:
        coroutine = component_coroutine(kind, config, zone)
        tune_gc()
        return coroutine

    disable_created_metrics()  # type: ignore[no-untyped-call]  # they would double the size of /metrics

    run(run_until_stopped(make_coroutine, parent_pipe))


def run(work: Coroutine[Any, Any, None]) -> None:
    """Run ``work`` on uvloop if it is installed, otherwise on asyncio's default loop."""
    try:
        import uvloop  # noqa: PLC0415
    except ImportError:
        asyncio.run(work)
    else:
        uvloop.run(work)


class _RedactingFormatter(logging.Formatter):
    """A log formatter that strips credentials and queries from URLs, also in tracebacks and library messages."""

    def format(self, record: logging.LogRecord) -> str:
        return without_secrets(super().format(record))


def configure_logging(handler: logging.Handler | None = None) -> None:
    """Log one line per event with a UTC timestamp, to ``handler`` or else to standard error."""
    logging.Formatter.converter = time.gmtime
    handler = handler or logging.StreamHandler()
    handler.setFormatter(
        _RedactingFormatter("%(asctime)s.%(msecs)03dZ %(levelname)s %(name)s %(message)s", "%Y-%m-%dT%H:%M:%S")
    )
    logging.basicConfig(level=os.environ.get("FIVENINES_LOG", "INFO"), handlers=[handler])


def main() -> int:
    """Parse the arguments of ``python -m fivenines.embedded.part`` and run the component."""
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
    saved_variables(config.state_dir)  # the resolved file does not say which of its values are secret
    last_reload_gauge().set_function(lambda: not (config.state_dir / RELOAD_REJECTED_FILE).exists())
    serve(arguments.kind, config, arguments.zone, arguments.parent_pipe)
    return 0


if __name__ == "__main__":
    sys.exit(main())
