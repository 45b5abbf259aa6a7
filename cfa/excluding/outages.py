"""List the outages of a service or a part (shell). This blocks the event loop, so it needs its own process."""

from collections.abc import Iterable, Iterator
from dataclasses import asdict

import msgspec

from cfa.config import CfaConfig
from cfa.reports.figures.failing_parts import with_failing_parts
from cfa.reports.generating.customers import read_lines
from cfa.reports.model.period import Period
from cfa.services.ledgers import LedgerSource
from cfa.services.part_reading import read_part_counts
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.gap_edges import overlapping
from cfa.uptime.part_calculator import divided_services
from cfa.uptime.service_gaps import unexplained_gaps
from fivenines_core.model.outage_id import OutageTime, outage_id, parse_outage_id
from fivenines_core.model.renames import Renames
from fivenines_core.wire.api_outages import Outage, Outages
from fivenines_core.wire.exclusion import IncidentExclusion
from fivenines_core.wire.part import ServiceOrPart, WholeService, parse_name
from fivenines_core.wire.recorded_times import RecordedTime


async def read_outages(
    asked: OutageTime, config: CfaConfig, record: UptimeRecord, ledger: LedgerSource, now: float
) -> Outages:
    """Return the outages in a time. Whole months are read, because a tenant that was idle may have been down too."""
    about, start, end = asked
    zone = config.report_zone
    first_month = Period.containing(start, "month", zone)
    last_month = Period.containing(end - 1, "month", zone)
    calculator = UptimeCalculator(config.inventory, record, now, await ledger.excluded_times())
    lines = await read_lines(calculator, ledger, Period.covering(first_month.start, last_month.end - 1, zone), [about])

    timeline = lines.timeline(about)
    rows = timeline.rows(start, end)
    has_parts = isinstance(about, WholeService) and about.service in divided_services(config.inventory)
    # A row with an incident names the parts that it hit. For the others, the parts are found from their counts.
    if has_parts and any(row.seen_by and not row.incident for row in rows):
        rows = list(with_failing_parts(rows, await read_part_counts(ledger, calculator, [about.service], start, end)))
    # A row of the kind "counted" holds scattered failures, which are summed and not listed.
    outages = [
        msgspec.convert(asdict(row) | {"id": outage_id(about, row.began_at, row.ended_at)}, Outage)
        for row in reversed(rows)
        if row.kind != "counted"
    ]
    objective = config.inventory.services[about.service].objective
    gaps = unexplained_gaps(calculator, timeline, (start, end), zone)
    return Outages(
        service=str(about),
        since=start,
        until=end,
        time_zone=zone,
        downtime_seconds=timeline.uptime(start, end, objective).downtime_seconds,
        scattered_seconds=sum(row.downtime_seconds for row in rows if row.kind == "counted"),
        outages=outages,
        exclusions=list(_exclusions(asked, outages, calculator)),
        gaps=list(gaps.likely),
        left_out_gaps=overlapping(gaps.likely, gaps.left_out),
        recorded=recorded_for(asked, record.recorded_times, config.inventory.renames),
        has_parts=has_parts,
    )


def recorded_for(asked: OutageTime, recorded: Iterable[RecordedTime], renames: Renames) -> list[RecordedTime]:
    """Return the records that concern a service or part in some time, the latest first and under their current names.

    An action for several services is returned whole, so that it can be undone at once from the page of any of them.
    """
    current = [msgspec.structs.replace(each, service=renames.name(each.service)) for each in recorded]
    own = [each for each in current if _is_related(each.about, asked.about)]
    during = {each for each in own if each.start < asked.end and asked.start < each.end}
    of_other_services = {each.action for each in current if each.about.service != asked.about.service}
    shared = of_other_services.intersection(each.action for each in during)
    return sorted((each for each in current if each in during or each.action in shared), key=lambda each: -each.start)


def _is_related(one: ServiceOrPart, other: ServiceOrPart) -> bool:
    """Return whether the two are the same, or one is a part of the other."""
    return one.covers(other) or other.covers(one)


def _exclusions(asked: OutageTime, outages: list[Outage], calculator: UptimeCalculator) -> Iterator[IncidentExclusion]:
    """Yield the exclusions that concern the service or part in the time that was asked for.

    ``exclusion.incident`` is the id of an incident or of an outage. An outage is matched by the times in its id,
    because late counts or a rename give the same outage another id.
    """
    for exclusion in calculator.record.excluded:
        if outage := parse_outage_id(exclusion.incident):
            is_during = outage.start < asked.end and asked.start < outage.end
        else:
            is_during = any(each.incident == exclusion.incident for each in outages)
        whom = parse_name(exclusion.service) if exclusion.service else asked.about
        if is_during and _is_related(calculator.inventory.renames.of(whom), asked.about):
            yield exclusion
