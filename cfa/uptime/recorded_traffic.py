"""Declare how uptime asks for the outages of traffic whose downtime is fixed, and does not follow from counts (pure).

The engine records no such outage, so most installations have none. :mod:`cfa.migrations.readers.traffic_outages`
implements this for those that a migration has kept.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Protocol

from cfa.uptime.requests.counts import Requests
from fivenines_core.model.spans import Span, Stretch
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.traffic import TrafficSource


class RecordedTraffic(Protocol):
    """One service's outages at one source. A ``part`` of None stands for the whole service."""

    def parts_in(self, period: Span) -> Iterable[str]:
        """Return the parts that have downtime in a period."""

    def stretches(self, part: str | None, incident: str | None = None, since: float = NEVER) -> Iterable[Stretch]:
        """Return the downtime of the outages that lasted until ``since`` or later, in one ``incident`` or in any."""

    def applied_to(
        self, counted: Requests, part: str | None, readable: Sequence[Span], read_back: Sequence[Span], kept_from: float
    ) -> Requests:
        """Return the ``counted`` requests, changed so that the rules arrive at the downtime of these outages.

        The outages are ignored in the times that were ``read_back`` from a log or Prometheus, where the counts are
        used instead. The ledger's counts before ``kept_from`` have expired.
        """


type TrafficByService = Mapping[str, Mapping[TrafficSource, RecordedTraffic]]
"""By the current name of a service, and by source."""
