"""Remember which requests have been dealt with, so that they count towards no further page or ticket (pure)."""

from collections.abc import Collection

import msgspec
import numpy as np

from cfa.detectors.traffic.counts.history import Count, CountHistory
from cfa.detectors.traffic.model.count_table import Array, CountTable
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.model.spans import Span, clip
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.marks import Timestamp


class Settled(msgspec.Struct, omit_defaults=True):
    """A time whose requests have been dealt with.

    They are those of the ``lone_client`` if it is set, or else those of the ``parts``. With neither, it was an outage
    of the whole, and they are those of all parts but the ``spared`` ones.
    """

    since: Timestamp
    until: Timestamp
    parts: set[str] = set()
    spared: set[str] = set()
    lone_client: str = ""


class SettledTimes(msgspec.Struct):
    """The settled times of one source's last day."""

    times: list[Settled] = []

    def unsettled(self, history: CountHistory, still_failing: Collection[str]) -> CountTable:
        """Return all counts, without the requests of those that reach into a settled time.

        An outage of the whole settles nothing for the parts that are ``still_failing`` by themselves.
        """
        table = history.table()
        for time in self.times:
            is_inside = (table.since < time.until) & (time.since < table.until)
            if time.lone_client:
                is_inside &= is_own_problem(table, time.lone_client)
                is_settled = ~history.mask([])  # all parts
            elif time.parts:
                is_settled = history.mask(time.parts)
            else:
                is_settled = ~history.mask([*time.spared, *still_failing])
            for numbers in (table.requests, table.failed, table.refused):
                numbers[np.ix_(is_inside, is_settled)] = 0
        return table

    def touches(self, part: str, span: Span) -> bool:
        """Return whether a time overlaps an outage of the whole or of a part."""
        own = [time for time in self.times if not time.lone_client and (not time.parts or part in time.parts)]
        return bool(clip([(time.since, time.until) for time in own], *span))

    def is_of_lone_client(self, count: Count) -> bool:
        """Return whether a count is a lone client's own problem. So are those that arrive for the next tick."""
        own = (time for time in self.times if time.lone_client and time.lone_client == count.origin.client)
        is_inside = any(time.since < count.until and count.since <= time.until + TICK_SECONDS for time in own)
        return is_inside and not count.origin.was_answered

    def forget_old(self, latest: float) -> None:
        """Forget the times whose counts are gone."""
        self.times = [time for time in self.times if latest - time.until < DAY_SECONDS]


def is_own_problem(table: CountTable, client: str) -> Array:
    """Return for each count whether it is that of a client, and its failures have not reached the service."""
    return table.of_origins(lambda origin: origin.client == client and not origin.was_answered).astype(bool)
