"""Look up how much of its budget a failing service had used before, so that its messages can say what is left (shell).

That needs the ledger. It is read while a failure waits for its page, which never waits for it.
"""

import asyncio
import contextlib
from collections.abc import Iterator

from cfa.engine.evaluator import Evaluator
from cfa.feeds.port import FeedUnavailable
from cfa.services.live import LiveUptime
from fivenines_core.model.inventory import BUDGET_SECONDS

POLL_SECONDS = 2.0


async def keep_earlier_downtime(evaluator: Evaluator, uptime: LiveUptime) -> None:
    """Keep the recorder's ``earlier_downtime`` current until cancelled."""
    looked_up: dict[str, float] = {}
    while True:
        await asyncio.sleep(POLL_SECONDS)
        with contextlib.suppress(FeedUnavailable):  # messages then name the whole budget
            looked_up = await look_up(evaluator, uptime, looked_up)


async def look_up(evaluator: Evaluator, uptime: LiveUptime, looked_up: dict[str, float]) -> dict[str, float]:
    """Return when each failing service began to fail, and look up the downtime before the starts that are new."""
    starts = dict(_starts_of_failures(evaluator))
    known = evaluator.recorder.earlier_downtime
    for service in known.keys() - starts.keys():
        del known[service]
    if new := starts.items() - looked_up.items():
        await uptime.read_ledger()
        calculator = uptime.calculator()
        for service, start in new:
            before = calculator.timeline(service).uptime(start - BUDGET_SECONDS, start, objective=1.0)
            # Outages are recorded in whole seconds, so a fraction of this one may lie before its start.
            known[service] = int(before.downtime_seconds or 0.0)
            await asyncio.sleep(0)  # the alarm engine shares this event loop
    return starts


def _starts_of_failures(evaluator: Evaluator) -> Iterator[tuple[str, float]]:
    """Yield the services that have an alert, or whose requests fail and may soon open one."""
    monitors = evaluator.alerts.monitors
    for service, monitor in monitors.known.items():
        if service in monitors.active or monitor.joint.failures:
            alerts = [alert for alert in monitor.alerts if alert.kind not in ("location", "standing", "silent")]
            starts = [alert.first_began_at for alert in alerts]
            starts += evaluator.alerts.current.pending_sources(service).values()
            if starts:
                yield service, min(starts)
