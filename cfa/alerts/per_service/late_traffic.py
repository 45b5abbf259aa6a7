"""Keep counts that arrive late from raising an alert for something that is over and was dealt with (pure)."""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from cfa.alerts.per_service.monitor import ServiceMonitor
from cfa.detectors.traffic.model.report import TrafficFailure
from cfa.incidents.needs import TRAFFIC_RECONNECT_SECONDS
from fivenines_core.model.page_after import RECOVERY_SECONDS
from fivenines_core.model.spans import Span

SAME_START_SECONDS = 60.0
"""Traffic may show an outage this much sooner than a check that runs once a minute."""


class PastOutage(NamedTuple):
    """A time whose failed requests need no alert."""

    since: float
    until: float
    is_of_own_traffic: bool = False
    """True if it was dated by the service's own counts. Its times then have the same delay as those of a failure."""

    def explains(self, failure: TrafficFailure) -> bool:
        """Return whether all of a failure's requests may be from this time."""
        if self._contains(failure, delay_seconds=0.0):
            return True
        # A slow writer's requests are dated later than they were made, so its own times are tried too.
        return not self.is_of_own_traffic and self._contains(failure, failure.least_late_seconds)

    def _contains(self, failure: TrafficFailure, delay_seconds: float) -> bool:
        """Return whether a failure's first count ends after this time began, and its last begins before this ended."""
        return self.since <= failure.began_by - delay_seconds and failure.failed_after - delay_seconds <= self.until


def past_outages(own: ServiceMonitor, needed: Iterable[ServiceMonitor], muted: Iterable[Span]) -> list[PastOutage]:
    """Return a service's latest outages, those of the services that it needs, and the times of its ended mutes.

    ``own`` is the service's monitor. In a monitor, ``votes.history.announced`` has the outages of the checks that were
    not blips, and ``joint.last_outage`` is the latest page that involved traffic. The times are widened by margins,
    because requests may fail a little before and after the recorded outage.
    """
    spans = [(since, until + RECOVERY_SECONDS) for since, until in own.votes.history.announced[-1:]]
    for monitor in needed:
        spans += [(since, until + TRAFFIC_RECONNECT_SECONDS) for since, until in _latest_outages(monitor)]
    outages = [PastOutage(since - SAME_START_SECONDS, until) for since, until in (*spans, *muted)]
    if own.joint.last_outage:
        since, until = own.joint.last_outage
        outages.append(PastOutage(since - SAME_START_SECONDS, until + RECOVERY_SECONDS, is_of_own_traffic=True))
    # The latest blip of the checks counts too, because slow samples could make it look long enough to page. It gets no
    # margins: nobody was told of it, so it must not hide a failure just before or after it.
    blips = [PastOutage(*span) for span in own.votes.history.spans[-1:]]
    return outages + blips


def _latest_outages(monitor: ServiceMonitor) -> Iterator[Span]:
    yield from monitor.votes.history.announced[-1:]
    if monitor.joint.last_outage:
        yield monitor.joint.last_outage
