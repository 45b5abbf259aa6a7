"""Services on the console: headlines, budgets, graphs and time input."""

from datetime import datetime
from fnmatch import fnmatchcase
from typing import Any

import pytest
from msgspec import convert

from dashboards.console import graphs, incident_buttons, overview
from dashboards.console.mute_form import MuteForm, to_request_body
from fivenines_core.wire.api_history import IncidentSpan, Series
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_monitoring import Monitoring
from fivenines_core.wire.api_services import Service, Services
from tests.dashboards.sample_services import listing, outage, row
from tests.dashboards.samples import NOW, state


def listed(rows: list[Any], *incidents: Any) -> Services:
    return convert(listing(state("well") | {"services": rows, "open": incidents}, ""), Services)


def test_the_headline_is_the_unacknowledged_page() -> None:
    """Without an incident, a service without data is named instead of "All healthy"."""
    others = outage(NOW, acknowledged_by="ops"), outage(NOW, severity="ticket")
    assert overview.headline(listed([], *others, outage(NOW, id="new")), None).incident.id == "new"
    assert overview.headline(listed([row("a", state="unknown"), row("b")]), None).title == "a: no data"
    assert overview.headline(listed([row("b")]), "Cannot reach it").mood == "unknown"


def test_the_headline_says_why_there_is_no_data() -> None:
    """In the alarm engine's own words."""
    answers = state("no_data")
    answers["status"]["feed_error"] = "the disk is full"
    assert "the disk is full" in overview.headline(convert(listing(answers, ""), Services), None).detail


def test_a_collector_that_does_not_answer_is_named() -> None:
    """The reason is shown too."""
    feeds = [{"url": "http://one", "ok": True}, {"url": "http://two", "error": "disk full"}]
    found = overview.problems(convert({"ready": True, "feeds": feeds}, Monitoring))
    assert found == ["Collector http://two does not respond: disk full"]


@pytest.mark.parametrize(
    ("left", "words"),
    [
        (0.29, "29 %"),
        (0.9999, "99 %"),
        (0.001, "under 1 %"),
        (0.0, " 0 % left"),
        (-1.5, "spent 2.5 times"),
        (None, "unknown"),
    ],
)
def test_the_budget_is_never_rounded_up(left: float | None, words: str) -> None:
    """Nor is a small remainder shown as zero."""
    assert words in overview.budget(Service(name="a", full_budget_remaining=left), NOW)


def test_a_graph_leaves_gaps_and_shades_incidents() -> None:
    """The line stops where nothing was measured, and an incident of no length still shows."""
    incidents = [
        IncidentSpan(start=25, end=25, severity="ticket"),
        IncidentSpan(start=80),
        IncidentSpan(start=-9, end=-1),
    ]
    graph = graphs.availability(Series(step=25, good=[4, None, 4, 1], bad=[0, None, 0, 3], incidents=incidents), 0.99)
    assert graph.lines == {"availability": "M0.0,0H25.0M50.0,0H75.0V75H100.0"}
    assert graph.bands == [
        graphs.Band("unknown", 25, 25),
        graphs.Band("warn", 24.6, 0.8),
        graphs.Band("failing", 75, 25),
    ]
    assert graph.limit == 1


def test_a_day_is_green_only_if_it_met_the_objective() -> None:
    """Exactly at the objective counts as met; a day without data does not."""
    days = graphs.days(Series(good=[999, 998, 900, None], bad=[1, 2, 100, None]), 0.999)
    assert [mood for mood, _ in days] == ["healthy", "warn", "failing", "unknown"]


def test_a_day_that_has_just_begun_is_no_redder_than_one_with_more_downtime() -> None:
    downtime = [1500, 600, 20]
    uptime = [1 - 1500 / 86_400, 1 - 600 / 86_400, 1 - 20 / 600]
    series = Series(step=86_400, good=[9] * 3, bad=[1] * 3, uptime=uptime, downtime_seconds=downtime)
    assert [mood for mood, _ in graphs.days(series, 0.999)] == ["failing", "warn", "warn"]


def test_graphs_and_days_include_a_logs_past_from_before_the_first_probe() -> None:
    probes = {"good": [None, None, None, 9], "bad": [None, None, None, 0]}
    series = Series(step=86_400, uptime=[None, 0.5, 1, 1], downtime_seconds=[None, 43_200, 0, 0], **probes)
    assert graphs.fit(series).uptime == [0.5, 1, 1]
    assert [mood for mood, _ in graphs.days(series, 0.999)] == ["unknown", "failing", "healthy", "healthy"]


def test_graphs_begin_with_the_first_result() -> None:
    fitted = graphs.fit(Series(start=100, step=10, good=[None, None, 4, 1, None], bad=[None, None, 0, 3, None]))
    assert (fitted.start, fitted.good) == (120, [4, 1])
    assert graphs.availability(fitted, 0.99).bands == []


def test_a_rarely_probed_service_has_gaps_only_where_probes_are_missing() -> None:
    good = [1, None, None, 1, *[None] * 10, 1, None]
    series = Series(step=10, good=good, bad=[good and 0 for good in good], interval_seconds=30)
    assert graphs.availability(series, 0.99).bands == [graphs.Band("unknown", 62.5, 25)]


def test_daily_bars_begin_on_the_second_day() -> None:
    def bars(days: int) -> int:
        return len(graphs.days(Series(good=[None] * (90 - days) + [9] * days, bad=[0] * 90), 0.99))

    assert [bars(days) for days in (0, 1, 2, 40)] == [0, 0, graphs.DAY_BARS_MIN, 40]


def test_a_silence_matches_an_address_with_brackets() -> None:
    """The scope of a silence is a pattern, and an IPv6 address looks like one."""
    assert fnmatchcase(
        "[::1]:80", incident_buttons.silence_scope(Incident(id="i", scope={"router": "[::1]:80"}))["router"]
    )


@pytest.mark.parametrize(("starts", "offset"), [("2027-01-10T02:30", "+01"), ("2027-07-10T02:30", "+02")])
def test_a_start_is_read_in_its_time_zone(starts: str, offset: str) -> None:
    """In winter and in summer."""
    body = to_request_body(MuteForm("ops", {}, "1h 30 min", starts=starts, time_zone=" Europe/Berlin"))
    assert (body["starts_at"], body["for_seconds"]) == (datetime.fromisoformat(starts + offset).timestamp(), 5400)


@pytest.mark.parametrize(
    ("typed", "words"),
    [
        ({"time_zone": "Berlin"}, "like Europe/Berlin"),
        ({"time_zone": "Europe"}, "like Europe/Berlin"),
        ({"time_zone": "Europe/Berlin", "starts": "2027-03-28T02:30"}, "skip 02:30"),
        ({"starts": "tomorrow"}, "not a time"),
        ({"duration": "2"}, "not a duration"),
    ],
)
def test_a_mistake_in_the_form_is_named(typed: dict[str, str], words: str) -> None:
    """Nothing is guessed."""
    with pytest.raises(ValueError, match=words):
        to_request_body(convert({"by": "ops", "scope": {}, "duration": "1h"} | typed, MuteForm))
