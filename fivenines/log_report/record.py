"""Give a log the record that an alarm engine would have kept, with the times that the operator has given (pure)."""

from collections.abc import Iterable, Sequence
from math import inf
from typing import NamedTuple

from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.record import WatchedTime
from cfa.uptime.traffic_times import traffic_times
from collector.logs.interval_sums import IntervalSums
from fivenines_core.model.outage_id import outage_id
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.wire.part import Part, ServiceOrPart, WholeService, parts_among
from fivenines_core.wire.progress import LostTime
from fivenines_core.wire.recorded_times import RecordedKind, RecordedTime


class GivenTime(NamedTuple):
    """The value of ``--downtime``, ``--idle`` or ``--vouch``. Without a ``part``, it is for the whole service."""

    kind: RecordedKind
    span: Span
    part: str | None = None


def record_of(
    service: str, sums: IntervalSums, lost: Iterable[LostTime] = (), given: Iterable[GivenTime] = ()
) -> UptimeRecord:
    """Return what an alarm engine would have recorded, had it followed the log."""
    watched = _followed(service, sums)
    watched.receiving = [(-inf, inf)]  # no silence is due to a restart of fivenines
    watched.outside_log = [(-inf, sums.first_at), (sums.last_at, inf)]
    for time in lost:
        # A contract may take the log for either source.
        watched.lose(service, "clients", time)
        watched.lose(service, "servers", time)
    return UptimeRecord(watched=watched, recorded_times=[_as_recorded(each, service) for each in given])


def _followed(service: str, sums: IntervalSums) -> WatchedTime:
    with_lines = sums.with_lines()
    _, end_of_log = with_lines[-1]
    until = {service: end_of_log}
    return WatchedTime(traffic={service: with_lines}, logged_until=until, followed_until=until)


def _as_recorded(given: GivenTime, service: str) -> RecordedTime:
    start, end = given.span
    return RecordedTime(
        id=outage_id(WholeService(service), start, end),
        kind=given.kind,
        service=service if given.part is None else str(Part(service, given.part)),
        start=start,
        end=end,
        at=end,
        by="the operator",
        reason="given when this report was made",
    )


def watched_time(sums: IntervalSums) -> list[Span]:
    """Return the time that a log has watched."""
    service = ""  # the result does not depend on the name
    return traffic_times(_followed(service, sums), [service], intervals_with_counts=[]).watched


def given_downtime(given: Iterable[GivenTime], period: Span, names: Sequence[ServiceOrPart] = ()) -> list[Span]:
    """Return the downtime in a period that was given for the whole service, or for a part among these ``names``."""
    parts = {None, *(part.name for part in parts_among(names))}
    return clip(union(each.span for each in given if each.kind == "downtime" and each.part in parts), *period)
