"""The evaluator as a whole: determinism, restarts, false alarms and speed."""

import time
from collections.abc import Iterable
from dataclasses import replace

import msgspec
import numpy as np
import pytest
from msgspec import structs

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.engine.views import availability_view, status_view
from cfa.incidents.incident import Incident
from fivenines_core.wire.categories import Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading, Series
from tests.cfa.engine.feeding import EventSummary, evaluate
from tests.cfa.on_call import messages
from tests.cfa.world import ENDPOINTS, FAULTS, OPERATIONS, START, ZONES, World


def outage(name: str = "power_off", seconds: float = 70, **words: str) -> list[FeedEntry]:
    """The feed of a fault from second 20 to 40."""
    world = World()
    FAULTS[name](world, 20.0, 20.0, **(words or {"zone": "az1"}))
    return list(world.run(seconds))


@pytest.fixture(scope="module")
def uninterrupted() -> tuple[list[FeedEntry], list[EventSummary], bytes]:
    """An outage, the events of an uninterrupted evaluator, and its last snapshot."""
    entries = outage()
    evaluator, events = evaluate(entries)
    return entries, events, evaluator.snapshot()


@pytest.mark.slow
def test_the_same_entries_give_the_same_events_and_incident_ids(
    uninterrupted: tuple[list[FeedEntry], list[EventSummary], bytes],
) -> None:
    entries, events, _ = uninterrupted
    assert evaluate(entries)[1] == events


@pytest.mark.slow
@pytest.mark.parametrize("at", [19, 21, 22, 30, 41, 47])
def test_a_restart_at_any_moment_gives_the_same_later_events(
    at: int, uninterrupted: tuple[list[FeedEntry], list[EventSummary], bytes]
) -> None:
    entries, whole, last = uninterrupted
    before = [e for e in entries if e.received_at < START + at]
    first, events = evaluate(before)
    second, rest = evaluate(entries[len(before) :], Evaluator.restore(CfaConfig(), first.snapshot()))
    assert events + rest == whole
    assert second.snapshot() == last


@pytest.mark.slow
def test_a_snapshot_keeps_untrusted_hosts_masked_failures_and_closed_incidents() -> None:
    world = World()
    FAULTS["host_sick"](world, 10.0, 30.0, host="az1-canary-1")
    FAULTS["only_servers_see"](world, 15.0, 60.0, router="az2-router-2")
    entries = list(world.run(90))
    whole, events = evaluate(entries)
    first, before = evaluate(entries[: len(entries) // 2])
    second, rest = evaluate(entries[len(entries) // 2 :], Evaluator.restore(CfaConfig(), first.snapshot()))
    assert before + rest == events
    assert second.snapshot() == whole.snapshot()


@pytest.mark.parametrize("data", [b"", b"\x00", b"\x81\xa7version\x63", b"not msgpack at all"])
def test_damaged_snapshots_are_rejected(data: bytes) -> None:
    """They raise ValueError, and never give a partly restored evaluator."""
    with pytest.raises(ValueError, match="snapshot"):
        Evaluator.restore(CfaConfig(), data)


@pytest.mark.slow
def test_incidents_survive_json() -> None:
    """The JSON form of an incident is the incident, without the alerts that only delivery needs."""
    evaluator, _ = evaluate(outage())
    (incident,) = evaluator.incidents()
    assert Incident.from_json(incident.to_json()) == replace(incident, alerts=())
    assert incident.id.endswith("-zone-az1")
    assert incident.paged_at is not None
    assert incident.evidence.failures > 100
    assert incident.reasons["connect_refused"] > 100
    assert incident.examples[0].reason
    assert incident.witnesses.bad == ("az2-canary-1", "az2-canary-2", "az3-canary-1", "az3-canary-2")
    assert "az1 fails reads and writes for canaries in az2 and az3" in incident.summary


@pytest.mark.slow
@pytest.mark.parametrize(("broad_ratio", "pages"), [("0.3", 1), ("0.2", 2)])
def test_a_broader_scope_that_began_with_a_paged_one_replaces_it_or_pages_later(broad_ratio: str, pages: int) -> None:
    """Either way a page names the endpoint. At the lower ratio the scan keeps blaming the two scopes separately."""
    world = World()
    FAULTS["path_errors"](world, 20.0, 90.0, "az1", ENDPOINTS[0])
    FAULTS["endpoint_errors"](world, 22.0, 90.0, ENDPOINTS[0], broad_ratio)
    evaluator, events = evaluate(world.run(70))
    paged = {incident_id for _, incident_id, _, _, notify in events if notify == "trigger"}
    assert len(paged) == pages
    assert {"endpoint": ENDPOINTS[0]} in [incident.scope for incident in evaluator.incidents() if incident.id in paged]


@pytest.mark.slow
def test_a_zone_power_failure_pages_by_name_within_ten_seconds() -> None:
    """The page names the zone, both sides, and reads and writes."""
    evaluator, events = evaluate(outage())
    triggers = [t for t in events if t[4] == "trigger"]
    assert len(triggers) == 1
    assert triggers[0][0] - START - 20 <= 5
    (incident,) = evaluator.incidents()
    assert (incident.scope, incident.operations, incident.side) == ({"zone": "az1"}, ("read", "write"), "both")
    assert incident.state == "closed"


@pytest.mark.slow
def test_failures_of_a_closed_incident_begin_no_new_episode() -> None:
    """The next episode begins with the next failure."""
    evaluator, events = evaluate(outage(seconds=55))
    assert events[-1][2] == "closed"
    assert evaluator.store_probes.episode_at is None


def sparse(hours: float, share: float, seed: int) -> Iterable[FeedEntry]:
    """Hours of all canaries, one entry of five seconds each, failures independent with probability ``share``."""
    rng = np.random.default_rng(seed)
    cells = [(e, o) for e in ENDPOINTS for o in OPERATIONS]
    hosts = [(f"{z}-canary-{k}", z) for z in ZONES for k in (1, 2)]
    cursor = 0
    for step in range(int(hours * 720)):
        for host, zone in hosts:
            cursor += 1
            readings = []
            for i, (endpoint, operation) in enumerate(cells):
                router_zone = ZONES[(step + i) % 3]
                series = Series(
                    source=Source.CANARY,
                    host=host,
                    zone=zone,
                    operation=operation,
                    resource="canary",
                    check=endpoint,
                    partition=f"p{(step + i) % 9}",
                    address=f"{router_zone}-router-{1 + i % 2}",
                    address_zone=router_zone,
                )
                bad = int(rng.binomial(5, share))
                counts = {o: n for o, n in ((Outcome.SUCCESS, 5 - bad), (Outcome.SERVER_FAULT, bad)) if n}
                readings.append(Reading(series=series, at=int(START) + step * 5, counts=counts))
            at = START + step * 5 + 1 + cursor % 6 / 10
            yield FeedEntry(
                cursor=cursor, received_at=at, host=host, zone=zone, source=Source.CANARY, readings=tuple(readings)
            )


@pytest.mark.proof(part="alerts")
def test_two_hours_of_failures_at_the_objectives_rate_page_nobody() -> None:
    evaluator, events = evaluate(sparse(2, 1e-4, 3))
    assert events == []
    region = next(r for r in availability_view(evaluator, evaluator.at) if r.scope == {"region": "local"})
    assert region.windows["1h"].bad > 0


@pytest.mark.slow
def test_an_outage_that_arrives_an_hour_late_is_counted_but_opens_nothing() -> None:
    late = [structs.replace(e, received_at=e.received_at + 3_600) for e in outage()]
    evaluator, events = evaluate(late)
    assert events == []
    region = next(r for r in availability_view(evaluator, evaluator.at) if r.side == "write")
    assert region.windows["6h"].bad > 50


@pytest.mark.slow
def test_a_host_distrusted_twice_in_a_minute_leaves_no_negative_counts() -> None:
    world = World()
    world.recusals += [(10.0, 40.0, "az1-canary-1"), (42.0, 50.0, "az1-canary-1")]
    evaluator, _ = evaluate(world.run(60))
    assert evaluator.statistics.windows.sums.min() == 0


@pytest.mark.slow
def test_an_untrusted_hosts_last_minute_is_subtracted_from_the_windows() -> None:
    world = World()
    FAULTS["host_sick"](world, 10.0, 20.0, host="az1-canary-1", knows="yes")
    evaluator, events = evaluate(world.run(60))
    assert events == []
    assert all(row.windows["5m"].bad == 0 for row in availability_view(evaluator, evaluator.at))
    assert status_view(evaluator, evaluator.at).untrusted == []


@pytest.mark.slow
def test_results_that_were_never_counted_are_not_subtracted() -> None:
    """A host is distrusted again soon after its return. Its results from the untrusted time were in no figure."""
    world = World()
    world.recusals += [(10.0, 20.0, "az1-canary-1"), (25.0, 35.0, "az1-canary-1")]
    evaluator, _ = evaluate(world.run(45))
    assert evaluator.statistics.windows.sums.min() == 0
    assert all(row.windows["5m"].good > 0 for row in availability_view(evaluator, evaluator.at))


@pytest.mark.slow
def test_a_snapshot_with_negative_counts_still_has_a_status() -> None:
    """Earlier versions could subtract counts twice. Such a window is unobserved, and the rest is shown."""
    evaluator, _ = evaluate(World().run(5))
    evaluator.statistics.windows.sums[0] = -3
    rows = availability_view(Evaluator.restore(CfaConfig(), evaluator.snapshot()), evaluator.at)
    assert {row.windows["5m"].verdict for row in rows} == {"unobserved"}


@pytest.mark.slow
def test_windows_count_every_attempt_once() -> None:
    entries = list(World().run(30))
    evaluator, _ = evaluate(entries)
    attempts = sum(n for e in entries if e.source is Source.CANARY for r in e.readings for n in r.counts.values())
    rows = [r for r in availability_view(evaluator, evaluator.at) if r.scope == {"region": "local"}]
    assert sum(r.windows["5m"].good for r in rows) == attempts


@pytest.mark.slow
def test_the_status_has_the_documented_fields() -> None:
    """The status has the fields of the API page, 72 cells that answered, and every target."""
    evaluator, _ = evaluate(World().run(30))
    status = status_view(evaluator, evaluator.at)
    wanted = {"at", "region", "objective", "ready", "cells_answered", "cells_expected", "data_age_seconds", "matrix"}
    assert wanted | {"availability", "recused", "targets", "incidents_open", "false_pages_per_year"} <= set(
        msgspec.to_builtins(status)
    )
    assert (status.ready, status.cells_answered, status.state) == (True, 72, "OK")
    matrix = status.matrix
    assert isinstance(matrix, list)
    assert {cell.verdict for cell in matrix} == {"ok"}
    assert all(2 <= cell.latency_ms_p50 <= 5 for cell in matrix)


@pytest.mark.slow
def test_missing_data_is_not_reported_as_healthy() -> None:
    """Cells are unobserved, availability is null and the state is INSUFFICIENT_DATA. A monitoring ticket opens."""
    evaluator, _ = evaluate(World().run(30))
    later = evaluator.at + 120
    (events,) = evaluator.tick(later)
    assert (events.incident.finding, events.incident.severity, messages([events])) == ("monitoring_blind", "ticket", [])
    assert evaluator.tick(later + 1) == []
    status = status_view(evaluator, later)
    assert status.state == "INSUFFICIENT_DATA"
    assert {(c.verdict, c.availability) for c in status.matrix} == {("unobserved", None)}


def test_an_evaluator_without_entries_reports_everything_as_unknown() -> None:
    evaluator = Evaluator(CfaConfig())
    status = status_view(evaluator, START)
    assert (status.ready, status.state, status.matrix) == (False, "INSUFFICIENT_DATA", [])
    assert evaluator.tick(START) == []
    assert Evaluator.restore(CfaConfig(), evaluator.snapshot()).incidents() == []


@pytest.mark.slow
def test_a_step_is_quick() -> None:
    """A calm entry costs about a millisecond of processor time, the worst evaluation of an outage some 20."""
    entries = outage(seconds=60)
    evaluator, spent = Evaluator(CfaConfig()), []
    for entry in entries:
        start = time.thread_time()
        evaluator.step(entry)
        spent.append(time.thread_time() - start)
    assert np.median(spent) < 0.002
    assert np.quantile(spent, 0.99) < 0.05


@pytest.mark.slow
def test_an_outage_that_began_while_the_collector_was_down_is_dated_by_late_results() -> None:
    """The incident and its summary begin with the outage, not with the collector's return."""
    world = World()
    FAULTS["collector_down"](world, 10.0, 80.0)
    FAULTS["dns_empty"](world, 30.0, 100.0, endpoint=ENDPOINTS[0])
    evaluator, _ = evaluate(world.run(100))
    (incident,) = [one for one in evaluator.incidents() if one.severity == "page"]
    assert START + 20 < incident.first_failure_at <= START + 31
    assert time.strftime("since %H:%M:%S", time.gmtime(incident.first_failure_at)) in incident.summary
