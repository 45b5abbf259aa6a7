"""Run one component alone in its process, with reload support, for ``fivenines COMPONENT run`` (shell)."""

import asyncio

from prometheus_client import disable_created_metrics

from fivenines.config import Config
from fivenines.embedded.part import coroutine_of, run, settle, until_stopped
from fivenines.embedded.part_tasks import PartTasks
from fivenines.embedded.parts import Part, watchers
from fivenines.embedded.reloading import Reloader


class _Single(PartTasks):
    def __init__(self, kind: str, zone: str | None, region: str | None) -> None:
        super().__init__()
        self.name = "-".join(filter(None, (kind, region, zone)))
        self._region = region
        self._part = Part(self.name, kind, zone, "", 0)

    def resolve(self, given: Config) -> Config:
        return given

    def parts(self, config: Config) -> tuple[Part, ...]:
        return (next((part for part in watchers(config) if part.name == self.name), self._part),)

    async def run(self, part: Part, config: Config, ready: asyncio.Event) -> None:
        if self._region is not None:
            config = config.model_copy(update={"cluster": config.cluster.in_region(self._region)})
        coroutine = coroutine_of(part.kind, config, part.zone, ready)
        settle()
        await coroutine


def serve(kind: str, reloader: Reloader, zone: str | None, region: str | None = None) -> None:
    """Run the component until it is stopped; its error is raised in an ``ExceptionGroup``."""

    async def main() -> None:
        reloader.catch_sighup()
        async with _Single(kind, zone, region).running(reloader):
            await asyncio.Event().wait()

    disable_created_metrics()  # type: ignore[no-untyped-call]  # they would double the size of /metrics
    run(until_stopped(main))
