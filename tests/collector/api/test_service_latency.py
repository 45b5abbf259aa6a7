"""The collector's histogram of each service's real requests."""

from collector.api.totals_page import TotalsCollector
from collector.ledger.running_totals import ExportTotals
from fivenines.config import parse
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.series import Reading, Series

SETTINGS = """
services:
  shop:
    slow: 300 ms
    counters: {scrape: "shop.example:80", total: t, bad: code="500", duration: t_seconds, part: tenant}
"""
UP_TO_THE_LIMIT = 8
"""The index of the bucket that ends at 500 ms, or at the shop's limit."""


def ten_requests(source: Source, resource: str, operation: OperationClass = OperationClass.CHECK) -> Reading:
    series = Series(source=source, host="one", zone="", operation=operation, resource=resource)
    latency = tuple(10 if index == UP_TO_THE_LIMIT else 0 for index in range(BUCKETS))
    return Reading(series=series, at=0, counts={Outcome.SUCCESS: 10}, latency=latency)


def test_tenants_are_added_up_under_the_true_bounds_without_probes_or_tables():
    totals = ExportTotals()
    readings = [
        ten_requests(Source.SERVER, "shop/acme"),
        ten_requests(Source.SERVER, "shop/birch"),
        ten_requests(Source.CUSTOMER, "shop/acme"),
        ten_requests(Source.CANARY, "shop"),
        ten_requests(Source.SERVER, "blog/requests"),
        ten_requests(Source.SERVER, "shop", OperationClass.WRITE),
    ]
    totals.add_readings(readings, untrusted=False)
    page = TotalsCollector(totals, parse(SETTINGS, "fivenines.yaml").collector.slow_ms_by_service)
    (family,) = (each for each in page.collect() if each.name == "service_request_duration_seconds")
    counts = {tuple(sample.labels.values()): sample.value for sample in family.samples}
    assert {labels: count for labels, count in counts.items() if labels[-1] in ("0.2", "0.3", "0.5")} == {
        ("shop", "servers", "0.2"): 0,
        ("shop", "servers", "0.3"): 20,
        ("shop", "clients", "0.2"): 0,
        ("shop", "clients", "0.3"): 10,
        ("blog", "servers", "0.2"): 0,
        ("blog", "servers", "0.5"): 10,
    }
