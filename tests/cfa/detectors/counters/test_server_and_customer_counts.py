"""Server and customer counts page once for a fault that no canary probes, and not for a transient one."""

import random
from collections.abc import Callable, Iterator
from dataclasses import replace

import pytest

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import IncidentEvent
from fivenines_core.wire.observation import OperationClass, Outcome, Vantage
from fivenines_core.wire.series import FeedEntry, Reading, Series
from tests.cfa.on_call import with_kinds
from tests.cfa.world import START, World, router_errors

Share = Callable[[str, int], float]


def servers(
    seconds: int, share: Share, *, tables: tuple[str, ...], rate: int = 20, scrape: int = 2
) -> Iterator[FeedEntry]:
    """Two servers that count ``rate`` requests a second of each table between them."""
    dice = random.Random(3)
    for second in range(scrape, seconds, scrape):
        for host in ("10.0.1.5:9090", "10.0.2.5:9090"):
            readings = []
            for table in tables:
                operation = OperationClass.CHECK if "/" in table else OperationClass.WRITE
                bad = sum(dice.random() < share(table, second) for _ in range(rate * scrape // 2))
                counts = {Outcome.SUCCESS: rate * scrape // 2 - bad, Outcome.SERVER_FAULT: bad}
                series = Series(vantage=Vantage.SERVER, host=host, zone="az1", operation=operation, table=table)
                readings.append(Reading(series=series, at=int(START) + second, counts=counts))
            yield FeedEntry(
                cursor=1,
                received_at=START + second,
                host=host,
                zone="az1",
                vantage=Vantage.SERVER,
                readings=tuple(readings),
            )


def judged(*feeds: Iterator[FeedEntry], judgement: Evaluator | None = None) -> list[IncidentEvent]:
    """What is said of the feeds together."""
    judgement = judgement or Evaluator(CfaConfig())
    entries = sorted((entry for feed in feeds for entry in feed), key=lambda entry: entry.received_at)
    return [event for entry in entries for event in judgement.step(entry) if event.reason != "figures"]


def a_third(of: str, since: int = 60, until: int = 200) -> Share:
    """A third of one table's requests fail for a while; one in 100,000 always does."""
    return lambda table, second: 1 / 3 if table == of and since <= second < until else 1e-5


@pytest.mark.slow
@pytest.mark.parametrize("failing", ["orders", "shop/checkout"])
def test_what_no_canary_asks_pages_by_its_name_while_it_fails(failing: str) -> None:
    """A third of its requests fail: one page within a minute, open until it is over, and its end is told."""
    tables = ("orders", "sessions", "shop/checkout", "shop/search")
    events = judged(servers(300, a_third(failing), tables=tables), World(scraping=False).run(300.0))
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
def test_a_fail_over_heals_itself_and_flapping_does_not(every: int, pages: range) -> None:
    """All requests of five seconds fail: every ten minutes nobody hears of it, every hundred seconds it pages a few times and is then one long incident."""
    share: Share = lambda _, second: 1.0 if second % every in range(58, 63) else 0.0  # noqa: E731
    events = judged(servers(3000, share, tables=("orders",), rate=10))
    assert sum(event.event == "paged" for event in events) in pages


@pytest.mark.slow
def test_what_canaries_ask_is_theirs_to_judge() -> None:
    """Servers count the canaries' requests, too: one fault, one page."""
    assert judged(servers(200, a_third("canary"), tables=("canary",)), World(scraping=False).run(200.0)) == []


def test_many_parts_of_a_service_are_the_service() -> None:
    """Nine routes of eleven fail together: the page names the service."""
    tables = (*(f"shop/route-{n}" for n in range(11)), "blog/home", "blog/feed")
    share: Share = lambda table, second: 0.5 if table.startswith("shop/route-") and second > 60 else 0.0  # noqa: E731
    pages = [event for event in judged(servers(120, share, tables=tables)) if event.event == "paged"]
    assert [page.incident.scope for page in pages] == [{"service": "shop"}]


def test_a_fault_goes_on_through_a_snapshot_and_a_clock_that_was_set_back() -> None:
    """The page is told once, and its end when it is over, by the clock of then."""
    first = Evaluator(CfaConfig())
    feed = list(servers(400, a_third("orders"), tables=("orders", "sessions")))
    before = judged(iter(one for one in feed if one.received_at < START + 150), judgement=first)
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
                vantage=entry.vantage,
                readings=readings,
            )
        )
    told = [(e.event, kind) for e, kind in with_kinds(before + events) if kind or e.reason != "figures"]
    assert told == [("opened", None), ("paged", "trigger"), ("closed", "resolve")]
    assert START + 200 <= events[-1].at + 3600 <= START + 260


def test_an_old_outage_is_no_part_of_a_new_fail_over() -> None:
    """Some requests of a quiet table failed for ten seconds; six minutes later some fail again: nobody hears of either."""
    share: Share = lambda _, second: 0.4 * (second in range(100, 110) or second in range(470, 490))  # noqa: E731
    assert judged(servers(900, share, tables=("orders", "sessions"), rate=1)) == []


@pytest.mark.slow
def test_a_table_that_is_seldom_asked_stays_down_until_it_is_well() -> None:
    """Three requests an hour, all of which fail: one page, open for as long as they do."""

    def seldom() -> Iterator[FeedEntry]:
        for entry in servers(12 * 3600, lambda *_: 0.0, tables=("sessions",), rate=1, scrape=60):
            sessions = entry.readings[0]
            failed = replace(
                sessions, series=replace(sessions.series, table="archive"), counts={Outcome.SERVER_FAULT: 1}
            )
            is_due = entry.host.startswith("10.0.1.") and int(entry.received_at - START) % 1200 == 0
            yield replace(entry, readings=(sessions, failed)) if is_due else entry

    opened, paged, *later = judged(seldom())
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
    events = judged(servers(until + 10, share, tables=("orders", "sessions")), world.run(until + 10))
    paged = [event.incident.scope for event in events if event.event == "paged"]
    assert paged == [{"router": "az1-router-1"}, {"router": "az2-router-1"}, *[{"table": "orders"}] * own_page]
