"""Run the collector, alarm engine, console, gateway and canaries together in this process (shell).

This is how ``fivenines up`` and ``fivenines watch`` monitor the user's own services, without the bundled store.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from functools import partial
from importlib import import_module
from pathlib import Path

from prometheus_client import disable_created_metrics

from canary.running.live_config import LiveConfig
from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.config import Config
from fivenines.config.successors import keep_names, rename_hints
from fivenines.embedded import preflight, secrets, used_folder
from fivenines.embedded.backups import taking_backups
from fivenines.embedded.change_warnings import change_warnings
from fivenines.embedded.component_runner import ReloadRejected
from fivenines.embedded.component_specs import ComponentSpec, gateway_component, gateway_settings, monitoring_components
from fivenines.embedded.component_tasks import ComponentTasks
from fivenines.embedded.config_resolver import ConfigResolver
from fivenines.embedded.discovering import Discovering
from fivenines.embedded.logs import LogFile
from fivenines.embedded.loop_thread import run_in_own_loop
from fivenines.embedded.programs import component_coroutine
from fivenines.embedded.reloading import Reloader
from fivenines.embedded.resolved import save, saved_settings
from fivenines.embedded.runtime import configure_logging, keep_heap_small, release_free_memory, tune_gc
from fivenines.embedded.sign_in import open_console_warnings
from fivenines.embedded.unreadable_logs import unreadable_logs
from fivenines.embedded.unusable_destinations import announcing_unusable_destinations
from fivenines.embedded.wiring import resolve_monitoring
from fivenines_core.io.full_disk import unless_disk_full
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.model.listening import ListenAddress, listener_url
from fivenines_core.wire.internal_problems import InternalProblemKind

PROGRAMS = ("canary.running.process", "cfa.process", "collector.process", "dashboards.console.app")


def log_file(state_dir: Path) -> Path:
    """Return the log file shared by all components; one rotated log is kept next to it."""
    return state_dir / "logs" / "fivenines.log"


@contextlib.asynccontextmanager
async def run_monitoring(reloader: Reloader, listen: ListenAddress | None = None) -> AsyncIterator[Config]:
    """Run all monitoring components for the duration of the block, and yield the resolved configuration.

    Raises :class:`~fivenines.embedded.preflight.StartupConflict` before anything starts. If a component fails to
    start, its error is raised in an ``ExceptionGroup``. One that fails later is restarted.
    """
    keep_heap_small(large_bytes=1024 * 1024)  # smaller arrays come and go too often for a system call each
    config = reloader.config
    state_dir = config.state_dir.resolve()
    with preflight.lock_state_dir(state_dir, listener_url(config.console.host, config.console.port)):
        preflight.check_ports(_with_gateway(config, listen))
        discovering = Discovering(reloader)
        resolved = _prepare_folder(reloader, discovering.join(config), state_dir)
        components = _MonitoringComponents(ConfigResolver(config, resolved, discovering.join), listen)
        for program in PROGRAMS:  # imported late, because most commands need none of them
            import_module(program)
        disable_created_metrics()  # type: ignore[no-untyped-call]  # they would double the size of /metrics
        tune_gc()
        async with (
            announcing_unusable_destinations(reloader),
            components.running(reloader),
            discovering.polling(partial(components.engine, reloader), partial(components.apply_discovered, reloader)),
            taking_backups(reloader, run_by_up=True),
        ):
            used_folder.remember_files(resolved)
            release_free_memory()
            yield resolved


def _prepare_folder(reloader: Reloader, joined: Config, state_dir: Path) -> Config:
    """Resolve the configuration against what the folder remembers, save it, and report what the folder has lost.

    ``joined`` is the reloader's configuration with the discovered services.
    """
    config, previous = reloader.config, saved_settings(state_dir)
    if problems := list(used_folder.reused_name_problems(config)):
        raise preflight.StartupConflict("\n".join(problems))
    secrets.ensure(state_dir)
    resolved = resolve_monitoring(keep_names(joined, previous), state_dir)
    configure_logging(LogFile(log_file(state_dir)))
    lost = list(used_folder.lost_files(resolved))
    for warning in (*rename_hints(config, previous), *lost):
        reloader.announce(f"warning: {warning}", failed=False)
    if lost:
        INTERNAL_PROBLEMS.report(InternalProblemKind.STATE_LOST, "up", ". ".join(lost))
    used_folder.make_private(resolved)
    with unless_disk_full("the settings for other commands"):
        used_folder.remember_renames(resolved)
        save(state_dir, config, resolved)
    return resolved


def _with_gateway(config: Config, listen: ListenAddress | None) -> tuple[ComponentSpec, ...]:
    """Return the monitoring components, and the gateway if it has an address, in startup order."""
    settings = gateway_settings(config, listen)
    components = list(monitoring_components(config))
    if settings.listen:
        components.append(gateway_component(settings.address))
    return tuple(sorted(components, key=lambda component: component.wave))


class _MonitoringComponents(ComponentTasks):
    """The components of ``up``, as a reload sees them."""

    followed = ("backup", "discover")

    restarts_components = True

    def __init__(self, resolver: ConfigResolver, listen: ListenAddress | None = None) -> None:
        super().__init__(listen)
        self._resolver = resolver

    def engine(self, reloader: Reloader) -> AlarmEngineClient:
        return AlarmEngineClient.from_config(self._resolver.resolve(reloader.config).cfa)

    async def apply_discovered(self, reloader: Reloader) -> list[str]:
        """Reload with the latest discovered services, and return the problems. It leaves the file's last outcome alone."""
        outcome = await reloader.apply_again(self)
        self._resolver.end_reload()
        release_free_memory()
        return list(outcome.problems)

    def resolve(self, config: Config) -> Config:
        if config.is_demo:
            raise ReloadRejected("services is empty; to watch nothing, stop fivenines")
        return self._resolver.resolve(config)

    def report(self, *, successful: bool) -> None:
        super().report(successful=successful)
        self._resolver.end_reload()
        release_free_memory()

    def problems(self, old: Config, new: Config) -> list[str]:  # noqa: ARG002
        return list(used_folder.reused_name_problems(new))

    def warnings(self, config: Config) -> list[str]:
        return [*change_warnings(config), *open_console_warnings(config), *unreadable_logs(config)]

    def components(self, config: Config) -> tuple[ComponentSpec, ...]:
        components = _with_gateway(config, self.listen)
        if config.canary.checks or config.canary.endpoints:
            return components
        # Without probes, only the services' own counters are read.
        return tuple(component for component in components if component.kind != "canary")

    def save(self, given: Config, resolved: Config) -> None:
        self._resolver.put_in_effect(given, resolved)
        used_folder.remember_renames(resolved)
        save(resolved.state_dir, given, resolved)

    async def run(
        self, component: ComponentSpec, config: Config, ready: asyncio.Event, live: LiveConfig | None
    ) -> None:
        async def run_component(started: asyncio.Event) -> None:
            await component_coroutine(component.kind, config, component.zone, started, live)

        if component.kind == "canary":
            # The alarm engine can block the shared loop with computation, which would make probes late.
            await run_in_own_loop(run_component, ready)
        else:
            await run_component(ready)
