"""The formulas of a customer's workbook arrive at the report's figures."""

import datetime as dt
import random
from dataclasses import replace

import pytest
from msgspec import structs

from cfa.reports.generating.files import write_report
from cfa.reports.rendering.workbook import workbook_bytes
from cfa.uptime.excuses import Excuse
from cfa.uptime.record import WatchedTime
from fivenines_core.model.contracts import Counting, Threshold
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import Reading, Series
from tests.cfa.reports.sample_contracts import (
    AS_MULTIPLE,
    BY_MINUTES,
    HOUR,
    IN_DAYS,
    down_in,
    excluded,
    report_under,
    sla,
)
from tests.cfa.reports.spreadsheets import cells_of, recalculated, with_number
from tests.cfa.uptime.logged import DAY, WATCHED, failed, ledger_of, steady
from tests.cfa.uptime.quiet_weeks import recorded
from tests.cfa.uptime.uptime_support import START, outage

OWN = Counting()
BY_PERIOD = Counting(interval="period")
IN_SERIES = replace(BY_MINUTES, min_outage_seconds=180)
SLAS = {
    "our own": sla(OWN),
    "our own, in hours": sla(Counting(hours="09:00-12:00", max_maintenance_seconds=120)),
    "only checks": sla(Counting(uptime_from=("checks",), min_outage_seconds=300)),
    "minutes": sla(credits=IN_DAYS),
    "minutes of checks": sla(replace(IN_SERIES, uptime_from=("checks",)), credits=()),
    "series in hours": sla(replace(IN_SERIES, min_requests=10, hours="09:00-12:00"), credits=IN_DAYS, max_credit=5),
    "all requests": sla(Counting(interval="1m", down_at=Threshold(1.0)), target=1.0, credits=AS_MULTIPLE),
    "average of minutes": sla(Counting(interval="1m", min_requests=57), credits=AS_MULTIPLE, max_credit=12.5),
    "five minutes": sla(Counting(interval="5m"), credits=AS_MULTIPLE),
    "hours": sla(Counting(interval="1h", down_at=Threshold(0.1), min_outage_seconds=2 * HOUR)),
    "period": sla(replace(BY_PERIOD, hours="09:00-12:00")),
    "period with too few requests": sla(replace(BY_PERIOD, min_requests=10**6)),
    "no time that counts": sla(replace(BY_MINUTES, hours="mon 09:00-12:00"), credits=AS_MULTIPLE),
}


async def eventful_reports(seed=0):
    """Return a report for each SLA, of a day with checks, two sources, excuses and a late count."""
    dice = random.Random(seed)
    lines = []
    for source in ("servers", "clients"):
        for start in range(0, 5 * HOUR, 430):
            seconds = dice.sample(range(start, start + 430), dice.choice([0, 3, 70, 400, 400]))
            share = dice.choice([0, 0.005, 0.005, 0.1, 1])
            lines += steady("acme", seconds, [second for second in seconds if dice.random() < share], source=source)
    ledger = ledger_of(lines)
    series = Series(source=Source.SERVER, host="late", zone="", operation=OperationClass.CHECK, resource="shop/acme")
    counts = {Outcome.SUCCESS: 400, Outcome.SERVER_FAULT: 500}
    ledger.add([Reading(series=series, at=START + 5 * HOUR + 599, counts=counts, covered_seconds=1200)])
    options = {
        "names": ("shop/acme", "shop"),
        "outages": [outage("checks", 50, 122), outage("checks", 3500, 4300), outage("checks", 18_100, 18_290)],
        "windows": [excluded(4000, 5015), Excuse(START + 7000, START + 8000, scope={})],
    }
    return {name: await report_under(terms, ledger, **options) for name, terms in SLAS.items()}


async def borderline_reports():
    at_five_percent = ledger_of(steady("acme", range(600), down=[61, 75, 119]))
    over = Counting(interval="1m", down_at=Threshold(0.05, must_exceed=True))
    half = [(START, START + DAY / 2)]
    half_watched = WatchedTime(half, {"shop": half}, {"shop": half})
    reports = {
        "at the threshold": await report_under(sla(), at_five_percent),
        "not over it": await report_under(sla(over), at_five_percent),
        "across the end": await report_under(sla(IN_SERIES), down_in((HOUR - 60, HOUR + 120)), period=(0, HOUR)),
        "just allowed": await report_under(sla(OWN), down_in(), outages=[outage("checks", 0, 86.4)]),
        "only failures": await report_under(sla(OWN), ledger_of(failed("acme", range(5)))),
        "running": await report_under(sla(BY_PERIOD), down_in((600, 660)), period=(0, 2 * DAY)),
    }
    for counting in (OWN, IN_SERIES, BY_PERIOD):
        for name, ledger, watched in (
            ("no rows", down_in(), WATCHED),
            ("no data", ledger_of([]), WatchedTime()),
            ("half watched", down_in((600, 660)), half_watched),
        ):
            reports[name, counting.interval] = await report_under(sla(counting), ledger, watched=watched)
    return reports


def figures_in(sheets):
    """Return the downtime in seconds, the uptime and the credit of each line."""
    cells = sheets["Summary"]
    factors = {"Downtime (min)": 60, "Uptime": 1, "Credit (days)": 1, "Credit (% of the fee)": 1}
    found = [(cells[address.replace("A", "B")], factors[label]) for address, label in cells.items() if label in factors]
    return [value if isinstance(value, str) else value * factor for value, factor in found]


def figures_of(report):
    figures = []
    for line in report.uptime:
        figures += ["No data"] * 2 if line.uptime is None else [line.downtime_seconds, line.uptime]
        if line.credit is not None:
            figures.append(line.credit)
    return figures


@pytest.mark.slow
@pytest.mark.peer("libreoffice")
async def test_libreoffice_arrives_at_the_reports_figures_and_at_every_stored_value(tmp_path):
    reports = await eventful_reports() | await borderline_reports()
    workbooks = {name: workbook_bytes(report) for name, report in reports.items()}
    for name, sheets in recalculated(workbooks, tmp_path).items():
        assert figures_in(sheets) == pytest.approx(figures_of(reports[name]), abs=1e-9), name
        for sheet, stored in cells_of(workbooks[name]).items():
            assert sheets[sheet] == pytest.approx(stored, abs=1e-6), (name, sheet)


@pytest.mark.slow
@pytest.mark.peer("libreoffice")
async def test_recorded_downtime_is_labelled_and_libreoffice_arrives_at_its_figures(tmp_path):
    # The first overlaps failed requests, and the second lies in idle time. Neither begins on a minute.
    times = [
        structs.replace(recorded("shop", START + 630, START + 1_230), public_reason="=1+1"),
        recorded("shop/acme", START + 5 * HOUR + 30, START + 6 * HOUR + 30),
    ]
    by_requests = replace(BY_MINUTES, uptime_from=("servers", "clients"))
    cases = {
        "own": (OWN, "Checks, or recorded (s)", 600 + HOUR),
        "minutes": (by_requests, "Down for everybody, or recorded (s)", 660 + HOUR + 60),
        "share": (Counting(interval="5m"), "Down for everybody, or recorded (s)", 600 + HOUR),
        "period": (BY_PERIOD, "Down for everybody, or recorded (s)", 600 + HOUR),
    }
    options = {"names": ("shop/acme", "shop"), "recorded_times": times}
    reports = {name: await report_under(sla(case[0]), down_in((600, 660)), **options) for name, case in cases.items()}
    workbooks = {name: workbook_bytes(report) for name, report in reports.items()}
    for name, sheets in recalculated(workbooks, tmp_path).items():
        _, heading, seconds = cases[name]
        assert reports[name].uptime[0].downtime_seconds == seconds, name
        assert figures_in(sheets) == pytest.approx(figures_of(reports[name]), abs=1e-9), name
        for sheet, stored in cells_of(workbooks[name]).items():
            assert sheets[sheet] == pytest.approx(stored, abs=1e-6), (name, sheet)
        _, of_acme, *_ = sheets.values()
        assert {heading, "Recorded downtime: =1+1", "Recorded downtime"} <= set(of_acme.values()), name


@pytest.mark.slow
@pytest.mark.peer("libreoffice")
async def test_changing_a_row_changes_downtime_uptime_and_credit(tmp_path):
    scattered = ledger_of(steady("acme", range(300), down=[7]))
    # The sheet, the cell and its new number; then the downtime and the credit before and after.
    cases = {
        "a minute is excused": (BY_MINUTES, down_in((600, 720)), (2, "F4", 6), (120, 10), (60, 0)),
        "a series is broken": (IN_SERIES, down_in((600, 900)), (2, "E6", 0), (300, 10), (0, 0)),
        "a share is lower": (Counting(interval="5m"), down_in((600, 720)), (2, "E4", 3), (120, 10), (30, 0)),
        "the checks take over": (BY_PERIOD, down_in((600, 610)), (2, "G4", 200), (60, 0), (200, 10)),
        "a slot worked": (OWN, down_in((600, 690)), (3, "D4", 0), (90, 10), (80, 0)),
        "more requests failed": (OWN, scattered, (2, "E4", 100), (1, 0), (100, 10)),
    }
    workbooks = {}
    expected = {}
    for name, (counting, ledger, change, before, after) in cases.items():
        book = workbook_bytes(await report_under(sla(counting), ledger))
        workbooks |= {(name, "before"): book, (name, "after"): with_number(book, *change)}
        expected |= {(name, "before"): before, (name, "after"): after}
    for key, sheets in recalculated(workbooks, tmp_path).items():
        seconds, credit = expected[key]
        assert figures_in(sheets) == pytest.approx([seconds, 1 - seconds / DAY, credit]), key


@pytest.mark.slow
@pytest.mark.peer("libreoffice")
async def test_users_text_stays_text(tmp_path):
    texts = ["=1+1", "{=1+1}", "'O'Neil' [a]:*?/\\ {cost}", "<r>&</r>", "Summary", "007", "𠮷" * 40, "http://a.example"]
    workbooks = {}
    for text in texts:
        windows = [excluded(600, 660, text)]
        report = await report_under(sla(OWN), down_in((600, 780)), names=("shop/acme", "shop"), windows=windows)
        workbooks[text] = workbook_bytes(
            replace(report, supplier="", title=text, titles=dict.fromkeys(report.titles, text))
        )
    for text, sheets in recalculated(workbooks, tmp_path).items():
        summary, rows, _, _ = sheets.values()
        assert summary["A1"].startswith(text)
        assert rows["A1"] == text
        assert f"Excluded: {text}" in rows.values()
        assert max(len(name.encode("utf-16-le")) for name in sheets) <= 62
        assert figures_in(sheets) == pytest.approx([120, 1 - 120 / DAY, 10] * 2)


@pytest.mark.slow
async def test_the_summary_has_no_seconds():
    for terms in (SLAS["period"], SLAS["series in hours"]):
        summary = cells_of(workbook_bytes(await report_under(terms, down_in((HOUR, HOUR + 600)))))["Summary"]
        labels = [value for address, value in summary.items() if address.startswith("A")]
        assert "Allowed downtime (min)" in labels
        assert [label for label in labels if label.endswith("(s)")] == []


@pytest.mark.parametrize(
    ("counting", "rows"),
    [
        (OWN, [(3_310, 30, 30, 0, 30), (3_380, 40, 0, 40, 40), (3_560, 90, 50, 60, 60)]),
        (Counting(hours="09:00-12:00"), [(3_560, 40, 40, 40, 0), (3_600, 50, 10, 20, 20)]),
    ],
    ids=["whole", "cut where the hours begin"],
)
async def test_each_event_is_a_row_that_costs_its_worst_source(counting, rows):
    outages = [outage("checks", 3_310, 3_340), outage("checks", 3_560, 3_610)]
    report = await report_under(sla(counting), down_in((3_380, 3_420), (3_590, 3_650)), outages=outages)
    (proof,) = report.proof
    starts = [start - START for start in proof.start]
    columns = zip(
        starts, proof.seconds, proof.checks_seconds, proof.servers_seconds, proof.downtime_seconds, strict=True
    )
    assert list(columns)[-len(rows) :] == rows
    assert sum(proof.downtime_seconds) == report.uptime[0].downtime_seconds
    assert sum(proof.failed_requests) == 10
    assert figures_in(cells_of(workbook_bytes(report))) == pytest.approx(figures_of(report))


async def test_a_repeated_hour_is_told_apart():
    report = await report_under(sla(), down_in((600, 720)))
    first = int(dt.datetime(2026, 10, 25, 0, 30, tzinfo=dt.UTC).timestamp())
    proof = replace(report.proof[0], start=[first, first + HOUR])
    _, rows = cells_of(workbook_bytes(replace(report, time_zone="Europe/Berlin", proof=(proof,)))).values()
    assert (rows["A4"], rows["A5"]) == ("2026-10-25 02:30:00+02:00", "2026-10-25 02:30:00+01:00")


async def test_a_row_whose_slots_are_cut_off_keeps_its_seconds(monkeypatch):
    monkeypatch.setattr("cfa.reports.rendering.workbook_sources.MAX_SLOTS", 40)
    _, rows, slots = cells_of(workbook_bytes(await report_under(sla(OWN), down_in((600, 1100))))).values()
    assert (rows["H4"], rows["H5"]) == (300, 200)
    assert "Only the first 40 slots are listed" in slots["A2"]


async def test_the_workbook_is_written_beside_the_tables(tmp_path):
    paths = write_report(await report_under(sla(), down_in((600, 720))), ["xlsx"], tmp_path)
    workbooks = {path.name: cells_of(path.read_bytes()) for path in paths}
    assert figures_in(workbooks["fivenines-2027-01-15-workbook.xlsx"]) == pytest.approx([120, 1 - 120 / DAY, 10])
    assert "uptime" in workbooks["fivenines-2027-01-15.xlsx"]
