"""Backtests replay entries under another policy and compare the result with the recorded one."""

import itertools
from collections.abc import Iterable
from dataclasses import replace

import pytest
from msgspec import structs

from cfa.backtest import Backtest, BacktestResult
from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.feeds.rebuilding import EntrySequencer, RetainedFeed, rebuild_interval
from cfa.incidents.incident import Incident
from fivenines_core.model.renames import Renames
from fivenines_core.wire.categories import Outcome, Source
from fivenines_core.wire.codec import FailureRow, IntervalRow
from fivenines_core.wire.counts import collect, counts_of
from fivenines_core.wire.incident import BlastRadius
from fivenines_core.wire.series import FeedEntry
from tests.cfa.backtest_samples import OUTAGE, SECONDS, refused
from tests.cfa.world import START, World


@pytest.fixture(scope="module")
def feed() -> list[FeedEntry]:
    """Two minutes and a bit, in which an endpoint refuses everybody for 20 seconds."""
    world = World(seed=3)
    world.during(OUTAGE, 20.0, refused)
    return list(world.run(SECONDS))


@pytest.fixture(scope="module")
def recorded(feed: list[FeedEntry]) -> list[Incident]:
    """The incidents that the evaluator recorded at the time."""
    evaluator = Evaluator(CfaConfig())
    for entry in feed:
        evaluator.step(entry)
    return evaluator.incidents()


def run_backtest(feed: Iterable[FeedEntry], recorded: list[Incident], **changes: object) -> BacktestResult:
    config = CfaConfig(**changes)  # type: ignore[arg-type]
    trial = Backtest("new", config, since=START, until=START + SECONDS)
    for entry in feed:
        trial.ingest(entry)
    return trial.result(recorded)


@pytest.fixture(scope="module")
def today(feed: list[FeedEntry]) -> Backtest:
    """The same policy once more."""
    trial = Backtest("current", CfaConfig(), since=START, until=START + SECONDS)
    for entry in feed:
        trial.ingest(entry)
    return trial


@pytest.mark.slow
def test_the_original_policy_reproduces_the_recorded_pages(
    feed: list[FeedEntry], recorded: list[Incident], today: Backtest
) -> None:
    """The delay is the same, and no page is missed or false."""
    found = today.result(recorded)
    paged = [one for one in recorded if one.paged_at is not None]
    assert paged
    assert [page.incident for page in found.pages] == [one.id for one in paged]
    assert (found.missed, found.false_pages) == ((), ())
    for held in found.incidents:
        assert held.delay_seconds == held.recorded_delay_seconds
    assert found.entries == len(feed)


@pytest.mark.slow
def test_a_laxer_policy_misses_a_recorded_page(feed: list[FeedEntry], recorded: list[Incident]) -> None:
    """A policy that allows almost no false pages cannot detect an outage of 20 seconds."""
    found = run_backtest(feed, recorded, false_pages_per_year=1e-250)
    assert found.pages == ()
    assert [one.verdict for one in found.incidents if one.recorded_delay_seconds is not None] == ["missed"]


@pytest.mark.slow
def test_a_page_without_a_recorded_incident_is_false(recorded: list[Incident], today: Backtest) -> None:
    """A recorded incident that never paged is not counted as missed."""
    found = today.result([])
    assert len(found.false_pages) == len(found.pages) > 0
    ticket = replace(recorded[0], paged_at=None, severity="ticket", first_failure_at=START - 9, closed_at=START + 1)
    assert [one.verdict for one in today.result([ticket]).incidents] == ["no_page_needed"]


@pytest.mark.slow
def test_entries_before_the_span_only_warm_up_the_evaluator(feed: list[FeedEntry], recorded: list[Incident]) -> None:
    """Pages before --from and incidents outside of the span are not counted."""
    trial = Backtest("new", CfaConfig(), since=START + 110, until=START + SECONDS)
    for entry in feed:
        trial.ingest(entry)
    assert trial.result(recorded).pages == ()
    outside = [replace(one, first_failure_at=START - 900, closed_at=START - 800) for one in recorded]
    assert trial.result(outside).incidents == ()


@pytest.mark.slow
def test_gaps_are_ticked_as_in_the_engine(monkeypatch: pytest.MonkeyPatch, feed: list[FeedEntry]) -> None:
    """During two minutes without entries the evaluator ticks each second, but only until it must have noticed."""
    ticks: list[float] = []

    class CountingEvaluator(Evaluator):
        def tick(self, at: float) -> list:  # type: ignore[type-arg]
            ticks.append(at)
            return super().tick(at)

    monkeypatch.setattr("cfa.backtest.Evaluator", CountingEvaluator)
    trial = Backtest("new", CfaConfig(), since=START, until=START + SECONDS)
    trial.ingest(feed[0])
    trial.ingest(structs.replace(feed[1], received_at=feed[0].received_at + 120))
    assert 15 <= len(ticks) <= 20


def in_intervals(feed: list[FeedEntry]) -> tuple[list[IntervalRow], list[FailureRow]]:
    """The same as a ledger keeps it."""
    tallies: dict = {}
    failures = []
    for entry in feed:
        for key, tally in collect(entry.readings, untrusted=False).items():
            before = tallies.get(key, (0,) * len(tally))
            tallies[key] = tuple(a + b for a, b in zip(before, tally, strict=True))
        for reading in entry.readings:
            failures += [
                FailureRow(
                    host=entry.host, zone=entry.zone, source=entry.source, received_at=entry.received_at,
                    untrusted=False, observation=one,
                )
                for one in reading.failures
            ]  # fmt: skip
    rows = [
        IntervalRow(series=key.series, start=key.start, version=1, counts=counts_of(tally))
        for key, tally in tallies.items()
    ]
    return rows, failures


@pytest.mark.slow
def test_entries_rebuilt_from_intervals_add_up_and_page_with_the_recorded_delay(
    feed: list[FeedEntry], recorded: list[Incident]
) -> None:
    rows, failures = in_intervals(feed)
    starts = sorted({row.start for row in rows})
    numbered = EntrySequencer()
    again = [
        numbered.next(entry)
        for start in starts
        for entry in rebuild_interval(
            start,
            [row for row in rows if row.start == start],
            [one for one in failures if start <= one.observation.at < start + 300],
            (),
            RetainedFeed(Renames()),
        )
    ]
    assert [e.cursor for e in again] == list(range(1, len(again) + 1))
    assert all(a.received_at <= b.received_at for a, b in itertools.pairwise(again))

    def sums(entries: list[FeedEntry]) -> dict[tuple[Source, Outcome], int]:
        found: dict[tuple[Source, Outcome], int] = {}
        for entry in entries:
            for reading in entry.readings:
                for outcome, count in reading.counts.items():
                    key = (entry.source, outcome)
                    found[key] = found.get(key, 0) + count
        return found

    assert sums(again) == sums(feed)
    found = run_backtest(again, recorded)
    assert found.missed == ()
    assert found.false_pages == ()
    paged = [one for one in found.incidents if one.delay_seconds is not None]
    assert paged
    assert all(abs((one.delay_seconds or 0) - (one.recorded_delay_seconds or 0)) <= 10 for one in paged)


@pytest.mark.slow
@pytest.mark.parametrize(
    "difference",
    [
        {"scope": {"endpoint": "another"}},
        {"blast_radius": BlastRadius(resources=("another",))},
        {"category": "latency"},
    ],
    ids=["scope", "tables", "category"],
)
def test_a_page_about_tables_does_not_stand_for_another_failure_at_the_same_time(
    recorded: list[Incident], today: Backtest, difference: dict
) -> None:
    paged = next(one for one in recorded if one.paged_at is not None)
    found = today.result([*recorded, replace(paged, id="i-other", **difference)])
    assert [one.incident for one in found.missed] == ["i-other"]
