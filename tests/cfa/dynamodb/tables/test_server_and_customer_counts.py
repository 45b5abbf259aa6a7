"""Server and customer counts page once for a fault that no canary probes, and not for a transient one."""

import random
from collections.abc import Callable, Iterator
from dataclasses import replace

import pytest
from msgspec import structs

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import IncidentEvent
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading, Series
from tests.cfa.on_call import with_kinds
from tests.cfa.world import START, World, router_errors

Share = Callable[[str, int], float]


def servers(
    seconds: int, share: Share, *, tables: tuple[str, ...], rate: int = 20, scrape: int = 2
) -> Iterator[FeedEntry]:
    """Two servers that count ``rate`` requests a second of each table between them."""
    rng = random.Random(3)
    for second in range(scrape, seconds, scrape):
        for host in ("10.0.1.5:9090", "10.0.2.5:9090"):
            readings = []
            for table in tables:
                operation = OperationClass.CHECK if "/" in table else OperationClass.WRITE
                bad = sum(rng.random() < share(table, second) for _ in range(rate * scrape // 2))
                counts = {Outcome.SUCCESS: rate * scrape // 2 - bad, Outcome.SERVER_FAULT: bad}
                series = Series(source=Source.SERVER, host=host, zone="az1", operation=operation, resource=table)
                readings.append(Reading(series=series, at=int(START) + second, counts=counts))
            yield FeedEntry(
                cursor=1,
                received_at=START + second,
                host=host,
                zone="az1",
                source=Source.SERVER,
                readings=tuple(readings),
            )


def events_of(*feeds: Iterator[FeedEntry], evaluator: Evaluator | None = None) -> list[IncidentEvent]:
    """Evaluate the feeds together, and return the events."""
    evaluator = evaluator or Evaluator(CfaConfig())
    entries = sorted((entry for feed in feeds for entry in feed), key=lambda entry: entry.received_at)
    return [event for entry in entries for event in evaluator.step(entry) if event.reason != "figures"]


def a_third(of: str, since: int = 60, until: int = 200) -> Share:
    """A third of one table's requests fail for a while; one in 100,000 always does."""
    return lambda table, second: 1 / 3 if table == of and since <= second < until else 1e-5


@pytest.mark.slow
@pytest.mark.parametrize("failing", ["orders", "shop/checkout"])
def test_a_table_that_no_canary_probes_pages_by_name_and_resolves(failing: str) -> None:
    """A third of its requests fail, and it pages within a minute."""
    tables = ("orders", "sessions", "shop/checkout", "shop/search")
    events = events_of(servers(300, a_third(failing), tables=tables), World(scraping=False).run(300.0))
    assert [(event.event, kind) for event, kind in with_kinds(events)] == [
        ("opened", None),
        ("paged", "trigger"),
        ("closed", "resolve"),
    ]
    page, end = events[1], events[2]
    assert page.incident.scope == {"table": failing}
    assert failing in page.incident.summary.partition(";")[0]
    assert page.at <= START + 60 + 45
    assert START + 200 <= end.at <= START + 260


@pytest.mark.slow
@pytest.mark.parametrize(("every", "pages"), [(600, range(1)), (100, range(1, 4))])
def test_a_rare_failover_is_ignored_and_flapping_pages(every: int, pages: range) -> None:
    """Five seconds of failure every ten minutes send nothing.

    Every hundred seconds, they page a few times and then become one long incident.
    """
    share: Share = lambda _, second: 1.0 if second % every in range(58, 63) else 0.0  # noqa: E731
    events = events_of(servers(3000, share, tables=("orders",), rate=10))
    assert sum(event.event == "paged" for event in events) in pages


@pytest.mark.slow
def test_server_counts_of_a_probed_table_add_no_second_page() -> None:
    """Servers count the canaries' requests too."""
    assert events_of(servers(200, a_third("canary"), tables=("canary",)), World(scraping=False).run(200.0)) == []


def test_many_failing_routes_are_an_incident_of_their_service() -> None:
    """Nine routes of eleven fail together: the page names the service."""
    tables = (*(f"shop/route-{n}" for n in range(11)), "blog/home", "blog/feed")
    share: Share = lambda table, second: 0.5 if table.startswith("shop/route-") and second > 60 else 0.0  # noqa: E731
    pages = [event for event in events_of(servers(120, share, tables=tables)) if event.event == "paged"]
    assert [page.incident.scope for page in pages] == [{"service": "shop"}]


@pytest.mark.slow
def test_an_incident_survives_a_snapshot_and_a_clock_that_is_set_back() -> None:
    """It has one page and one resolution."""
    first = Evaluator(CfaConfig())
    feed = list(servers(400, a_third("orders"), tables=("orders", "sessions")))
    before = events_of(iter(one for one in feed if one.received_at < START + 150), evaluator=first)
    assert [event.event for event in before] == ["opened", "paged"]
    second, events = Evaluator.restore(CfaConfig(), first.snapshot()), []
    for entry in (one for one in feed if one.received_at >= START + 150):
        readings = tuple(Reading(series=one.series, at=one.at - 3600, counts=one.counts) for one in entry.readings)
        events += second.step(
            FeedEntry(
                cursor=1,
                received_at=entry.received_at - 3600,
                host=entry.host,
                zone="az1",
                source=entry.source,
                readings=readings,
            )
        )
    sent = [(e.event, kind) for e, kind in with_kinds(before + events) if kind or e.reason != "figures"]
    assert sent == [("opened", None), ("paged", "trigger"), ("closed", "resolve")]
    assert START + 200 <= events[-1].at + 3600 <= START + 260


@pytest.mark.slow
def test_an_old_outage_does_not_add_to_a_new_failover() -> None:
    """A quiet table fails briefly twice, six minutes apart, and nothing is sent."""
    share: Share = lambda _, second: 0.4 * (second in range(100, 110) or second in range(470, 490))  # noqa: E731
    assert events_of(servers(900, share, tables=("orders", "sessions"), rate=1)) == []


@pytest.mark.slow
def test_a_rarely_used_table_stays_down_until_a_request_succeeds() -> None:
    """Three requests an hour, all of which fail: one page, open for as long as they do."""

    def seldom() -> Iterator[FeedEntry]:
        for entry in servers(12 * 3600, lambda *_: 0.0, tables=("sessions",), rate=1, scrape=60):
            sessions = entry.readings[0]
            failed = replace(
                sessions, series=structs.replace(sessions.series, resource="archive"), counts={Outcome.SERVER_FAULT: 1}
            )
            is_due = entry.host.startswith("10.0.1.") and int(entry.received_at - START) % 1200 == 0
            yield structs.replace(entry, readings=(sessions, failed)) if is_due else entry

    opened, paged, *later = events_of(seldom())
    assert (opened.event, paged.event) == ("opened", "paged")
    assert later == []


@pytest.mark.slow
@pytest.mark.parametrize(("until", "own_page"), [(190, False), (330, True)])
def test_outages_in_a_row_explain_a_table_together(until: int, own_page: bool) -> None:
    """A table fails through the outages of two routers: it pages by itself only if it outlasts both."""
    world = World(scraping=False)
    router_errors(world, 30, 45, "az1-router-1")
    router_errors(world, 100, 90, "az2-router-1")
    share: Share = lambda table, second: 0.1 * (table == "orders" and 30 <= second < until)  # noqa: E731
    events = events_of(servers(until + 10, share, tables=("orders", "sessions")), world.run(until + 10))
    paged = [event.incident.scope for event in events if event.event == "paged"]
    assert paged == [{"router": "az1-router-1"}, {"router": "az2-router-1"}, *[{"table": "orders"}] * own_page]
