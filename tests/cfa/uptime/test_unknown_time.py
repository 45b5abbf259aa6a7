"""A month whose truth is known, of which some times are hidden: the truth lies between the least and the most."""

import random
from collections import Counter
from dataclasses import dataclass, field

import pytest

from cfa.customers.releasing import needs_review
from cfa.reports.contracts.periods import periods_for
from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.excuses import Excuse
from cfa.uptime.recorder import UptimeRecorder
from fivenines.config import parse
from fivenines_core.model.spans import clip, insert, length, subtract, union
from fivenines_core.model.time_units import DAY_SECONDS, HOUR_SECONDS, WEEK_SECONDS
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.progress import LostTime, ReadProgress
from fivenines_core.wire.recorded_times import RecordedTime
from fivenines_core.wire.series import Reading, Series, TrafficTimes
from tests.cfa.uptime.counted_ledger import CountedLedger

pytestmark = pytest.mark.slow

FEBRUARY = Period.parse("2026-02")
START, END = FEBRUARY.start, FEBRUARY.end
BEGAN, NOW = START - HOUR_SECONDS, END + HOUR_SECONDS
SETTINGS = """
services:
  api: {{{checks} counters: {{scrape: "127.0.0.1:9", total: requests_total, bad: 'code="500"', part: tenant}}}}
  shop: {{clients: {{log: pushed}}}}
slas:
  gold: {{target: 99.9 %, {terms} credits: {{99.9 %: 10 %, 99.5 %: 25 %, 99 %: 50 %}}}}
customers:
  acme: {{sla: gold, services: [{services}]}}
"""
ACME = Series(source=Source.SERVER, host="web", zone="", operation=OperationClass.CHECK, resource="api/acme")
SHOP = Series(source=Source.CUSTOMER, host="log", zone="", operation=OperationClass.CHECK, resource="shop/requests")
BY_MINUTE = "interval: 1m, down_at: 5 %,"


class Ledger(CountedLedger):
    """A ledger without exclusions."""

    async def excluded_times(self):
        """Return none."""
        return []


@dataclass
class Month:
    """acme makes a request in each second. All of them fail in the ``outages``."""

    outages: list = field(default_factory=list)
    hidden: dict = field(default_factory=dict)
    """For each time, which is of whole intervals, how it is hidden."""
    read_back: list = field(default_factory=list)
    recorded: list = field(default_factory=list)

    def spans(self, *kinds):
        """Return the times that are hidden in one of these ways."""
        return union(span for span, kind in self.hidden.items() if kind in kinds)

    def ledger(self):
        """Return the counts that have arrived."""
        unread = subtract(self.spans("stop", "unreadable", "late"), self.read_back)
        failing = subtract(self.outages, self.spans("lost file"))  # only the other server's successes are left
        rows, readings = [], []
        for since, until in subtract([(BEGAN, NOW)], unread):
            for start in range(since, until, 300):
                if clip(failing, start, start + 300):
                    readings += [count(failing, at, at + 10) for at in range(start, start + 300, 10)]
                else:
                    rows.append(IntervalRow(series=ACME, start=start, version=1, counts={Outcome.SUCCESS: 300}))
        readings += [count(failing, *span) for span in self.spans("late")]
        return Ledger(readings, rows)

    def recorder(self, inventory):
        """Return what the alarm engine has recorded."""
        recorder = UptimeRecorder(inventory)
        recorder.watched.receiving = subtract([(BEGAN, NOW)], self.spans("stop"))
        for since, until in subtract([(BEGAN, NOW)], self.spans("stop", "unreadable")):
            recorder.record_traffic("api", since, until)
            recorder.record_progress("api", "api/web", ReadProgress(source="servers", since=since, until=until), until)
        for span in self.spans("late"):
            if clip(self.outages, *span):
                recorder.record_late_count("api", *span)
        lost = tuple(LostTime(*span, "missing_lines") for span in self.spans("lost file"))
        back = tuple(self.read_back)
        recorder.record_times(
            TrafficTimes(service="api", source="servers", lost=lost, watched=back, read_back=back), NOW
        )
        return recorder

    async def judged(self, terms):
        """Return acme's row, and the line of its report."""
        config = configured(terms)
        record = UptimeRecord(watched=self.recorder(config.inventory).watched, recorded_times=self.recorded)
        figures = CustomerFigures(config, record, NOW)
        contracts = periods_for(config.customers, figures.history, FEBRUARY, NOW)
        row, report = await anext(figures.reports(self.ledger(), contracts))
        return row, report.uptime[0]


def configured(terms="", checks="", services="api/acme"):
    return parse(SETTINGS.format(terms=terms, checks=checks, services=services), "fivenines.yaml").cfa


def count(outages, since, until):
    failed = int(length(clip(outages, since, until)))
    counts = +Counter({Outcome.SUCCESS: until - since - failed, Outcome.SERVER_FAULT: failed})
    return Reading(series=ACME, at=until - 1, counts=counts, covered_seconds=until - since)


def by_operator(kind, span):
    start, end = span
    return RecordedTime(id=f"api-{start}", kind=kind, service="api", start=start, end=end, at=NOW, by="ada", reason="-")


def random_month(seed):
    """Each of some days has a hidden time, an outage, or both. Half of those outages begin in the hidden time."""
    rng = random.Random(seed)
    month = Month()
    for day in rng.sample(range(START, END, DAY_SECONDS), rng.randint(1, 5)):
        start = day + 300 * rng.randrange(12, 120)
        end = start + rng.choice([300, 600, 900, 1_800, 3_600, 5 * 3_600])
        if rng.random() < 0.8:
            month.hidden[start, end] = rng.choice(["stop", "unreadable", "lost file", "late"])
        if rng.random() < 0.7:
            began = rng.choice([rng.randrange(start, end, 60), end + 2 * HOUR_SECONDS])
            insert(month.outages, began, began + rng.choice([120, 600, 1_800, 4 * 3_600]))
    return month


def result(row):
    (line,) = row.lines
    return line.uptime_verdict, line.credit


@pytest.mark.parametrize("seed", range(12))
async def test_the_truth_lies_between_the_least_and_the_most(seed):
    terms = BY_MINUTE if seed % 2 else ""
    month = random_month(seed)
    truth, line = await Month(month.outages).judged(terms)
    assert line.downtime_seconds == length(month.outages)

    row, line = await month.judged(terms)
    # A late count is spread over its time, so that a contract by minutes may charge all of it.
    overcharged = length(month.spans("late")) if terms else 0
    assert line.downtime_seconds - overcharged <= length(month.outages) + 0.01
    assert length(month.outages) <= line.most_downtime_seconds + line.restart_seconds + 0.01
    assert needs_review(row) or line.restart_seconds or result(row) == result(truth)

    # What can be read is read back, and an operator who knows the truth settles the rest.
    month.read_back = month.spans("stop", "unreadable")
    month.hidden = {span: kind for span, kind in month.hidden.items() if kind != "late"}
    for span in month.spans("lost file"):
        down = clip(month.outages, *span)
        month.recorded += [by_operator("downtime", each) for each in down]
        month.recorded += [by_operator("vouched", each) for each in subtract([span], down)]
    restored, line = await month.judged(terms)
    assert result(restored) == result(truth)
    assert line.most_downtime_seconds == pytest.approx(length(month.outages), abs=0.01)
    assert not needs_review(restored)


@pytest.mark.parametrize(
    ("kind", "seconds", "beside_an_outage", "unknown_seconds"),
    [
        pytest.param("stop", 600, False, 0, id="a restart"),
        pytest.param("stop", 900, False, 900, id="a longer stop"),
        pytest.param("stop", 600, True, 600, id="a restart at the end of an outage"),
        pytest.param("unreadable", 600, False, 600, id="a page that could not be read, and no check"),
    ],
)
async def test_only_a_short_hole_with_an_innocent_cause_is_forgiven(kind, seconds, beside_an_outage, unknown_seconds):
    at = START + 9 * DAY_SECONDS
    month = Month([(at - 60, at)] if beside_an_outage else [], {(at, at + seconds): kind})
    _, line = await month.judged("")
    assert line.most_downtime_seconds - line.downtime_seconds == unknown_seconds
    assert line.restart_seconds == seconds - unknown_seconds


async def test_restarts_all_count_once_they_exceed_their_share():
    starts = range(START + HOUR_SECONDS, START + 9 * DAY_SECONDS, DAY_SECONDS)
    row, line = await Month(hidden={(at, at + 600): "stop" for at in starts}).judged("")
    assert (line.most_downtime_seconds, result(row)) == (9 * 600, ("not_enough_watched", 0))


@pytest.mark.parametrize("terms", ["", BY_MINUTE])
async def test_an_ordinary_month_holds_nothing_back(terms):
    config = configured(terms, checks='url: "https://api.example/",', services="api/acme, shop")
    days = range(START, END, DAY_SECONDS)
    deployments = [(day + 10 * HOUR_SECONDS, day + 10 * HOUR_SECONDS + 20) for day in days]
    restarts = [(at, at + 120) for at in range(START + 3 * HOUR_SECONDS, END, WEEK_SECONDS)]
    work = (START + 5 * DAY_SECONDS, START + 5 * DAY_SECONDS + 2 * HOUR_SECONDS)
    counted_from = START + 10 * DAY_SECONDS
    office_hours = [
        (day + 7 * HOUR_SECONDS, day + 19 * HOUR_SECONDS) for day in range(START - DAY_SECONDS, NOW, DAY_SECONDS)
    ]

    recorder = UptimeRecorder(config.inventory)
    recorder.watched.running = recorder.watched.receiving = subtract([(BEGAN, NOW + DAY_SECONDS)], restarts)
    recorder.watched.services["api"] = [(BEGAN, NOW + DAY_SECONDS)]
    leaves_at = counted_from + DAY_SECONDS
    recorder.record_progress("api", "api/replica", ReadProgress(source="servers", until=leaves_at), leaves_at)
    scraped = subtract([(counted_from, NOW + DAY_SECONDS)], union([*deployments, *restarts, work]))
    for since, until in scraped:
        recorder.record_traffic("api", since, until)
        recorder.record_progress("api", "api/web", ReadProgress(source="servers", since=since, until=until), until)
    for since, until in office_hours:
        recorder.record_traffic("shop", since, until)
        recorder.record_pushed("shop", "clients", since, until)
        recorder.record_log("shop", until)
    rows = [
        IntervalRow(series=series, start=start, version=1, counts={Outcome.SUCCESS: 300})
        for series, spans in ((ACME, [(counted_from, NOW)]), (SHOP, office_hours))
        for since, until in spans
        for start in range(since, until, 300)
    ]

    record = UptimeRecord(watched=recorder.watched, windows=[Excuse(*work, scope={})])
    (row,) = await CustomerFigures(config, record, END + 8 * HOUR_SECONDS).rows(Ledger([], rows), FEBRUARY)
    assert [line.uptime_verdict for line in row.lines] == ["met", "met"]
    assert not needs_review(row)
