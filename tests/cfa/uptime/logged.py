"""Requests with exact times, as a log has them, and the figures that they give."""

from collections import Counter
from typing import NamedTuple

import pytest

from cfa.services.part_reading import read_part_counts
from cfa.services.reading import read_shares
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.part_calculator import PartCalculator
from cfa.uptime.record import FailingTime, WatchedTime
from fivenines_core.wire.categories import OperationClass, Outcome
from fivenines_core.wire.series import Reading, Series
from fivenines_core.wire.traffic import SOURCE_BY_NAME
from tests.cfa.uptime.counted_ledger import CountedLedger
from tests.cfa.uptime.uptime_support import START, inventory_of

DAY = 86_400
ALL_DAY = [(START, START + DAY)]
WATCHED = WatchedTime(ALL_DAY, {"shop": ALL_DAY}, {"shop": ALL_DAY})


class Line(NamedTuple):
    """One request."""

    second: int
    tenant: str
    outcome: Outcome
    source: str = "servers"
    zone: str = "az1"


def good(tenant, seconds, **where):
    return [Line(second, tenant, Outcome.SUCCESS, **where) for second in seconds]


def failed(tenant, seconds, **where):
    return [Line(second, tenant, Outcome.SERVER_FAULT, **where) for second in seconds]


def steady(tenant, seconds, down=(), **where):
    """Return a request in each of these seconds. Those in ``down`` fail."""
    return good(tenant, set(seconds) - set(down), **where) + failed(tenant, set(seconds) & set(down), **where)


def failing_time(start, end, *parts, **fields):
    span = (START + start, START + end)
    fields = {"id": str(start), "source": "servers", "incident": "i-1", "parts": dict.fromkeys(parts, span)} | fields
    return FailingTime(service="shop", started_at=span[0], ended_at=span[1], **fields)


def ledger_of(lines, rows=()):
    readings = []
    for line, count in Counter(line._replace(second=line.second // 10 * 10) for line in lines).items():
        series = Series(
            source=SOURCE_BY_NAME[line.source],
            host=f"host-{line.zone}",
            zone=line.zone,
            operation=OperationClass.CHECK,
            resource=f"shop/{line.tenant}",
        )
        readings.append(Reading(series=series, at=START + line.second, counts={line.outcome: count}))
    return CountedLedger(readings, rows)


async def calculators(lines, *, outages=(), times=(), period=(0, DAY), rows=(), settings=None, **record):
    """Return the book of the service, and that of its tenants."""
    ledger = ledger_of(lines, rows)
    record = UptimeRecord(**{"watched": WATCHED} | record, failing_times={"shop": {each.id: each for each in times}})
    inventory = inventory_of(**{"part_labels": {"servers": "tenant"}} | (settings or {}))
    calculator = UptimeCalculator(inventory, record.with_outages(outages), START + DAY)
    period = (START + period[0], START + period[1])
    await read_shares(calculator, ledger, *period)
    return calculator, PartCalculator(
        calculator, await read_part_counts(ledger, calculator, ["shop"], *period), "shop", period
    )


async def timelines(lines, **options):
    """Return the timeline of the service, and that of each tenant."""
    calculator, parts = await calculators(lines, **options)
    return {"shop": calculator.timeline("shop")} | {part: parts.timeline(part) for part in parts.parts()}


async def downtime(lines, *, period=(0, DAY), **options):
    """Return everybody's downtime, and check that the rows add up to it."""
    span = (START + period[0], START + period[1])
    seconds = {}
    for name, timeline in (await timelines(lines, period=period, **options)).items():
        seconds[name] = timeline.uptime(*span, 0.999).downtime_seconds
        assert sum(row.downtime_seconds for row in timeline.rows(*span)) == pytest.approx(seconds[name], abs=0.002)
    return seconds
