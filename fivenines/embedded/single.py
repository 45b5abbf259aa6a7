"""Run one component alone in its process, with reload support, for ``fivenines COMPONENT run`` (shell)."""

import asyncio
import contextlib

from prometheus_client import disable_created_metrics

from canary.running.live_config import LiveConfig
from fivenines.config import Config
from fivenines.config.check_names import renamed_check_problems
from fivenines.embedded.backups import taking_backups
from fivenines.embedded.component_specs import ComponentSpec, gateway_component, gateway_settings, monitoring_components
from fivenines.embedded.component_tasks import ComponentTasks
from fivenines.embedded.config_files import place_of
from fivenines.embedded.programs import component_coroutine
from fivenines.embedded.reloading import Reloader
from fivenines.embedded.runtime import release_free_memory, run, run_until_stopped, tune_gc
from fivenines.embedded.sign_in import missing_tokens
from fivenines.embedded.supervision import Supervision
from fivenines.embedded.unusable_destinations import announcing_unusable_destinations
from fivenines_core.model.listening import ListenAddress


def discovery_problems(config: Config) -> list[str]:
    """Refuse ``discover``, because separate components would not agree on the services."""
    if config.discover is None:
        return []
    return [f"{place_of(config, 'discover')}: discover works only under `fivenines up`; remove it, or run that"]


class _SingleComponent(ComponentTasks):
    """A runner for exactly one component, with the configuration used as the user wrote it."""

    def __init__(self, kind: str, zone: str | None, region: str | None, listen: ListenAddress | None = None) -> None:
        super().__init__(listen)
        self.name = "-".join(filter(None, (kind, region, zone)))
        self._kind, self._region = kind, region
        self._default_spec = ComponentSpec(self.name, kind, zone, ready_url="", wave=0)
        """Stands for a component that ``monitoring_components`` does not list, such as a zone of the bundled store."""
        self.takes_backups = kind == "collector"
        self.followed = ("backup",) if self.takes_backups else ()

    def resolve(self, config: Config) -> Config:
        return config

    def report(self, *, successful: bool) -> None:
        super().report(successful=successful)
        release_free_memory()

    def problems(self, old: Config, new: Config) -> list[str]:
        # Components on different machines share only the file, so here the file alone must decide the checks' names.
        renamed = renamed_check_problems(old, new) if self._kind in ("canary", "cfa", "gateway") else []
        return [*renamed, *missing_tokens(new, (self._kind,)), *discovery_problems(new)]

    def components(self, config: Config) -> tuple[ComponentSpec, ...]:
        if self._kind == "gateway":
            return (gateway_component(gateway_settings(config, self.listen).address),)
        listed = (component for component in monitoring_components(config) if component.name == self.name)
        return (next(listed, self._default_spec),)

    async def run(
        self, component: ComponentSpec, config: Config, ready: asyncio.Event, live: LiveConfig | None
    ) -> None:
        if self._region is not None:
            config = config.model_copy(update={"cluster": config.cluster.in_region(self._region)})
        coroutine = component_coroutine(component.kind, config, component.zone, ready, live)
        tune_gc()
        await coroutine


def serve(
    kind: str, reloader: Reloader, zone: str | None, region: str | None = None, listen: ListenAddress | None = None
) -> None:
    """Run the component until it is stopped; its error is raised in an ``ExceptionGroup``."""

    async def main() -> None:
        reloader.catch_sighup()
        runner = _SingleComponent(kind, zone, region, listen)
        supervision = Supervision(runner.name, reloader.config.state_dir)
        backups = taking_backups(reloader, run_by_up=False) if runner.takes_backups else contextlib.nullcontext()
        destinations = announcing_unusable_destinations(reloader) if kind == "cfa" else contextlib.nullcontext()
        async with destinations, runner.running(reloader), backups, supervision.started():
            await asyncio.Event().wait()

    disable_created_metrics()  # type: ignore[no-untyped-call]  # they would double the size of /metrics
    run(run_until_stopped(main))
