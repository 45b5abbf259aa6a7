"""Failures of a location that reached nothing are unobserved, and no real outage is hidden with them."""

import contextlib
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import pytest
from msgspec.structs import replace

from collector.config import CollectorConfig
from collector.ingest.uplink import NO_UPLINK, UplinkFilter
from collector.ledger import uplink_restore
from collector.ledger.ledger import Ledger
from collector.process import Ports
from fivenines_core.wire.categories import Level, OperationClass, Outcome
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.series import Reading
from tests.collector.samples import make_batch, make_failure, make_health, make_series, running
from tests.ports import free_port

START = 1_764_000_000
ZONES = ("az1", "az2", "az3")
CUT = range(70, 82)
Probe = Callable[[str, str, int], Outcome]
"""The outcome for a zone, check and second."""


def reading(zone: str, check: str, second: int, outcome: Outcome, level: Level = Level.ATTEMPT) -> Reading:
    at = START + second
    names = {"operation": OperationClass.CHECK, "resource": check, "check": check}
    failures = () if outcome is Outcome.SUCCESS else (make_failure(at + 0.1, outcome=outcome, **names),)
    series = make_series(f"{zone}-canary-1", partition=None, level=level, **names)
    return Reading(series=series, at=at, counts={outcome: 1}, failures=failures)


def arrivals(
    probe: Probe,
    *,
    zones: Sequence[str] = ZONES,
    offline: Sequence[str] = ("az3",),
    silence: range = range(CUT.start, CUT.stop + 2),
    every: int = 1,
    seconds: int = 90,
) -> Iterator[Batch]:
    """Yield the batches of two checks in order of arrival. The ``offline`` zones spool theirs during ``silence``."""
    spools: dict[str, list[Reading]] = {zone: [] for zone in zones}
    for second in range(seconds):
        for zone, spool in spools.items():
            if (second - 15 * (2 - ZONES.index(zone)) - 15) % every == 0:
                spool += [reading(zone, check, second, probe(zone, check, second)) for check in ("shop", "api")]
            if zone not in offline or second not in silence:
                host, at = f"{zone}-canary-1", START + second + 0.5
                yield make_batch(second + 1, at, host=host, readings=tuple(spool), health=make_health(at, host=host))
                spool.clear()


def tally(batches: Iterator[Batch]) -> tuple[int, int]:
    """Return the failures that count and the unobserved probes."""
    uplink_filter = UplinkFilter()
    stored = [uplink_filter.apply(batch, batch.sent_at) for batch in batches]
    counts = [item for batch in stored for kept in batch.readings for item in kept.counts.items()]
    return (
        sum(count for outcome, count in counts if outcome.is_bad),
        sum(row.count for batch in stored for row in batch.unobserved if row.reason == NO_UPLINK),
    )


def failing(
    zones: Sequence[str] = ("az3",),
    checks: Sequence[str] = ("shop", "api"),
    during: range = CUT,
    outcome: Outcome = Outcome.UNREACHABLE,
) -> Probe:
    return lambda zone, check, at: outcome if zone in zones and check in checks and at in during else Outcome.SUCCESS


@pytest.mark.parametrize(("every", "unobserved"), [(1, 24), (60, 2)])
def test_a_location_that_reached_nothing_is_unobserved(every: int, unobserved: int) -> None:
    assert tally(arrivals(failing(), every=every)) == (0, unobserved)


def test_two_locations_can_lose_their_uplinks_together() -> None:
    assert tally(arrivals(failing(ZONES[1:]), offline=ZONES[1:])) == (0, 48)


@pytest.mark.slow
def test_an_uplink_can_be_lost_for_hours() -> None:
    hours = range(70, 7300)
    batches = arrivals(failing(during=hours), zones=ZONES[1:], silence=hours, every=60, seconds=7310)
    assert tally(batches) == (0, 242)


def test_a_single_locations_failures_count() -> None:
    assert tally(arrivals(failing(), zones=("az3",))) == (24, 0)


def test_failures_count_if_the_location_reached_the_collector() -> None:
    assert tally(arrivals(failing(), offline=())) == (24, 0)


def test_failures_count_if_the_location_reached_another_target() -> None:
    assert tally(arrivals(failing(checks=("shop",)))) == (12, 0)


def test_error_responses_count() -> None:
    assert tally(arrivals(failing(outcome=Outcome.SERVER_FAULT))) == (24, 0)


@pytest.mark.parametrize("offline", [("az3",), ZONES[1:], ZONES])
def test_failures_count_if_every_location_saw_them(offline: Sequence[str]) -> None:
    assert tally(arrivals(failing(ZONES), offline=offline)) == (72, 0)


def test_a_short_outage_that_one_location_saw_while_the_collector_was_away_counts() -> None:
    assert tally(arrivals(failing(ZONES), offline=ZONES, every=60)) == (2, 0)


@pytest.mark.parametrize("second", [69, 85], ids=["before the others fall silent", "after the others are back"])
def test_a_timeout_at_the_edge_of_the_collectors_absence_counts(second: int) -> None:
    healthy = arrivals(failing(()), offline=ZONES, every=100, seconds=87)
    batches = [batch for batch in healthy if batch.zone != "az3" or batch.sent_at < START + CUT.start]
    timeout = reading("az3", "shop", second, Outcome.TIMEOUT)
    assert tally(iter([*batches, make_batch(91, START + 87, host="az3-canary-1", readings=(timeout,))])) == (1, 0)


def test_a_real_outage_during_a_lost_uplink_counts_for_its_service_only() -> None:
    def probe(zone: str, check: str, second: int) -> Outcome:
        return (failing(ZONES) if check == "shop" else failing())(zone, check, second)

    assert tally(arrivals(probe)) == (36, 12)


def test_failures_from_before_the_collector_started_count() -> None:
    assert tally(batch for batch in arrivals(failing()) if batch.sent_at > START + 75) == (24, 0)


@pytest.mark.parametrize(("level", "unobserved"), [(Level.ATTEMPT, 25), (Level.CONFIRM, 24)])
def test_a_timeout_that_ends_after_the_uplink_is_back_does_not_count(level: Level, unobserved: int) -> None:
    """A retry is dropped too, but was no planned probe."""
    late = reading("az3", "shop", 80, Outcome.TIMEOUT, level)
    last = make_batch(91, START + 90, host="az3-canary-1", readings=(late,))
    assert tally(iter([*arrivals(failing()), last])) == (0, unobserved)


@pytest.mark.slow
async def test_ledger_feed_and_metrics_agree(tmp_path: Path) -> None:
    now = float(START)
    async with running(CollectorConfig(port=free_port(), data_dir=tmp_path), Ports(clock=lambda: now)) as client:
        for batch in arrivals(failing(), zones=ZONES[1:]):
            now = batch.sent_at
            assert (await client.post(batch))[0] == 200
        rows = await client.rows(start=START, end=START + 300)
        unobserved = (await client.get(f"/v1/unobserved?start={START}&end={START + 300}"))[1]
        feed = str((await client.get("/v1/feed?after=0&limit=1000"))[1])
        page = (await client.get("/metrics"))[1].splitlines()
    assert {outcome for row in rows for outcome in row.counts} == {Outcome.SUCCESS}
    assert NO_UPLINK in str(unobserved)
    assert NO_UPLINK in feed
    assert "unreachable" not in feed
    assert {line.split()[-1] for line in page if 'outcome="unreachable"' in line} == {"0.0"}


def without(batches: Iterator[Batch], check: str, zones: Sequence[str], after: int = 0) -> Iterator[Batch]:
    """Yield the batches of a fleet in which ``zones`` do not run ``check`` from the second ``after`` on."""
    for batch in batches:
        kept = [each for each in batch.readings if each.series.check != check or each.at < START + after]
        yield replace(batch, readings=tuple(kept)) if batch.zone in zones else batch


@pytest.mark.parametrize(("every", "unobserved"), [(1, 24), (60, 2)])
def test_a_check_that_only_the_cut_location_runs_is_unobserved_too(every: int, unobserved: int) -> None:
    assert tally(without(arrivals(failing(), every=every), "shop", ZONES[:2])) == (0, unobserved)


def test_a_check_that_only_one_location_runs_counts_if_that_reached_another_target() -> None:
    assert tally(without(arrivals(failing(checks=("shop",))), "shop", ZONES[:2])) == (12, 0)


def test_failures_count_if_a_location_shares_no_check() -> None:
    assert tally(without(without(arrivals(failing()), "shop", ZONES[:2]), "api", ("az3",))) == (12, 0)


def test_failures_of_an_unshared_check_count_while_the_collector_is_away() -> None:
    assert tally(without(arrivals(failing(), offline=ZONES), "shop", ZONES[:2])) == (24, 0)


@pytest.mark.slow
def test_the_last_failure_of_a_location_that_stopped_running_a_check_expires() -> None:
    late = range(3800, 3870)

    def probe(zone: str, check: str, second: int) -> Outcome:
        return (failing(("az1",), during=range(100)) if second < 100 else failing(during=late))(zone, check, second)

    batches = without(arrivals(probe, silence=late, every=60, seconds=3880), "shop", ("az1",), after=100)
    assert tally(batches) == (2, 2)


def test_one_of_two_hosts_in_a_location_can_lose_its_uplink() -> None:
    assert tally(replace(batch, zone="az1") for batch in arrivals(failing())) == (0, 24)


@pytest.mark.slow
@pytest.mark.parametrize(("replayed_bytes", "failures"), [(10**6, 0), (0, 12)], ids=["whole cut", "only its end"])
def test_a_restart_of_the_collector_during_the_cut_is_handled(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, replayed_bytes: int, failures: int
) -> None:
    """Failures from before the part of the feed that is read again count."""
    monkeypatch.setattr(uplink_restore, "REPLAY_BYTES_MAX", replayed_bytes)
    batches, stored = list(arrivals(failing(), zones=ZONES[1:])), []
    for after_restart in (False, True):
        with contextlib.closing(Ledger(tmp_path)) as ledger:
            due = [batch for batch in batches if (batch.sent_at > START + 76) == after_restart]
            stored += [ledger.apply([batch], at=batch.sent_at)[0].batch for batch in due]
    assert sum(len(each.failures) for batch in stored for each in batch.readings) == failures
    assert sum(row.count for batch in stored for row in batch.unobserved) == 24 - failures
