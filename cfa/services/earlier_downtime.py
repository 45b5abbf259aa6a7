"""Look up what a failing service's account has spent besides that failure, so that messages can say what is left (shell).

That needs the ledger. It is first read while a failure waits for its page, which never waits for it.
"""

import asyncio
import contextlib
from collections.abc import Iterable, Iterator

from cfa.alerts.model.alert import Alert
from cfa.alerts.per_service.alert_figures import figures_of
from cfa.budgets.availability import span_of
from cfa.engine.evaluator import Evaluator
from cfa.feeds.port import FeedUnavailable
from cfa.services.live import LiveUptime
from cfa.uptime.calculator import UptimeCalculator

POLL_SECONDS = 2.0
RENEW_SECONDS = 30.0
"""An exclusion, the window's turn and failures outside the alert all change what is left while it goes on."""


async def keep_earlier_downtime(evaluator: Evaluator, uptime: LiveUptime) -> None:
    """Keep the recorder's ``earlier_downtime`` current until cancelled."""
    looked_up: dict[str, float] = {}
    while True:
        for _ in range(round(RENEW_SECONDS / POLL_SECONDS)):
            await asyncio.sleep(POLL_SECONDS)
            with contextlib.suppress(FeedUnavailable):  # messages then name the whole budget
                looked_up = await look_up(evaluator, uptime, looked_up)
        looked_up = {}


async def look_up(evaluator: Evaluator, uptime: LiveUptime, looked_up: dict[str, float]) -> dict[str, float]:
    """Return when each failing service began to fail, and look up the accounts of those whose starts are new."""
    starts = dict(_starts_of_failures(evaluator))
    known = evaluator.recorder.earlier_downtime
    for service in known.keys() - starts.keys():
        del known[service]
    if new := starts.items() - looked_up.items():
        await uptime.read_ledger()
        calculator = uptime.calculator()
        for service, start in new:
            # Outages are recorded in whole seconds, so a fraction of this one may seem to be other downtime.
            known[service] = max(0, int(_other_downtime(evaluator, calculator, service, start)))
            await asyncio.sleep(0)  # the alarm engine shares this event loop
    return starts


def _other_downtime(evaluator: Evaluator, calculator: UptimeCalculator, service: str, began_at: float) -> float:
    """Return what the account has spent, less the cost that the service's messages give for its failure."""
    start, end = span_of(calculator, service)
    timeline = calculator.timeline(service)
    monitor = evaluator.alerts.monitors.of(service)
    costs = [
        figures_of(alert, monitor, evaluator.recorder, evaluator.at).downtime_seconds
        for alert in _outages(monitor.alerts)
    ]
    if not costs:  # no alert has counted this failure yet
        return timeline.downtime_in(start, max(start, began_at))
    return timeline.downtime_in(start, end) - max(costs)


def _starts_of_failures(evaluator: Evaluator) -> Iterator[tuple[str, float]]:
    """Yield the services that have an alert, or whose requests fail and may soon open one."""
    monitors = evaluator.alerts.monitors
    for service, monitor in monitors.known.items():
        if service in monitors.active or monitor.joint.failures:
            starts = [alert.first_began_at for alert in _outages(monitor.alerts)]
            starts += evaluator.alerts.current.pending_sources(service).values()
            if starts:
                yield service, min(starts)


def _outages(alerts: Iterable[Alert]) -> list[Alert]:
    return [alert for alert in alerts if alert.kind not in ("location", "standing", "silent", "slow")]
