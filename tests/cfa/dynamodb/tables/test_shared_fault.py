"""Canaries, customers and servers see one fault: it pages once, and a table's own fault still pages."""

from collections.abc import Callable
from dataclasses import replace

import pytest
from msgspec import structs

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident
from fivenines_core.wire.categories import Level, Source
from fivenines_core.wire.series import FeedEntry
from tests.cfa.detectors.diagnosis.customer_calls import calls
from tests.cfa.world import START, World, endpoint_write_errors

pytestmark = pytest.mark.slow
WRITES = 20
ORDERS, FIPS = {"table": "orders"}, {"endpoint": "fips"}


def counted(source: Source, second: int, bad: int) -> FeedEntry:
    """One second of writes to the table ``orders``."""
    entry = calls(START + second, str(source), good=WRITES - bad, bad=bad, level=Level.ATTEMPT)
    readings = tuple(replace(r, series=structs.replace(r.series, source=source)) for r in entry.readings)
    return structs.replace(entry, source=source, readings=readings)


def pages(world: World, seconds: int, failures: dict[Source, Callable[[int], int]]) -> list[Incident]:
    """The incidents as they paged; ``failures`` gives each vantage's failed writes in a second."""
    counts = [counted(source, s, bad(s)) for s in range(5, seconds) for source, bad in failures.items()]
    evaluator = Evaluator(CfaConfig())
    entries = sorted([*world.run(seconds), *counts], key=lambda entry: entry.received_at)
    return [event.incident for entry in entries for event in evaluator.step(entry) if event.event == "paged"]


def with_failing_endpoint(fault_seconds: int, seconds: int, failures: Callable[[int], int]) -> list[Incident]:
    """All writes through one of four endpoints fail from second 10 on, which explains 5 of 20 writes."""
    world = World(scraping=False)
    endpoint_write_errors(world, 10, fault_seconds, "fips")
    return pages(world, seconds, {Source.SERVER: failures})


@pytest.mark.parametrize(("customers_fail", "side"), [(7, "both"), (0, "server")])
def test_side_names_every_source_that_counts_the_failures(customers_fail: int, side: str) -> None:
    failures = {Source.CUSTOMER: lambda s: customers_fail * (s >= 10), Source.SERVER: lambda s: 7 * (s >= 10)}
    assert [(page.scope, page.side) for page in pages(World(scraping=False), 60, failures)] == [(ORDERS, side)]


def test_a_fault_of_writes_explains_its_fraction_of_a_tables_writes() -> None:
    paged = with_failing_endpoint(60, 80, lambda s: 7 * (10 <= s < 70))
    assert [page.scope for page in paged] == [FIPS]


def test_a_table_that_gets_worse_pages_however_long_it_was_explained() -> None:
    paged = with_failing_endpoint(240, 230, lambda s: WRITES if s >= 180 else 5 * (s >= 10))
    assert [page.scope for page in paged] == [FIPS, ORDERS]


def test_a_table_that_goes_on_failing_after_its_cause_pages() -> None:
    paged = with_failing_endpoint(40, 170, lambda s: 5 * (s >= 10))
    assert [page.scope for page in paged] == [FIPS, ORDERS]
    assert paged[1].opened_at > START + 50
