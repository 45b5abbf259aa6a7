"""The view models of the overview and incident pages."""

from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dashboards.console import banner, evidence, matrix, scopes
from fivenines.commands.display.views import describe_slow_detection
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.api_status import Cell, Status, Window
from tests.dashboards import samples


def known(name: str, **changes: Any) -> SimpleNamespace:
    """What a console knows in a state of :mod:`samples`."""
    answers = samples.state(name)
    answers["status"] |= changes
    return SimpleNamespace(
        status=msgspec.convert(answers["status"], Status),
        open_incidents=read(answers["open"], list[Incident]),
        closed_incidents=read(answers["closed"], list[Incident]),
    )


def banner_of(state: SimpleNamespace, problem: str | None = None) -> banner.Banner:
    return banner.choose_banner(state.status, problem, state.open_incidents, state.closed_incidents)


@pytest.mark.parametrize(
    ("name", "mood", "title"),
    [
        ("well", "healthy", "All healthy"),
        ("zone_down", "failing", "1 incident"),
        ("starting", "warn", "Measuring… 48 of 72 cells"),
        ("no_data", "unknown", "No data for 14 s"),
    ],
)
def test_the_banner_has_a_sentence_for_each_state(name: str, mood: str, title: str) -> None:
    shown = banner_of(known(name))
    assert (shown.mood, shown.title) == (mood, title)


def test_nothing_is_shown_as_healthy_while_the_engine_is_unreachable() -> None:
    shown = banner_of(known("well"), "cannot be reached")
    assert shown.mood == "unknown"
    assert "cannot be reached" in shown.detail


def test_a_region_with_unobserved_cells_is_not_shown_as_healthy() -> None:
    shown = banner_of(known("well", matrix=samples.matrix({"az1": (0, 0)})))
    assert shown.mood == "warn"
    assert "24 of 72" in shown.detail


def test_a_probed_cell_that_has_never_responded_is_red() -> None:
    """Nothing failed either: a table may be missing, or the canary's key."""
    state = known("well")
    assert state.status is not None
    silent = Cell(zone="az1", check="carts", operation="write", connection="fresh", unobserved=30)
    status = msgspec.structs.replace(state.status, matrix=[*state.status.matrix, silent], ready=False)
    shown = banner.choose_banner(status, None, ())
    assert (shown.mood, shown.title) == ("failing", "carts has never responded")
    (page, *_) = known("zone_down").open_incidents
    assert banner.choose_banner(status, None, [replace(page, severity="ticket")]) == shown
    assert banner.choose_banner(status, None, [page]).title == "1 incident"
    just_begun = msgspec.structs.replace(silent, unobserved=2)
    assert banner.choose_banner(msgspec.structs.replace(status, matrix=[just_begun]), None, ()).title.startswith(
        "Measuring"
    )


def test_rarely_probed_cells_are_awaited_without_a_warning() -> None:
    """After a zone's return, cells that are probed every half minute have no result yet."""
    cells = samples.matrix({})
    nothing = {"good": 0, "bad": 0, "verdict": "unobserved"}
    waiting = [cell | nothing | {"due_in_seconds": due} for cell, due in zip(cells, (40.0, 40.0, 55.0), strict=False)]
    shown = banner_of(known("well", matrix=[*waiting, *cells[3:]]))
    assert shown.mood == "healthy"
    assert "69 of 72 cells" in shown.detail
    assert "3 rarely probed ones are due within 55 s" in shown.detail


def test_failures_without_an_incident_are_mentioned() -> None:
    """A few failures are neither hidden nor called an incident."""
    shown = banner_of(known("well", matrix=samples.matrix({"az3": (29, 1)})))
    assert (shown.mood, shown.title) == ("warn", "No incident, a few failures")


def test_failures_of_an_incident_that_has_just_closed_are_attributed_to_it() -> None:
    """What was paged a minute ago is not called "not enough for an alarm"; what closed earlier explains nothing."""
    state = known("well", matrix=samples.matrix({"az3": (29, 1)}))
    incident_over = read(samples.incident(state="closed", closed_at=samples.NOW - 20), Incident)
    shown = banner.choose_banner(state.status, None, (), [incident_over])
    assert shown.title == "An incident was just resolved"
    assert shown.detail.startswith("store: down in zone az1; ")
    long_over = replace(incident_over, closed_at=samples.NOW - 61)
    taken_in = replace(incident_over, folded_into="i-other")
    assert banner.choose_banner(state.status, None, (), [long_over, taken_in]).title == "No incident, a few failures"


def test_a_healthy_minute_after_a_bad_one_mentions_both() -> None:
    shown = banner_of(known("well", availability=samples.availability(96)))
    assert shown.mood == "healthy"
    assert shown.detail.endswith("Over the last 5 minutes, reads and writes are below the objective.")


def test_a_ticket_is_not_called_an_incident_that_pages() -> None:
    """Nobody was paged, and the banner says so."""
    state = known("zone_down")
    tickets = [replace(i, severity="ticket") for i in state.open_incidents]
    shown = banner.choose_banner(state.status, None, tickets)
    assert (shown.mood, shown.title) == ("warn", "1 ticket")
    assert "Nobody was paged" in shown.detail


@given(
    good=st.integers(0, 1000), bad=st.integers(0, 1000),
    verdict=st.sampled_from(["ok", "breach", "not_enough_evidence", "unobserved", "something_new"]),
)  # fmt: skip
def test_unobserved_data_is_never_green(good: int, bad: int, verdict: str) -> None:
    """A tile or window is green only with results and the verdict ok. A tile is also green with a few successes alone."""
    cell = Cell(zone="az1", check="fips", operation="write", connection="fresh", verdict=verdict, good=good, bad=bad)
    window = Window(good=good, bad=bad, verdict=verdict)
    green = good + bad > 0 and verdict == "ok"
    assert (matrix.build_tile(cell).verdict == "ok") == (
        green or (good > bad == 0 and verdict == "not_enough_evidence")
    )
    assert (scopes.window_display(window).verdict == "ok") == green


def test_an_unknown_cell_is_unobserved() -> None:
    """A hole in the matrix is hatched, not missing."""
    table = matrix.build_matrix([c for c in known("well").status.matrix if (c.zone, c.check) != ("az1", "fips")])  # type: ignore[union-attr]
    card = next(card for card in table.rows[0].cards if card.check == "fips")
    assert {tile.verdict for line in card.lines for tile in line.tiles} == {"unobserved"}


def test_cells_that_are_not_planned_are_not_shown_as_unobserved() -> None:
    """A check has one line, and neither it nor the store's endpoints are missed where they have no place."""
    store = known("well").status.matrix  # type: ignore[union-attr]
    shop = Cell(zone="az1", check="shop", operation="check", connection="fresh", verdict="ok", good=9, bad=0)
    row = matrix.build_matrix([*store, shop]).rows[0]
    card = next(card for card in row.cards if card.check == "shop")
    assert [(line.name, [tile.verdict for tile in line.tiles]) for line in card.lines] == [
        ("check", ["ok", "unprobed"])
    ]
    assert row.unseen == 0


def test_the_matrix_keeps_its_order() -> None:
    """Zones, endpoints, operations and connections stand where they always stand, whatever the order of the answer."""
    cells = known("zone_down").status.matrix  # type: ignore[union-attr]
    table = matrix.build_matrix(cells)
    assert [row.zone for row in table.rows] == list(samples.ZONES)
    assert [line.short for line in table.rows[0].cards[0].lines] == ["write", "strong", "eventual"]
    assert table.connections == ("fresh", "pooled")
    assert (table.rows[0].unseen, table.rows[1].failing) == (24, 24)


def test_groups_follow_the_scopes() -> None:
    """Region first, then zones; a zone × endpoint is its own kind, a partition is not a table."""
    groups = scopes.build_groups(known("zone_down").status.availability)  # type: ignore[union-attr]
    kinds = [group.kind for group in groups]
    assert kinds == ["region", "zone", "endpoint", "zone-endpoint", "operation", "table", "partition"]
    assert [(row.scope, row.side) for row in groups[1].rows][:2] == [("az1", "read"), ("az1", "write")]
    assert groups[1].note == "1 scope below the objective"


def test_a_rarely_probed_service_shows_its_detection_delay() -> None:
    """This applies to an hourly check and to a table that no canary probes."""
    (healthy, *_) = samples.availability()
    seldom = healthy | {"scope": {"service": "shop"}, "outage_seen_after_seconds": 3_600}
    counted = healthy | {"scope": {"table": "orders"}, "outage_seen_after_seconds": 18_000}
    status = samples.status(availability=[healthy | {"outage_seen_after_seconds": 2}, seldom], seen_late=[counted])
    parsed = known("well", **status).status
    groups = scopes.build_groups([*parsed.availability, *parsed.seen_late])
    delays = {row.scope: row.late for group in groups for row in group.rows}
    after = "an outage is seen after"
    assert delays == {"local": "", "shop": f"{after} 1 h", "orders": f"{after} 5 h"}
    assert describe_slow_detection(parsed) == f"shop reads, {delays['shop']}; orders reads, {delays['orders']}"


def test_a_window_shows_its_count_or_no_data() -> None:
    some = scopes.window_display(Window(good=9000, bad=0, verdict="not_enough_evidence"))
    assert some.note == "0 of 9,000 failed"
    assert "too few requests" in some.title
    assert scopes.window_display(Window()).value == "no data"


def test_the_summary_of_the_matrix_adds_up_each_endpoint() -> None:
    endpoints, rows = matrix.summarise(known("zone_down").status.matrix)
    assert endpoints == samples.ENDPOINTS
    assert [(tiles[0].verdict, tiles[0].note) for tiles in rows.values()] == [
        ("unobserved", ""),
        ("breach", "66 of 180"),
        ("not_enough_evidence", "6 of 180"),
    ]


def test_the_evidence_has_the_statistics_and_the_observers() -> None:
    section = evidence.build(known("zone_down").open_incidents[0])
    facts = dict(section.facts)
    assert "once in > 1000 billion years" in facts["Confidence"]
    assert (facts["Healthy from"], facts["Not trusted"]) == ("az3-canary-2", "az1-canary-1")
    assert [bar.phrase for bar in section.reasons] == ["connection refused", "HTTP 500", "timeout"]


def test_a_recovery_is_evidence_only_if_it_bounds_the_failures() -> None:
    measured = read(samples.recovered(), Incident)
    assert dict(evidence.build(measured).facts)["Recovery"].startswith("182 successes from 3 observers")

    only_an_end = {"last_failure_at": samples.NOW - 40, "quiet_seconds": 30, "successes": 1}
    reported = read(samples.recovered() | {"recovery": only_an_end}, Incident)
    assert "Recovery" not in dict(evidence.build(reported).facts)
