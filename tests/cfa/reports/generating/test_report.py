"""The weekly report: figures from ledger rows, and the files that people and machines read."""

import asyncio
import csv
import json
import random
import re
from dataclasses import replace
from html.parser import HTMLParser
from pathlib import Path
from typing import Any

import msgspec
import pytest

from cfa import process as server
from cfa.config import CfaConfig
from cfa.reports.generating.compute import compute_report
from cfa.reports.generating.fetching import ReportUnavailable, fetch_report
from cfa.reports.generating.files import write_report
from cfa.reports.model.period import Period
from cfa.reports.model.report import AvailabilityFigure, Report, ReportedIncident
from cfa.reports.rendering.wording import against, availability, duration
from cfa.services.ledgers import CombinedLedgers
from cfa.state.database import Commit, EngineDatabase
from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source
from fivenines_core.wire.codec import IntervalRow, UnobservedRow
from fivenines_core.wire.incident import Episode
from fivenines_core.wire.totals import Totals, merge_totals, sum_rows
from tests.cfa.reports.as_read import render
from tests.cfa.reports.from_rows import build_report
from tests.cfa.reports.ledger_rows import FAULT, NOW, SUCCESS, TERMS, TIMEOUT, UNREACHABLE, WEEK, row
from tests.cfa.reports.picking import pick
from tests.cfa.shell_world import FakeCollector, ScriptedEvaluator, entry, eventually, incident, running, serving
from tests.ports import free_port


def figure(report: Report, source: str, view: Any, kind: str = "region", scope: str = "") -> AvailabilityFigure:
    (found,) = [one for one in pick(report, source=source, view=view, scope_kind=kind) if one.scope == scope]
    return found


def test_a_dns_outage_is_available_under_the_sla_but_not_for_customers() -> None:
    rows = [row(0, {SUCCESS: 100}), row(1, {UNREACHABLE: 100})]
    report = build_report(TERMS, WEEK, rows, now=NOW)
    letter, customer = figure(report, "canary", "sla"), figure(report, "canary", "customer")
    assert (letter.ratio, letter.empty_intervals) == (1.0, 2015)
    assert (customer.ratio, customer.verdict, customer.failing_intervals) == (0.5, "breach", 1)


def test_sources_are_reported_separately_and_node_counts_are_not_added_to_routers() -> None:
    """Servers are counted at the routers, canaries at the client; a node's share of a request is not another request."""
    rows = [
        row(0, {SUCCESS: 90, FAULT: 10}, Source.SERVER, address="az1-router-1"),
        row(0, {SUCCESS: 90, FAULT: 10}, Source.SERVER, node="az1-node-1", check=None, partition="p0"),
        row(0, {SUCCESS: 10}),
    ]
    report = build_report(TERMS, WEEK, rows, now=NOW)
    assert (figure(report, "server", "sla").n, figure(report, "canary", "sla").n) == (100, 10)
    assert figure(report, "server", "sla").ratio == pytest.approx(1 - 0.1 / 2016, abs=1e-15)
    assert not pick(report, source="server", view="customer")


def test_the_region_is_computed_over_its_requests_and_not_over_its_tables() -> None:
    """Within an interval all tables' requests are one sum."""
    rows = [row(0, {SUCCESS: 900}, resource="orders"), row(0, {FAULT: 100})]
    report = build_report(TERMS, WEEK, rows, now=NOW)
    assert figure(report, "canary", "sla").lost_seconds == pytest.approx(30.0)
    assert figure(report, "canary", "sla", "table", "canary").lost_seconds == pytest.approx(300.0)
    assert figure(report, "canary", "sla", "table", "orders").objective == 0.99999


def test_too_few_requests_are_not_a_pass() -> None:
    """The verdict is unresolved, and gives the number of requests that would be needed."""
    report = build_report(TERMS, WEEK, [row(0, {SUCCESS: 300})], now=NOW)
    seen = figure(report, "canary", "customer")
    assert seen.verdict == "not_enough_evidence"
    assert "not resolvable with 300 requests: 29,958" in seen.note


def test_an_untrusted_hosts_results_are_left_out_but_listed_in_the_provenance() -> None:
    rows = [row(0, {SUCCESS: 100}), row(0, {TIMEOUT: 100}, zone="az2", untrusted=True)]
    report = build_report(TERMS, WEEK, rows, now=NOW)
    assert figure(report, "canary", "customer").bad == 0
    assert (report.provenance.rows, report.provenance.recused_rows) == (2, 1)


def test_excluded_intervals_are_in_neither_view() -> None:
    rows = [row(0, {SUCCESS: 100}), msgspec.structs.replace(row(1, {FAULT: 100}), excluded=True)]
    report = build_report(TERMS, WEEK, rows, now=NOW)
    assert (figure(report, "canary", "sla").ratio, figure(report, "canary", "sla").intervals) == (1.0, 2015)
    assert figure(report, "canary", "customer").bad == 0
    assert report.excluded_intervals == 1


def test_throttles_do_not_change_availability() -> None:
    """A throttle is a request and not an error for the SLA, and neither good nor bad for the count."""
    report = build_report(TERMS, WEEK, [row(0, {SUCCESS: 8, FAULT: 1, Outcome.THROTTLED: 1})], now=NOW)
    assert figure(report, "canary", "sla").lost_seconds == pytest.approx(30.0)
    counted = figure(report, "canary", "requests")
    assert (counted.n, counted.bad, counted.excluded) == (9, 1, 1)


def test_coverage_shows_what_was_not_probed_and_why() -> None:
    """A cell's interval is observed when all operation classes were probed."""
    rows = [
        row(0, {SUCCESS: 1}),
        row(0, {SUCCESS: 1}, operation=OperationClass.STRONG_READ),
        row(1, {SUCCESS: 1}),
        row(2, {SUCCESS: 1}, Source.SERVER, address="r"),
    ]
    holes = [_hole(WEEK.start, 7), _hole(WEEK.start + 300, 5), _hole(WEEK.end, 1000)]
    report = build_report(TERMS, WEEK, rows, holes, now=NOW)
    (line,) = report.coverage
    assert (line.observed_intervals, line.unobserved_minutes, line.unobserved) == (1, 2015 * 5, 12)
    assert line.reasons == {"late": 12}
    assert report.unwatched_minutes == 2014 * 5


def _hole(start: int, count: int) -> UnobservedRow:
    where = {"host": "az1-canary-1", "zone": "az1", "check": "standard", "connection": Connection.FRESH}
    return UnobservedRow(**where, operation=OperationClass.WRITE, start=start, reason="late", count=count)  # type: ignore[arg-type]


def test_the_digest_depends_on_the_rows_and_not_on_their_order() -> None:
    """The same rows in another order and in other pieces give the same report; one changed count gives another digest."""
    chance = random.Random(5)
    rows = [
        row(chance.randrange(50), {SUCCESS: chance.randrange(1, 99), FAULT: chance.randrange(3)}, zone=f"az{i % 3}")
        for i in range(60)
    ]
    shuffled = rows.copy()
    chance.shuffle(shuffled)
    one, other = build_report(TERMS, WEEK, rows, now=NOW), build_report(TERMS, WEEK, shuffled, now=NOW)
    assert one == other
    assert (
        build_report(TERMS, WEEK, [*rows[1:], row(0, {SUCCESS: 100})], now=NOW).provenance.digest
        != one.provenance.digest
    )


def test_a_week_in_progress_is_provisional() -> None:
    """Only intervals that have begun count, and unsealed rows make even a past week provisional."""
    running_week = build_report(TERMS, WEEK, [row(0, {FAULT: 1}), row(5, {FAULT: 1})], now=WEEK.start + 700)
    assert (running_week.provisional, running_week.intervals, running_week.until) == (True, 3, WEEK.start + 700)
    assert figure(running_week, "canary", "sla").ratio == 0.5
    assert build_report(TERMS, WEEK, [row(0, {SUCCESS: 1}, version=0)], now=NOW).provisional
    assert not build_report(TERMS, WEEK, [row(0, {SUCCESS: 1})], now=NOW).provisional


@pytest.mark.slow
def test_a_report_survives_json() -> None:
    """The files are made from what the API sends."""
    report = rich_report()
    assert msgspec.json.decode(msgspec.json.encode(report), type=Report) == report


def rich_report() -> Report:
    """A week with three vantages, failures, an incident and a text that wants escaping."""
    chance = random.Random(3)
    rows: list[IntervalRow] = []
    for number in range(2016):
        bad = chance.choice([0] * 40 + [1, 5, 300])
        for zone in ("az1", "az2", "az3"):
            for endpoint in ("standard", "fips"):
                counts = {SUCCESS: 600 - bad, FAULT: bad // 2, TIMEOUT: bad - bad // 2}
                rows.append(
                    row(number, counts, zone=zone, check=endpoint, resource=chance.choice(["canary", "orders"]))
                )
        rows.append(
            row(number, {SUCCESS: 9000, FAULT: bad // 2}, Source.SERVER, address="az1-router-1", version=1 + bad % 2)
        )
    reported = incident(
        at=WEEK.start + 9000.0,
        state="closed",
        closed_at=WEEK.start + 9070.0,
        scope={"zone": "<script>alert(1)</script> & more"},
    )
    return build_report(TERMS, WEEK, rows, [_hole(WEEK.start, 7)], [ReportedIncident.of(reported)], now=NOW)


class Links(HTMLParser):
    """Everything that a page would fetch, and its open tags."""

    def __init__(self) -> None:
        super().__init__()
        self.fetched: list[str] = []
        self.tags: list[str] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        """Notes sources."""
        self.tags.append(tag)
        self.fetched += [value or "" for name, value in attrs if name in ("src", "href")]


@pytest.mark.slow
def test_the_page_is_self_contained_and_escapes_its_input() -> None:
    """Nothing is fetched, no script runs, and every headline figure of the report is on the page."""
    report = rich_report()
    page = render(report)
    links = Links()
    links.feed(page)
    assert links.fetched == []
    assert "script" not in links.tags
    assert "&lt;script&gt;" in page
    for view in ("sla", "requests", "customer"):
        assert against(figure(report, "canary", view).ratio) in page
    assert report.provenance.digest in page
    assert page.count('<svg class="strip"') == 3
    assert len(page) < 400_000


def test_a_week_without_observations_says_so() -> None:
    page = render(build_report(TERMS, WEEK, [], now=NOW))
    assert "Nothing was observed in this period" in page
    assert "No interval was observed." in page
    assert not re.search(r'class="big"', page)


def test_a_report_of_the_first_minutes_says_until_when_there_was_no_data() -> None:
    page = render(build_report(TERMS, WEEK, [], now=WEEK.start + 3_599.0))
    assert re.search(r"Nothing was observed until \S+ 00:59:59 \(UTC", page)
    assert "fivenines status" in page


@pytest.mark.slow
def test_every_figure_in_the_csv_is_in_the_json(tmp_path: Path) -> None:
    """CSV, JSON and HTML are made of the same numbers, and empty tables still have their header."""
    report = rich_report()
    paths = write_report(report, ("html", "csv", "json"), tmp_path)
    assert sorted(path.name for path in paths) == [
        f"fivenines-2026-W46{ending}"
        for ending in (
            "-coverage.csv",
            "-days.csv",
            "-exclusions.csv",
            "-figures.csv",
            "-incidents.csv",
            "-intervals.csv",
            "-latency.csv",
            "-locations.csv",
            "-outages.csv",
            "-parts.csv",
            "-provenance.json",
            "-runs.csv",
            "-totals.csv",
            "-uptime.csv",
            "-weeks.csv",
            ".html",
            ".json",
        )
    ]
    with (tmp_path / "fivenines-2026-W46-figures.csv").open(encoding="utf-8-sig") as file:
        lines = list(csv.DictReader(file))
    figures = json.loads((tmp_path / "fivenines-2026-W46.json").read_text())["figures"]
    assert len(lines) == len(figures)
    assert [float(line["ratio"]) for line in lines] == [one["ratio"] for one in figures]
    write_report(build_report(TERMS, WEEK, [], now=NOW), ("csv",), tmp_path)
    assert (tmp_path / "fivenines-2026-W46-incidents.csv").read_text().startswith("\ufeffid,severity,state")


def test_percentages_are_rounded_down() -> None:
    """A figure below 100 % is never shown as 100 %."""
    assert availability(0.99999999) == "99.99999 %"
    assert (availability(1.0), availability(None), availability(0.9999)) == ("100 %", "–", "99.99000 %")
    assert [duration(s) for s in (0.25, 58, 250, 7380, None)] == [
        "0 s",
        "58 s",
        "4 min 10 s",
        "2 h 3 min",
        "still open",
    ]


@pytest.mark.slow
async def test_a_report_is_fetched_from_the_engine_and_written_to_files(tmp_path: Path) -> None:
    """The path is ledger, API, then CSV and HTML. An unreachable engine gives a clear error."""
    collector = FakeCollector(
        entries=[entry(1)],
        intervals=[row(0, {SUCCESS: 99, FAULT: 1}), row(900, {SUCCESS: 5}, Source.SERVER, address="r")],
        unobserved=[_hole(WEEK.start, 3)],
    )
    past = [incident(str(n), WEEK.start + n, state="closed", closed_at=WEEK.start + n + 9.0) for n in range(1_001)]
    (tmp_path / "cfa").mkdir()
    with EngineDatabase(tmp_path / "cfa" / "cfa.sqlite") as database:
        database.apply(
            Commit(cursor=0, received_at=0.0, incidents=tuple((WEEK.start, one) for one in past)), WEEK.start
        )
    port = free_port("127.77.7.1")
    async with serving(collector.application()) as url:
        config = CfaConfig(host="127.77.7.1", port=port, collector=url, data_dir=tmp_path / "cfa")
        ready, api = asyncio.Event(), f"http://127.77.7.1:{port}"
        async with running(server.run(config, ready, server.Ports(evaluator_class=ScriptedEvaluator))):
            await ready.wait()
            await eventually(lambda: collector.reads > 1)
            paths = write_report(await fetch_report(api, "2026-W46"), ("csv", "html", "json"), tmp_path / "out")
            with pytest.raises(ValueError, match="2026-W47"):
                await fetch_report(api, "46")
    assert len(paths) == 17
    report = msgspec.json.decode((tmp_path / "out" / "fivenines-2026-W46.json").read_bytes(), type=Report)
    assert (figure(report, "canary", "sla").n, figure(report, "server", "sla").n) == (100, 5)
    assert report.coverage[0].unobserved == 3
    assert len(report.incidents) == len(past), "of many incidents the first ones are not dropped"
    with pytest.raises(ReportUnavailable, match="fivenines up"):
        await fetch_report(api, "2026-W46")


def test_an_open_page_counts_until_now() -> None:
    page = render(build_report(TERMS, WEEK, [], (), [ReportedIncident.of(incident(at=WEEK.end - 58.5))], now=WEEK.end))
    assert "those that paged lasted 1 min in all" in page


def test_overlapping_pages_are_counted_once() -> None:
    """The time between pages is not counted."""
    spans = ((0.0, 20.0), (5.0, 15.0), (10.0, 30.0), (100.0, 130.0))
    pages = [
        ReportedIncident.of(incident(str(n), WEEK.end - 198.5 + began, state="closed", closed_at=WEEK.end - 200 + over))
        for n, (began, over) in enumerate(spans)
    ]
    assert "4 incidents; those that paged lasted 1 min in all" in render(
        build_report(TERMS, WEEK, [], (), pages, now=NOW)
    )


@pytest.mark.slow
def test_an_unknown_format_is_rejected_with_the_valid_ones(tmp_path: Path) -> None:
    """This happens before anything is written."""
    with pytest.raises(ValueError, match="html, csv, json"):
        write_report(rich_report(), ("docx",), tmp_path / "out")


@pytest.mark.slow
async def test_several_ledgers_give_the_same_report_as_one() -> None:
    """The rows may be split among collectors in any way and order."""
    rng = random.Random(7)
    rows = [
        row(number, {SUCCESS: rng.randint(1, 99), FAULT: rng.randint(0, 2)}, resource=rng.choice(("orders", "carts")))
        for number in range(40)
        for _ in range(3)
    ]

    class Ledger:
        def __init__(self, mine: list[IntervalRow]) -> None:
            self._rows = mine

        async def totals(self, kind: str, start: float, end: float, parts: str = "all") -> Totals:
            return sum_rows(kind, [one for one in self._rows if start <= one.start < end])

        async def excluded_times(self) -> list[Any]:
            return []

        async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:
            return [_hole(WEEK.start, len(self._rows))] if start == WEEK.start else []

    async def figures(*ledgers: Ledger) -> tuple[list[Any], int]:
        report = await compute_report(CfaConfig(), WEEK, CombinedLedgers(ledgers), (), WEEK.end + 1.0)
        return list(report.figures), report.coverage[0].unobserved

    whole = build_report(TERMS, WEEK, rows, now=WEEK.end + 1.0)
    shuffled = rng.sample(rows, len(rows))
    many = [Ledger(shuffled[:50]), Ledger(shuffled[50:51]), Ledger([]), Ledger(shuffled[51:])]
    assert await figures(Ledger(rows)) == await figures(*many) == await figures(*reversed(many))
    assert (await figures(*many))[1] == len(rows)
    counted = {(f.scope_kind, f.scope, f.view): (f.n, f.bad) for f in (await figures(*many))[0]}
    assert counted == {(f.scope_kind, f.scope, f.view): (f.n, f.bad) for f in whole.figures}


@pytest.mark.slow
@pytest.mark.parametrize("source", [Source.SERVER, Source.CUSTOMER])
def test_the_worst_table_is_shown_whichever_source_counts_it(source: Source) -> None:
    tables = [f"table-{number:03}" for number in range(300)]
    rows = [row(0, {SUCCESS: 900, FAULT: 1 + 99 * (one == tables[-1])}, source, resource=one) for one in tables]
    report = build_report(TERMS, WEEK, rows, now=NOW)
    assert figure(report, source, "requests", "table", tables[-1]).bad == 100
    assert report.left_out["table"] == 100


def test_excluded_time_is_neither_good_nor_bad() -> None:
    """Three quarters of the week are excluded, and the mean is that of the rest."""
    rows = [row(number, {SUCCESS: 9_998, FAULT: 2}) for number in range(504)]
    outage = [row(number, {FAULT: 10_000}) for number in range(504, 2016)]
    rows += [msgspec.structs.replace(one, excluded=True) for one in outage]
    report = build_report(TERMS, WEEK, rows, now=NOW)
    for kind, scope in (("region", ""), ("table", "canary"), ("zone", "az1")):
        letter = figure(report, "canary", "sla", kind, scope)
        assert (letter.ratio, letter.verdict, letter.intervals, letter.coverage) == (0.9998, "breach", 504, 1.0)
        assert figure(report, "canary", "customer", kind, scope).coverage == 1.0
    assert (report.excluded_intervals, report.unwatched_minutes) == (1512, 0)
    assert [one.unobserved_minutes for one in report.coverage] == [0]
    assert [(one.ratio, one.coverage) for one in report.days][:3] == [(0.9998, 1.0), (0.9998, 1.0), (None, 0.0)]


def test_an_exclusion_of_one_zone_leaves_the_others_in_the_mean() -> None:
    """The region keeps the rest of that interval, and the zone loses it."""
    away = msgspec.structs.replace(row(0, {FAULT: 100}, zone="az2"), excluded=True)
    report = build_report(
        TERMS, WEEK, [row(0, {SUCCESS: 99, FAULT: 1}), away, row(1, {SUCCESS: 9}, zone="az2")], now=NOW
    )
    assert (figure(report, "canary", "sla").intervals, figure(report, "canary", "sla").failing_intervals) == (2016, 1)
    assert figure(report, "canary", "sla", "zone", "az2").intervals == 2015


@pytest.mark.parametrize("versions", [(1, 0), (0, 3), (2, 0, 1)])
def test_a_report_is_provisional_while_any_collector_has_unsealed_rows(versions: tuple[int, ...]) -> None:
    parts = [sum_rows("cells", [row(0, {SUCCESS: 9}, version=version)]) for version in versions]
    for some in (parts, parts[::-1], [merge_totals(parts[:1]), merge_totals(parts[1:])]):
        assert merge_totals(some).version.tolist() == [0]
    mixed = [row(0, {SUCCESS: 9}, version=version, zone=f"az{version}") for version in versions]
    report = build_report(TERMS, WEEK, mixed, now=NOW)
    assert (report.provisional, report.timeline[0].version) == (True, 0)


def test_a_reopened_incident_is_reported_as_a_whole() -> None:
    """It begins with its first episode, lasts as long as all together, and is a page if it ever paged."""
    noon = WEEK.start + 43_200.0
    first = Episode(
        opened_at=noon + 5, first_failure_at=noon, paged_at=noon + 5, closed_at=noon + 900, closed_reason="recovered"
    )
    again = incident(at=noon + 930, state="closed", closed_at=noon + 970, severity="ticket", paged_at=None)
    reported = ReportedIncident.of(replace(again, first_failure_at=noon + 930, earlier=(first,)))
    assert (reported.began_at, reported.duration_seconds, reported.closed_at) == (noon, 940.0, noon + 970)
    assert (reported.severity, reported.paged_at) == ("page", noon + 5)


def test_incidents_are_unknown_without_the_alarm_engine() -> None:
    """A quiet week, by contrast, says that it had none."""
    rows = [row(0, {SUCCESS: 9})]
    quiet, unknown = (render(build_report(TERMS, WEEK, rows, (), known, now=NOW)) for known in ((), None))
    assert "None.</p>" in quiet
    assert "None.</p>" not in unknown
    assert "Not known here" in unknown


def test_excluded_counts_are_in_no_figure() -> None:
    """They are counted separately, as in the ledger."""
    excluded = msgspec.structs.replace(row(0, {SUCCESS: 5, FAULT: 5}), excluded=True)
    report = build_report(TERMS, WEEK, [excluded, row(1, {SUCCESS: 9})], now=WEEK.end)
    assert figure(report, "canary", "requests").n == 9
    assert report.provenance.excluded_attempts == {"canary": 10}


@pytest.mark.slow
def test_names_stay_text_in_a_spreadsheet(tmp_path: Path) -> None:
    """What would be a formula, number or date gets an apostrophe; other names, and our own days, do not."""
    guarded = ["=1+1", "@shop", "-x", "00123", "1e5", "2026-11-24", "SEPT2", "true", "10:30 pm", "'quoted"]
    plain = ["Zürich", "az1", "orders-2026", "market", "3 tables fail"]
    report = rich_report()
    days = tuple(replace(report.days[0], scope=name) for name in guarded + plain)
    write_report(replace(report, days=days), ("csv",), tmp_path)
    with (tmp_path / "fivenines-2026-W46-days.csv").open(encoding="utf-8-sig") as file:
        lines = list(csv.DictReader(file))
    assert [line["scope"] for line in lines] == [f"'{name}" for name in guarded] + plain
    assert lines[0]["day"] == report.days[0].day


@pytest.mark.parametrize(
    ("typed", "name"),
    [("2026-w5", "2026-W05"), (" 2026W05", "2026-W05"), ("2026-2", "2026-02"), ("2026/2/3", "2026-02-03")],
)
def test_a_period_has_one_name_however_it_is_typed(typed: str, name: str) -> None:
    """So its files have one name, too."""
    assert (Period.parse(typed), Period.parse(typed).name) == (Period.parse(name), name)
