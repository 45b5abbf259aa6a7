"""Set apart the outages of traffic that releases up to 0.4.0 recorded, and give them failing times (shell)."""

import sqlite3
from collections import defaultdict
from collections.abc import Iterator, Sequence

import msgspec

from cfa.migrations.readers.traffic_outages import OldOutage
from cfa.state.outage_rows import save_failing_times
from cfa.uptime.record import EVERY_CLIENT, FailingTime
from fivenines_core.model.spans import Span, union


def move_traffic_outages(database: sqlite3.Connection) -> None:
    """Leave only those of checks in ``outages``. An open outage of traffic ends with the downtime that it has so far."""
    by_service = defaultdict(list)
    for (body,) in database.execute("SELECT CAST(body AS BLOB) FROM outages"):
        outage = msgspec.json.decode(body, type=OldOutage)
        by_service[outage.service].append(outage)

    copy = "INSERT OR REPLACE INTO traffic_outages SELECT id, ?, ended_at, body FROM outages WHERE id = ?"
    for outages in by_service.values():
        for outage in outages:
            if outage.source != "checks":
                save_failing_times(database, _failing_times_of(outage, outages))
                database.execute(copy, (outage.service, outage.id))
    database.execute("DELETE FROM outages WHERE id IN (SELECT id FROM traffic_outages)")


def _failing_times_of(outage: OldOutage, of_service: Sequence[OldOutage]) -> Iterator[FailingTime]:
    assert outage.source != "checks"
    # A lone client's failure was recorded with a share of 0, and without the client's name.
    for number, (start, end) in enumerate(union(each.span for each in outage.stretches if not each.share)):
        yield FailingTime(
            id=f"{outage.id} {number}",
            service=outage.service,
            source=outage.source,
            started_at=start,
            ended_at=end,
            lone_client=EVERY_CLIENT,
        )
    if outage.seconds and not outage.is_blip:
        yield FailingTime(
            id=outage.id,
            service=outage.service,
            source=outage.source,
            started_at=outage.started_at,
            ended_at=outage.ended_at,
            incident=outage.incident,
            share=outage.seconds / (outage.ended_at - outage.started_at),
            parts=_parts_of(outage, of_service),
        )


def _parts_of(outage: OldOutage, of_service: Sequence[OldOutage]) -> dict[str, Span]:
    """Return the parts to which an outage was limited, each with its time, or nothing if it hit everybody.

    If its source cannot tell parts apart, they are taken from the simultaneous outages of a source that can.
    """
    with_parts = [outage]
    if not outage.knows_parts:
        simultaneous = (
            each for each in of_service if each.started_at < outage.ended_at and outage.started_at < each.ended_at
        )
        with_parts = [each for each in simultaneous if each.knows_parts]
    if not all(each.is_limited_to_parts or "table" in each.scope for each in with_parts):
        return {}
    return {
        part: (stretches[0].start, stretches[-1].end)
        for each in with_parts
        for part, stretches in each.parts.items()
        if stretches
    }
