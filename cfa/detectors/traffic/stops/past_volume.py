"""Work out the volume of each source from the ledger's intervals (pure)."""

from collections import Counter, defaultdict
from collections.abc import Sequence

from cfa.statistics.counting import good_and_bad, is_counted
from fivenines_core.model.renames import Renames
from fivenines_core.model.resources import service_of_key
from fivenines_core.model.spans import Span
from fivenines_core.wire.categories import Source
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of, whole_intervals
from fivenines_core.wire.totals import Totals
from fivenines_core.wire.traffic import SOURCE_BY_NAME, TrafficSource


class PastVolumes:
    """The good requests of each service, by who has counted them and by the start of their interval."""

    def __init__(self, renames: Renames) -> None:
        self._renames = renames
        self._requests: dict[tuple[str, Source], Counter[int]] = defaultdict(Counter)

    def add(self, totals: Totals) -> None:
        """Add totals from which our own probes have been taken off."""
        if not totals.keys:
            return
        requests, _ = good_and_bad(totals)
        for key, rows in zip(totals.keys, totals.rows_by_key(), strict=True):
            if key.source is not Source.CANARY and is_counted(key):
                own = self._requests[self._renames.name(service_of_key(key) or ""), key.source]
                own.update(dict(zip(totals.start[rows].tolist(), requests[rows].tolist(), strict=True)))

    def of(self, service: str, source: TrafficSource, ordinary: Sequence[Span]) -> dict[int, int]:
        """Return a source's requests in the intervals that lie in ``ordinary`` times, after its first count."""
        requests = self._requests[service, SOURCE_BY_NAME[source]]
        if not requests:
            return {}
        # The source may have begun in the middle of its first interval.
        began_by = min(requests) + INTERVAL_SECONDS
        known = {}
        for since, until in ordinary:
            _, first = whole_intervals(since, since)  # this rounds ``since`` up to the start of an interval
            for start in range(max(int(first), began_by), interval_of(until), INTERVAL_SECONDS):
                known[start] = requests[start]
        return known
