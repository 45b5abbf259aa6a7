"""The simulated alarm engine: the production one, asked without HTTP, with destinations that take every page (shell)."""

import asyncio
import time
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

from cfa.config import CfaConfig
from cfa.config.destinations import named
from cfa.deployments.mitigation.mitigator import CallHook
from cfa.engine.state.database import StateStore
from cfa.feeds.port import Feed
from cfa.incidents.notification import Notification
from cfa.process import AlarmEngine, Ports, build

DELIVERY_SECONDS = 0.02


class _Destination:
    """Somebody who takes whatever is sent."""

    refresh_seconds = None

    def __init__(self, name: str) -> None:
        self.name = name

    async def send(self, _notification: Notification, _now: float) -> None:
        """See the port."""
        await asyncio.sleep(DELIVERY_SECONDS)

    async def close(self) -> None:
        """Nothing is held."""


class SimulatedJudgement:
    """One alarm engine. Its questions are those of :class:`fivenines.clients.alarm_engine.JudgementClient`."""

    def __init__(self, store: StateStore, built: AlarmEngine, stack: AsyncExitStack) -> None:
        self._store, self._built, self._stack = store, built, stack
        self._running = asyncio.create_task(built.run())

    @classmethod
    async def start(cls, config: CfaConfig, feed: Feed, call_hook: CallHook) -> "SimulatedJudgement":
        """An engine at this feed. Counters of tables, signs of life, scheduled test pages and reports are no part of a drill."""

        async def collectors(*_: object) -> Feed:
            return feed

        ports = Ports(
            collectors=collectors,
            destinations=lambda config: [_Destination(name) for name in named(config.destinations)],
            call_hook=call_hook,
            clock=time.time,  # virtual by now, which the port's default is not
            monotonic=time.monotonic,
        )
        config = config.model_copy(
            update={"counters_feed": None, "heartbeat": None, "fire_drill": None, "report": None}
        )
        config.data_dir.mkdir(parents=True, exist_ok=True)
        stack = AsyncExitStack()
        store = stack.enter_context(StateStore(Path(":memory:")))
        return cls(store, await stack.enter_async_context(build(config, store, ports)), stack)

    async def stop(self) -> None:
        """End it."""
        self._running.cancel()
        await asyncio.gather(self._running, return_exceptions=True)
        await self._stack.aclose()

    # --- what can be asked --------------------------------------------------------------------------------------------------

    def status(self) -> dict[str, Any]:
        """``GET /v1/status``; of its availability a drill reads only the region's."""
        return self._built.api.compute_status(most=1)

    def incidents(self, state: str = "all", since: float | None = None) -> list[dict[str, Any]]:
        """``GET /v1/incidents``."""
        return self._built.api.current_incidents(self._store.incidents(since or 0.0), state, since or 0.0)

    def pages(self, since: float) -> list[dict[str, Any]]:
        """``GET /v1/pages``, as far as somebody has them."""
        return [page for page in self._store.pages(since) if page["delivered_at"] is not None]

    def gate(self, query: dict[str, Any]) -> dict[str, Any]:
        """``GET /v1/gate``."""
        return self._built.api.gate.answer(query)

    def mitigation(self) -> dict[str, Any]:
        """``GET /v1/mitigations``."""
        return self._built.mitigator.view()

    def mitigations(self) -> list[dict[str, Any]]:
        """What was done about incidents by itself, newest first."""
        return list(self.mitigation()["actions"])
