"""Look up which parts of a failing service are over their budget, so that its messages can say so (shell).

The engine holds no 30-day figures of parts. They are read while a failure waits for its page, which never waits for them.
"""

import asyncio
from collections.abc import Callable
from math import inf

from cfa.engine.evaluator import Evaluator
from cfa.services.live_parts import LiveParts
from cfa.uptime.part_calculator import divided_services

POLL_SECONDS = 5.0
RENEW_SECONDS = 30.0
"""An outage may use up what earlier ones have left. With thousands of parts, ``LiveParts`` rests for longer."""


class OverBudgetReader:
    """A background task that keeps the recorder's ``parts_over_budget`` current for the services that fail."""

    def __init__(self, evaluator: Evaluator, parts_of: Callable[[str], LiveParts]) -> None:
        self._evaluator = evaluator
        self._parts_of = parts_of
        self._read_at = dict.fromkeys(divided_services(evaluator.config.inventory), -inf)

    async def run(self) -> None:
        """Poll until cancelled."""
        while True:
            await asyncio.sleep(POLL_SECONDS)
            await self.poll(asyncio.get_running_loop().time())

    async def poll(self, now: float) -> None:
        """Read the figures that are due at this monotonic time."""
        alerts = self._evaluator.alerts
        known = self._evaluator.recorder.parts_over_budget
        for service, read_at in self._read_at.items():
            if now - read_at < RENEW_SECONDS:
                continue
            if not alerts.current.pending_sources(service) and not alerts.traffic.incident_of(service):
                known.pop(service, None)
                continue
            self._read_at[service] = now
            parts = self._parts_of(service)
            await parts.renew()
            if parts.latest:
                known[service] = {each.part for each in parts.latest.lines if (each.downtime_budget_remaining or 0) < 0}
