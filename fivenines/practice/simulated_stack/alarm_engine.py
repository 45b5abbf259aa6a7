"""Run the production alarm engine in a simulated drill, without HTTP and with fake page destinations (shell)."""

import asyncio
import time
from contextlib import AsyncExitStack
from typing import Any

import msgspec

from cfa.config import CfaConfig
from cfa.config.destinations import destinations_by_name
from cfa.deployments.mitigation.mitigator import CallHook
from cfa.feeds.port import Feed
from cfa.incidents.notification import Notification
from cfa.process import AlarmEngine, Ports, build
from cfa.state.database import EngineDatabase
from fivenines_core.io.private_files import IN_MEMORY
from fivenines_core.io.tasks import cancel_and_wait

DELIVERY_SECONDS = 0.02


class _FakeDestination:
    """A notification destination that accepts and discards everything."""

    refresh_seconds = None

    def __init__(self, name: str) -> None:
        self.name = name

    async def send(self, _notification: Notification, _now: float) -> None:
        """Accept the notification after a short delay."""
        await asyncio.sleep(DELIVERY_SECONDS)

    async def close(self) -> None:
        """Do nothing: there are no resources to release."""


class SimulatedAlarmEngine:
    """A running alarm engine with the query methods of :class:`fivenines.clients.alarm_engine.AlarmEngineClient`."""

    def __init__(self, database: EngineDatabase, engine: AlarmEngine, stack: AsyncExitStack) -> None:
        self._database, self._engine, self._stack = database, engine, stack
        self._running = asyncio.create_task(engine.run())

    @classmethod
    async def start(cls, config: CfaConfig, feed: Feed, call_hook: CallHook) -> SimulatedAlarmEngine:
        """Start an engine that reads ``feed``, without table counters, heartbeats, scheduled test pages or reports."""

        async def collectors(*_: object) -> Feed:
            return feed

        ports = Ports(
            collectors=collectors,
            destinations=lambda config: [_FakeDestination(name) for name in destinations_by_name(config.destinations)],
            internal_problems=lambda *_: {},  # the real disk and process are no part of a simulation
            call_hook=call_hook,
            clock=time.time,  # patched to virtual time by now, unlike the default in Ports
            monotonic=time.monotonic,
        )
        config = config.model_copy(
            update={"counters_feed": None, "heartbeat": None, "fire_drill": None, "report": None, "reports": ()}
        )
        config.data_dir.mkdir(parents=True, exist_ok=True)
        stack = AsyncExitStack()
        database = stack.enter_context(EngineDatabase(IN_MEMORY))
        return cls(database, await stack.enter_async_context(build(config, database, ports)), stack)

    async def stop(self) -> None:
        """Stop the engine and close its state store."""
        await cancel_and_wait(self._running)
        await self._stack.aclose()

    # --- queries ----------------------------------------------------------------------------------------------------

    def status_json(self) -> dict[str, Any]:
        """Return ``GET /v1/status``, with only the region's availability, which is all that a drill reads."""
        status: dict[str, Any] = msgspec.to_builtins(self._engine.api.compute_status(limit=1))
        return status

    def incidents_json(self, state: str = "all", since: float | None = None) -> list[dict[str, Any]]:
        """Return the incidents of ``GET /v1/incidents``."""
        return self._engine.api.current_incidents(self._database.incidents(since or 0.0), state, since or 0.0)

    def pages_json(self, since: float) -> list[dict[str, Any]]:
        """Return the pages of ``GET /v1/pages`` that have been delivered."""
        return [page for page in self._database.pages(since) if page["delivered_at"] is not None]

    def gate(self, query: dict[str, Any]) -> dict[str, Any]:
        """Return the deployment gate's decision, as ``GET /v1/gate`` does."""
        return self._engine.features.gate.evaluate(query)

    def mitigation(self) -> dict[str, Any]:
        """Return the response to ``GET /v1/mitigations``."""
        return self._engine.features.mitigator.view()
