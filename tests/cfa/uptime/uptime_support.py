"""Counts and recorded outages of the service shop, within two hours."""

from cfa.migrations.readers.traffic_outages import OldOutage
from cfa.services.part_reading import read_part_counts
from cfa.services.reading import read_shares
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.part_calculator import PartCalculator
from cfa.uptime.record import RecordedOutage, WatchedTime
from fivenines_core.model.inventory import Inventory, MonitoredCheck, MonitoredService
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.categories import Level, OperationClass, Outcome, Source
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.series import Series
from fivenines_core.wire.totals import sum_rows
from tests.cfa.migrations.old_outages import with_migrated

START, END = 1_800_000_000, 1_800_007_200


def row(interval, good, bad, **series):
    check = {"source": Source.CANARY, "level": Level.ATTEMPT, "operation": OperationClass.CHECK, "resource": "shop"}
    counts = {Outcome.SUCCESS: good, Outcome.SERVER_FAULT: bad}
    fields = check | {"check": "shop", "host": "host", "zone": "az1"} | series
    return IntervalRow(series=Series(**fields), start=START + 300 * interval, version=1, counts=counts)


ALWAYS = [(START, END)]
WATCHED = WatchedTime(ALWAYS, {"shop": ALWAYS}, {"shop": ALWAYS})


def servers(interval, good, bad, table="shop/acme", **series):
    return row(interval, good, bad, source=Source.SERVER, resource=table, check=None, **series)


def clients(interval, good, bad, table="shop/acme"):
    return row(interval, good, bad, source=Source.CUSTOMER, resource=table, check=None)


def outage(source, start, end, share=1.0, summary=None, **fields):
    """Return an outage of checks, or one of traffic as releases up to 0.4.0 recorded it."""
    stretches = (Stretch(START + start, START + end, share),)
    fields = {"id": f"{source} {start}", "incident": "i-1", "stretches": stretches} | fields
    if source != "checks":
        return OldOutage(service="shop", source=source, started_at=START + start, **fields)
    return RecordedOutage(service="shop", started_at=START + start, summary=summary or f"{share:.0%} failed", **fields)


def blip(start, end):
    return outage("checks", start, end, is_blip=True, incident=None)


def inventory_of(**settings):
    checks = {"shop": MonitoredCheck(id="shop", interval_seconds=1, timeout_seconds=1)}
    return Inventory({"shop": MonitoredService(name="shop", objective=0.999, checks=checks, **settings)})


async def timeline_of(rows=(), outages=(), *, watched=WATCHED, windows=(), exclusions=(), **settings):
    class Ledger:
        async def totals(self, kind, start, end, parts="all"):
            return sum_rows(kind, [each for each in rows if start <= each.start < end])

    record = with_migrated(UptimeRecord(watched=watched, windows=windows), outages)
    calculator = UptimeCalculator(inventory_of(**settings), record, END, exclusions)
    await read_shares(calculator, Ledger(), START, END)
    return calculator.timeline("shop")


async def parts_of(rows, outages=(), *, watched=WATCHED, windows=(), **settings):
    class Ledger:
        async def totals(self, kind, start, end, parts):
            inside = [each for each in rows if start <= each.start < end]
            of_parts = [each for each in inside if each.series.source is not Source.CANARY]
            return sum_rows(kind, inside if parts == "large" else of_parts)

    inventory = inventory_of(**{"part_labels": {"servers": "tenant", "clients": "tenant"}} | settings)
    calculator = UptimeCalculator(
        inventory, with_migrated(UptimeRecord(watched=watched, windows=windows), outages), END
    )
    await read_shares(calculator, Ledger(), START, END)
    return PartCalculator(
        calculator, await read_part_counts(Ledger(), calculator, ["shop"], START, END), "shop", (START, END)
    )
