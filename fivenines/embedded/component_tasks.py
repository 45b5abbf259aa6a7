"""Run components as asyncio tasks of this process, so that a reload can restart or update them one by one (shell)."""

import asyncio
import contextlib
from abc import abstractmethod
from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable
from functools import cached_property, partial

from canary.running.live_config import LiveConfig
from fivenines.config import Config
from fivenines.embedded.component_runner import ComponentRunner
from fivenines.embedded.component_specs import ComponentSpec
from fivenines.embedded.reloading import Reloader
from fivenines_core.io.handover import Handover
from fivenines_core.io.restarts import keep_running
from fivenines_core.io.tasks import wait_at_most
from fivenines_core.model.listening import ListenAddress
lazy from fivenines.embedded.gateway import EmbeddedGateway

READY_TIMEOUT_SECONDS = 10.0


class ComponentTasks(ComponentRunner):
    """Base class that runs each component as a task.

    A failure during startup is raised by :meth:`start`; after a later failure, the component is restarted if
    ``restarts_components``, and otherwise the :meth:`running` block ends. ``listen`` is the option ``--listen``.
    """

    restarts_components = False

    def __init__(self, listen: ListenAddress | None = None) -> None:
        self.listen = listen
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self._canaries: dict[str, LiveConfig] = {}
        self._handovers: defaultdict[str, Handover] = defaultdict(Handover)
        self._group = asyncio.TaskGroup()
        self._distributed: Config | None = None
        """The configuration from which the gateway last got the assignments of the joined locations."""

    @cached_property
    def _gateway(self) -> EmbeddedGateway:
        return EmbeddedGateway(self.listen)

    @abstractmethod
    async def run(
        self, component: ComponentSpec, config: Config, ready: asyncio.Event, live: LiveConfig | None
    ) -> None:
        """Run one component until it is cancelled, setting ``ready`` once it is ready. A canary follows ``live``."""

    @contextlib.asynccontextmanager
    async def running(self, reloader: Reloader) -> AsyncIterator[None]:
        """Run all components for the duration of the block; their errors are raised in an ``ExceptionGroup``."""
        config = self.resolve(reloader.config)
        async with self._group:
            try:
                for component in self.components(config):
                    await self.start(component, config)
                async with reloader.serving(self):
                    yield
            finally:
                for name in reversed(list(self._tasks)):  # stop the canaries before the collector
                    await self._cancel_and_wait(name)
                for handover in self._handovers.values():
                    await handover.close()

    async def start(self, component: ComponentSpec, config: Config) -> None:
        """Start a component and wait a limited time for it to be ready.

        A timeout is not an error: the component may be held up by the very outage that it has to report.
        """
        ready = asyncio.Event()
        # The two functions below read this flag when they are called, and it becomes True at the end of this method.
        # So a failure before then is raised here, and only a later one can lead to a restart.
        has_started = False
        if component.kind == "canary":
            self._canaries[component.name] = LiveConfig(config.canary)

        def work() -> Awaitable[None]:
            if component.kind != "gateway":
                return self.run(component, config, ready, self._canaries.get(component.name))
            # After a crash, the gateway starts again with the configuration that it last distributed.
            if not has_started:
                self._distributed = config
            return self._gateway.run(self._distributed or config, ready)

        def may_restart() -> bool:
            return has_started and self.restarts_components

        run_once = partial(self._handovers[component.name].run, work)
        task = self._tasks[component.name] = asyncio.create_task(keep_running(component.name, run_once, may_restart))
        task.add_done_callback(lambda _: ready.set())  # a failure ends the wait too
        await wait_at_most(READY_TIMEOUT_SECONDS, ready.wait())
        if task.done():
            self._tasks.pop(component.name).result()  # raises the component's error
        has_started = True
        self._group.create_task(_propagate_failure(task))

    async def stop(self, component: ComponentSpec) -> None:
        """Stop a component, if it is running, and wait for it to finish."""
        await self._cancel_and_wait(component.name)

    async def update(self, canary: ComponentSpec, config: Config) -> None:
        """Change the settings of a canary in place."""
        await self._canaries[canary.name].change(config.canary)

    async def distribute(self, resolved: Config) -> None:
        """Hand the new assignments to the gateway, if it runs here."""
        if "gateway" in self._tasks:
            self._distributed = resolved
            await self._gateway.publish(resolved)

    async def _cancel_and_wait(self, name: str) -> None:
        if task := self._tasks.get(name):
            if not task.cancelling():  # a second cancellation would cut its last writes short
                task.cancel()
            await asyncio.wait([task])
            del self._tasks[name]


async def _propagate_failure(task: asyncio.Task[None]) -> None:
    """Raise a component's error within the task group, which ends the ``running`` block.

    The shield keeps the group from cancelling all components at once, since ``running`` stops them in order.
    """
    await asyncio.shield(task)
