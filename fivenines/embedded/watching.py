"""Run the collector, alarm engine, console and canaries together in this process (shell).

This is how ``fivenines up`` and ``fivenines watch`` monitor the user's own services, without the bundled store.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from importlib import import_module
from logging.handlers import RotatingFileHandler
from pathlib import Path

from prometheus_client import disable_created_metrics

from fivenines.config import Config
from fivenines.embedded import preflight, secrets
from fivenines.embedded.apart import apart
from fivenines.embedded.part import configure_logging, coroutine_of, settle
from fivenines.embedded.part_tasks import PartTasks
from fivenines.embedded.parts import Part, watchers
from fivenines.embedded.reloading import Refused, Reloader
from fivenines.embedded.resolved import save
from fivenines.embedded.wiring import joined

LOG_BYTES = 10_000_000
PROGRAMS = ("canary.process", "cfa.process", "collector.process", "dashboards.console.app")


def log_file(state_dir: Path) -> Path:
    """Return the log file shared by all components; one rotated log is kept next to it."""
    return state_dir / "logs" / "fivenines.log"


@contextlib.asynccontextmanager
async def watching(reloader: Reloader) -> AsyncIterator[Config]:
    """Run all monitoring components for the duration of the block, and yield the resolved configuration.

    Raises :class:`~fivenines.embedded.preflight.InTheWay` before anything starts. If a component fails, the block ends
    and the error is raised in an ``ExceptionGroup``.
    """
    config = reloader.config
    state_dir = config.state_dir.resolve()
    with preflight.only_one(state_dir, f"http://{config.console.host}:{config.console.port}"):
        preflight.check_ports(watchers(config))
        secrets.ensure(state_dir)
        resolved = joined(config, state_dir)
        save(state_dir, config, resolved)
        log = log_file(state_dir)
        log.parent.mkdir(exist_ok=True)
        configure_logging(RotatingFileHandler(log, maxBytes=LOG_BYTES, backupCount=1, encoding="utf-8"))
        for program in PROGRAMS:  # imported late, because most commands need none of them
            import_module(program)
        disable_created_metrics()  # type: ignore[no-untyped-call]  # they would double the size of /metrics
        settle()
        async with _Watchers().running(reloader):
            yield resolved


class _Watchers(PartTasks):
    def resolve(self, given: Config) -> Config:
        if not given.services:
            raise Refused("services is empty; to watch nothing, stop fivenines")
        return joined(given, given.state_dir.resolve())

    def parts(self, config: Config) -> tuple[Part, ...]:
        probes = config.canary.checks or config.canary.endpoints  # else only the services' own counters are read
        return tuple(part for part in watchers(config) if probes or part.kind != "canary")

    def save(self, given: Config, resolved: Config) -> None:
        save(resolved.state_dir, given, resolved)

    async def run(self, part: Part, config: Config, ready: asyncio.Event) -> None:
        async def run_component(started: asyncio.Event) -> None:
            await coroutine_of(part.kind, config, part.zone, started)

        # A canary that is stalled distrusts its own results, and the alarm engine can block the loop for that long.
        await (apart(run_component, ready) if part.kind == "canary" else run_component(ready))
