"""Say whose failed requests an excuse covers, and when (pure)."""

import glob
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from cfa.uptime.excuses import Excuse
from cfa.uptime.record import EVERY_CLIENT, FailingTime, RecordedOutage
from fivenines_core.model.spans import Span, union
from fivenines_core.wire.traffic import SOURCE_BY_NAME


class Mask(NamedTuple):
    """A time in which the failed requests within a ``scope`` do not count. A ``part`` narrows that to its own."""

    start: float
    end: float
    scope: tuple[tuple[str, str], ...] = ()
    part: str | None = None

    def until(self, at: float) -> Mask:
        """Return a copy that ends at this time at the latest."""
        return self._replace(end=min(self.end, at))

    @property
    def names_parts(self) -> bool:
        """True if it is limited to some tenants or routes."""
        return self.part is not None or "table" in dict(self.scope)

    @property
    def names_hosts(self) -> bool:
        """True if it is limited to some zones or hosts."""
        return any(key in ("zone", "host") for key, _ in self.scope)


def masks_of(excuse: Excuse, outages: Iterable[RecordedOutage], failing_times: Iterable[FailingTime]) -> list[Mask]:
    """Return the masks of an excuse.

    An excluded incident is masked only in the times in which it had failures, and only for the parts that had them.
    """
    scope = tuple(excuse.scope.items())
    if excuse.incident is None:
        return [Mask(excuse.start, excuse.end, scope)] if excuse.start < excuse.end else []

    masks = [Mask(each.started_at, each.ended_at, scope) for each in outages if each.incident == excuse.incident]
    for time in failing_times:
        if time.incident != excuse.incident or time.lone_client is not None:
            continue
        if time.parts:
            masks += [Mask(start, end, scope, part) for part, (start, end) in time.parts.items()]
        else:
            masks.append(Mask(time.started_at, time.ended_at, scope))
    return [mask.until(excuse.end) for mask in masks if mask.start < min(mask.end, excuse.end)]


def times_masked_for_all(masks: Iterable[Mask]) -> list[Span]:
    """Return the times of the masks that are limited to no part, zone, host or source."""
    return union((mask.start, mask.end) for mask in masks if not (mask.scope or mask.part))


def lone_client_masks(failing_times: Iterable[FailingTime]) -> Iterator[Mask]:
    """Yield the masks of the clients that failed alone. Their failures are not even listed as excused downtime."""
    for time in failing_times:
        if time.lone_client is not None:
            scope = {"vantage": SOURCE_BY_NAME[time.source].value}
            if time.lone_client != EVERY_CLIENT:
                scope["host"] = glob.escape(time.lone_client)
            yield Mask(time.started_at, time.ended_at, tuple(scope.items()))
