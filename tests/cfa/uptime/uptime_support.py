"""Counts and recorded outages of the service shop, within two hours."""

from cfa.uptime.record import RecordedOutage, WatchedTime
from fivenines_core.model.inventory import Inventory, MonitoredCheck, MonitoredService
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.observation import Level, OperationClass, Outcome, Vantage
from fivenines_core.wire.series import Series

START, END = 1_800_000_000, 1_800_007_200


def row(interval, good, bad, **series):
    check = {"vantage": Vantage.CANARY, "level": Level.ATTEMPT, "operation": OperationClass.CHECK, "table": "shop"}
    counts = {Outcome.SUCCESS: good, Outcome.SERVER_FAULT: bad}
    fields = check | {"endpoint": "shop", "host": "host", "zone": "az1"} | series
    return IntervalRow(series=Series(**fields), start=START + 300 * interval, version=1, counts=counts)


ALWAYS = [(START, END)]
WATCHED = WatchedTime(ALWAYS, {"shop": ALWAYS}, {"shop": ALWAYS})


def servers(interval, good, bad, table="shop/acme", **series):
    return row(interval, good, bad, vantage=Vantage.SERVER, table=table, endpoint=None, **series)


def clients(interval, good, bad, table="shop/acme"):
    return row(interval, good, bad, vantage=Vantage.CUSTOMER, table=table, endpoint=None)


def outage(source, start, end, share=1.0, **fields):
    stretches = (Stretch(START + start, START + end, share),)
    fields = {"id": f"{source} {start}", "incident": "i-1", "summary": f"{share:.0%} failed"} | fields
    return RecordedOutage(service="shop", source=source, started_at=START + start, stretches=stretches, **fields)


def blip(start, end):
    return outage("checks", start, end, is_blip=True, incident=None)


def inventory_of(**settings):
    checks = {"shop": MonitoredCheck(id="shop", interval_seconds=1, timeout_seconds=1)}
    return Inventory({"shop": MonitoredService(name="shop", objective=0.999, checks=checks, **settings)})
