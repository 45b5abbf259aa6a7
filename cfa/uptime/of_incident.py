"""Pick an incident's outages out of the uptime's rows, for its services and for each of their parts (pure).

These are the rows that reports and status pages add up, so an incident's figures cannot differ from theirs.
"""

from collections.abc import Iterator, Sequence

import msgspec

from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.part_calculator import PartCalculator
from cfa.uptime.rows import DowntimeRow
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.wire.api_incidents import HitPart, IncidentOutage


def outages_of(calculator: UptimeCalculator, incident: str, service: str) -> list[IncidentOutage]:
    """Return a service's outages in an incident, the oldest first."""
    rows = calculator.timeline(service).outage_rows(calculator.record.since, calculator.at + 1)
    own = [row for row in rows if row.incident == incident]
    return msgspec.convert(own, list[IncidentOutage], from_attributes=True)


def times_of(outages: Sequence[IncidentOutage]) -> list[Span]:
    """Return the times in which any of these outages went on."""
    return union((outage.began_at, outage.ended_at) for outage in outages)


def hit_parts(parts: PartCalculator, incident: str, outages: Sequence[IncidentOutage]) -> Iterator[HitPart | None]:
    """Yield for each part of a service what its ``outages`` have cost that part, or None if they spared it."""
    times = times_of(outages)

    def belongs(row: DowntimeRow) -> bool:
        # A small tenant may have failed from the start, although the alert never named it.
        is_unclaimed = row.incident is None and row.kind == "outage"
        return row.incident == incident or (is_unclaimed and bool(clip(times, row.began_at, row.ended_at)))

    for part, timeline in parts.timelines():
        rows = list(filter(belongs, timeline.outage_rows(*parts.period)))
        if not rows:
            yield None
            continue
        yield HitPart(
            service=timeline.service,
            label=parts.label_of(part),
            part=part,
            began_at=rows[0].began_at,
            ended_at=max(row.ended_at for row in rows),
            duration_seconds=sum(row.ended_at - row.began_at for row in rows),
            failed_requests=sum(row.failed_requests for row in rows),
            downtime_seconds=round(sum(row.downtime_seconds for row in rows), 3),
            excused_seconds=round(sum(row.planned_downtime_seconds + row.excluded_downtime_seconds for row in rows), 3),
        )
