"""``report --log`` says what a missed verdict rests on, and its option leaves that out."""

import re
import shlex
from datetime import UTC, datetime, timedelta
from itertools import cycle
from pathlib import Path

import pytest

from fivenines.log_report import file_texts
from fivenines_core.model.formatting import duration, uptime_percent
from tests.collector.logs.sample_lines import line
from tests.fivenines.commands.reporting.log_runs import report, run

START = datetime(2024, 3, 4, 10, tzinfo=UTC)
SLA = "slas: {gold: {target: 99.9 %, down_at: 5 %, credits: {99.9 %: 10 %}}}"
DAY = ("--from", "2024-03-04", "--to", "2024-03-04")


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def requests(seconds, **values):
    times = (f"{START + timedelta(seconds=second):%d/%b/%Y:%H:%M:%S %z}" for second in seconds)
    usual = {"host": "acme", "path": "/cart"}
    return [line(time=time, client=f"192.0.2.{number % 200}", **(usual | values)) for number, time in enumerate(times)]


HEALTHY = requests(range(0, 7200, 60)) + requests(range(5, 7200, 60), host="birch")
OUTAGE = range(1000, 3000, 5)


def notes_in(messages):
    """Return the names, the kind and the quoted option of each note that has one."""
    quoted = "(?:'[^']*'|\"'\")+"
    note = rf"The result for (.*?) (?:probably )?rests on (.*?): .*? leaves them out, but .*?: --excluded ({quoted})"
    return re.findall(note, " ".join(messages.split()))


@pytest.mark.slow
@pytest.mark.parametrize("options", [DAY, ("--sla", "gold", *DAY)])
@pytest.mark.parametrize(
    ("values", "kind"),
    [({"status": 499}, "callers that gave up waiting"), ({"status": 503, "path": "/login"}, "requests for /login")],
)
def test_a_missed_verdict_names_the_kind_that_it_rests_on(values, kind, options):
    Path("fivenines.yaml").write_text(SLA)
    lines = HEALTHY + requests(OUTAGE, **values)

    document, messages = report(lines, *options)

    ((names, said, option),) = notes_in(messages)
    assert ("acme" in names, "birch" in names, said) == (True, False, kind)
    assert any("400 of 400 failures" in note for note in document["missing"])
    without, _ = report(lines, *options, "--excluded", *shlex.split(option))
    assert not any(part["downtime_seconds"] for part in without["parts"])


@pytest.mark.slow
@pytest.mark.parametrize(
    "division", [[], ["--part", "host"], ["--part", "host", "--part-pattern", "^(acme|birch)$"]], ids=str
)
def test_scanners_at_the_bare_address_are_named_with_an_option_that_works(division):
    lines = HEALTHY + requests(OUTAGE, status=504, host="203.0.113.7")
    ((names, _, option),) = notes_in(run(lines, *division).stderr)
    assert names == "the service"
    assert re.search(r"good +240\n +failed +0\n", run(lines, *division, "--excluded", *shlex.split(option)).stderr)


def test_an_outage_of_the_usual_traffic_gets_no_note():
    _, messages = report(HEALTHY + requests(OUTAGE, status=503) + requests(OUTAGE, status=503, host="birch"))
    assert "missed" in messages
    assert "rests on" not in messages


HOUR, DAY_SECONDS = 3_600, 86_400
OFFICE_HOURS = [second for second in range(0, 5 * DAY_SECONDS, 300) if second % DAY_SECONDS < 8 * HOUR]
OFFICE = requests(OFFICE_HOURS[::2]) + requests(OFFICE_HOURS[1::2], host="birch")
NIGHTS_TOO = range(30, 4 * DAY_SECONDS, 2 * HOUR)
BURST = requests([HOUR + number // 10 for number in range(600)], status=500, path="/hook")
DEAD_HOST = requests(NIGHTS_TOO, status=502, host="old")
CRAWLER = requests(NIGHTS_TOO, status=503, agent="Crawler/1.0 (it's a robot)")
SWEEPS = [each for second in NIGHTS_TOO for each in requests([second], status=503, path=f"/shell{second}.php")]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("doubtful", "kind"),
    [
        (DEAD_HOST, "requests for the host old"),
        (CRAWLER, "requests from the user agent “Crawler/1.0 (it's a robot)”"),
        (SWEEPS, "requests for 49 paths that never worked"),
    ],
    ids=["host", "agent", "paths"],
)
def test_the_kind_with_most_downtime_is_named_and_its_option_gives_the_promised_figure(doubtful, kind):
    icons = requests(OFFICE_HOURS[::9], path="/icon32.png")  # their route is the scanner's too
    lines = OFFICE + icons + BURST + doubtful
    document, messages = report(lines)

    (names, said, option), *_ = notes_in(messages)
    assert (names.startswith("the service"), said) == (True, kind)
    assert re.search(r"most of the downtime is estimated from \d\d failed requests", messages)
    assert not any("--" in note for note in (*document["missing"], *document["accounting"]))
    (without,) = report(lines, "--excluded", *shlex.split(option))[0]["uptime"]
    assert without["downtime_seconds"] < 120 < 40 * HOUR < document["uptime"][0]["downtime_seconds"]
    figure = f"{uptime_percent(without['uptime'])} uptime (down {duration(without['downtime_seconds'])})"
    assert f"Without them, the service has {figure}" in messages


@pytest.mark.slow
@pytest.mark.parametrize("path", ["/cart", "/icon32.png"], ids=["the usual route", "a rare route"])
def test_under_an_sla_a_tenant_that_has_never_worked_rests_on_its_host(path):
    Path("fivenines.yaml").write_text(SLA)
    icons = requests(OFFICE_HOURS[::9], path="/icon32.png")
    dead_host = requests(NIGHTS_TOO, status=502, host="old", path=path)
    _, messages = report(OFFICE + icons + dead_host, "--sla", "gold")
    assert notes_in(messages) == [("old", "requests for the host old", "'host=\"old\"'")]


@pytest.mark.slow
def test_under_an_sla_a_log_without_tenants_is_called_the_service():
    Path("fivenines.yaml").write_text(SLA)
    ((names, _, _),) = notes_in(run(OFFICE + CRAWLER, "--sla", "gold").stderr)
    assert names == "the service"


@pytest.mark.slow
def test_a_large_log_does_not_blame_a_dead_tenant_on_the_usual_route(monkeypatch):
    monkeypatch.setattr(file_texts, "SMALL_BYTES", 0)
    Path("fivenines.yaml").write_text(SLA)
    _, messages = report(OFFICE + DEAD_HOST, "--sla", "gold")
    assert "The result for old probably rests on requests for the host old" in messages
    assert "--excluded" not in messages


@pytest.mark.slow
@pytest.mark.parametrize(
    ("doubtful", "success"),
    [(DEAD_HOST, {"host": "old"}), (CRAWLER, {"agent": "Crawler/1.0 (it's a robot)"})],
    ids=["host", "agent"],
)
def test_a_host_or_agent_that_has_worked_once_is_named_without_an_option(doubtful, success):
    _, messages = report(OFFICE + doubtful + requests([4 * DAY_SECONDS + 100], **success))
    assert re.search(
        r"the service.*? rests on requests (for the host old|from the user agent).*a real outage", messages
    )
    assert "--excluded" not in messages


@pytest.mark.slow
@pytest.mark.parametrize(
    "outage",
    [
        pytest.param(requests(NIGHTS_TOO[5:11], status=499), id="a hang"),
        pytest.param(
            requests(OFFICE_HOURS[::9], path="/poll") + requests(NIGHTS_TOO[5:11], status=502, path="/poll") * 2,
            id="a route that has worked",
        ),
        pytest.param(
            [
                line(time=f"04/Mar/2024:21:{minute:02}:00 +0000", status=502, host="acme", path="/poll")
                for minute in range(60)
            ],
            id="one caller, as a robot would be",
        ),
    ],
)
def test_no_option_would_leave_out_a_night_in_which_nothing_worked(outage):
    worked = requests([0], path="/poll")
    from_the_proxy = requests([11 * HOUR + 1_000], path="/robots.txt")
    _, messages = report(OFFICE + worked + from_the_proxy + outage)
    assert "in place of successes, so this may be a real outage." in messages
    assert "excluded" not in messages


def steady(outage, status, **values):
    """A request every ten seconds for four hours. Those in the ``outage`` fail."""
    seconds = range(0, 4 * HOUR, 10)
    healthy = requests([second for second in seconds if second not in outage], **values)
    return healthy + requests([second for second in seconds if second in outage], status=status, **values)


SECOND_HOUR = range(HOUR, 2 * HOUR)
BUSY_NEIGHBOUR = requests(range(0, 4 * HOUR, 2), host="birch")
HALF_AN_HOUR = range(HOUR, HOUR + 1_800)
STATIC_FILES = requests(range(4 * HOUR), path="/logo.png")
BROKEN_ROUTE = steady(HALF_AN_HOUR, 502, path="/pay")
REAL_OUTAGES = {
    "a hang that fills no interval": steady(range(HOUR + 60, HOUR + 420), 499),
    "a hang that spares a static file": steady(SECOND_HOUR, 499) + requests(range(0, 4 * HOUR, 30), path="/logo.png"),
    "one tenant's hang": steady(SECOND_HOUR, 499) + BUSY_NEIGHBOUR,
    "one tenant's only route": steady(SECOND_HOUR, 502, path="/graphql") + BUSY_NEIGHBOUR,
    "a hang among many more static files": steady(HALF_AN_HOUR, 499) + STATIC_FILES,
    "a route with little of the traffic": BROKEN_ROUTE + STATIC_FILES,
    "one caller's route": [re.sub(r"192.0.2.\d+", "192.0.2.1", each) for each in BROKEN_ROUTE] + STATIC_FILES,
}


@pytest.mark.slow
@pytest.mark.parametrize("is_large", [False, True], ids=["read again", "read once"])
@pytest.mark.parametrize("options", [DAY, ("--sla", "gold", *DAY)], ids=["objective", "SLA"])
@pytest.mark.parametrize("outage", REAL_OUTAGES)
def test_no_option_would_leave_out_failures_that_took_the_place_of_successes(outage, options, is_large, monkeypatch):
    if is_large:
        monkeypatch.setattr(file_texts, "SMALL_BYTES", 0)
    Path("fivenines.yaml").write_text(SLA)
    _, messages = report(REAL_OUTAGES[outage], *options)
    assert "missed" in messages
    assert "excluded" not in messages


def with_a_broken_release(seconds, **values):
    """A request every ten seconds for four hours. Those of these ``seconds`` have other values, and fail."""
    healthy = requests([second for second in range(0, 4 * HOUR, 10) if second not in seconds])
    return healthy + requests(seconds, status=500, **values)


ALL_MOVED = with_a_broken_release(SECOND_HOUR[::10], path="/v2/cart")
NEW_PATHS = [each.replace("/v2/cart", f"/v2/{name}") for each, name in zip(ALL_MOVED, cycle(["cart", "pay", "help"]))]
BROKEN_RELEASES = {
    "new paths": (NEW_PATHS, "3 paths that never worked"),
    "one tenant's new paths": (NEW_PATHS + BUSY_NEIGHBOUR, "3 paths that never worked"),
    "a new app": (with_a_broken_release(SECOND_HOUR[::30], agent="ShopApp/2.0"), "the user agent “ShopApp/2.0”"),
    "a new host": (with_a_broken_release(range(3 * HOUR, 4 * HOUR, 20), host="new"), "the host new"),
}


@pytest.mark.slow
@pytest.mark.parametrize("options", [DAY, ("--sla", "gold", *DAY)], ids=["objective", "SLA"])
@pytest.mark.parametrize("release", BROKEN_RELEASES)
def test_no_option_would_leave_out_a_release_that_has_never_worked(release, options):
    Path("fivenines.yaml").write_text(SLA)
    lines, kind = BROKEN_RELEASES[release]
    _, messages = report(lines, *options)
    assert re.search(f"rests on requests (for|from) {kind}.*this may be a real outage", messages)
    assert "excluded" not in messages


@pytest.mark.slow
def test_a_sweep_on_top_of_the_usual_successes_gets_its_option():
    lines = steady(range(0), 200) + requests(SECOND_HOUR[::10], status=503, agent="Crawler/1.0")
    assert [said for _, said, _ in notes_in(report(lines)[1])] == ["requests from the user agent “Crawler/1.0”"]


@pytest.mark.slow
def test_no_option_would_leave_out_the_outage_of_a_rarely_used_route():
    """Its requests are too few for a slump of the service, and too far apart for a burst."""
    seconds = range(0, 2 * DAY_SECONDS, 1_500)
    outage = seconds[40:70]
    working = requests([second for second in seconds if second not in outage], path="/checkout")
    lines = requests(range(0, 2 * DAY_SECONDS, 30)) + working + requests(outage, status=500, path="/checkout")
    _, messages = report(lines)
    assert re.search("rests on requests for /checkout.*this may be a real outage", messages)
    assert "excluded" not in messages


@pytest.mark.slow
def test_rarely_read_pages_beside_others_that_work_are_no_scanners():
    by_day = requests(OFFICE_HOURS[::9], path="/wiki/Start")
    names = ("Ash", "Elm", "Fir", "Oak", "Yew", "Box")
    at_night = [
        requests([at], status=500, path=f"/wiki/{name}") for at, name in zip(NIGHTS_TOO[5:11], names, strict=True)
    ]
    _, messages = report(OFFICE + by_day + [each for (each,) in at_night])
    assert "missed its objective" in messages
    assert "--excluded" not in messages


@pytest.mark.slow
def test_a_dead_host_is_named_although_the_route_that_is_called_there_has_more_failures():
    hook = requests(OFFICE_HOURS[::9], path="/hook") + requests(range(HOUR, HOUR + 900, 60), status=502, path="/hook")
    _, messages = report(OFFICE + hook + requests(NIGHTS_TOO[5:11], status=502, host="old", path="/hook"))
    assert "The result for the service and old rests on requests for the host old" in messages


@pytest.mark.slow
def test_a_large_log_does_not_blame_a_dead_host_on_the_route_that_is_called_there(monkeypatch):
    monkeypatch.setattr(file_texts, "SMALL_BYTES", 0)
    _, messages = report(OFFICE + requests(NIGHTS_TOO, status=502, host="old", path="/hook"))
    assert re.search("probably rests on requests for the host old.*may also have succeeded", messages)


@pytest.mark.slow
def test_closed_tabs_that_are_spread_over_the_log_get_their_option():
    _, messages = report(STATIC_FILES + requests(range(0, 4 * HOUR, 10), status=499))
    assert [said for _, said, _ in notes_in(messages)] == ["callers that gave up waiting"]


@pytest.mark.slow
def test_no_option_would_shorten_an_outage_that_scanners_have_shared_with_customers():
    scans = [each for second in NIGHTS_TOO[5:11] for each in requests([second], status=503, path=f"/{second}.php")]
    _, messages = report(OFFICE + scans + requests([15 * HOUR], status=503))
    assert re.search("rests on requests for 6 paths that never worked.*this may be a real outage", messages)
    assert "--excluded" not in messages


@pytest.mark.slow
def test_the_headline_of_the_page_says_if_a_few_requests_make_most_of_the_downtime():
    run(OFFICE + DEAD_HOST, formats="html")
    (page,) = Path("reports").glob("*.html")
    assert "missed its objective; most of the downtime is estimated from 32 failed requests." in page.read_text()


@pytest.mark.slow
def test_a_large_log_is_read_once_and_promises_no_figure(monkeypatch):
    monkeypatch.setattr(file_texts, "SMALL_BYTES", 0)
    _, messages = report(HEALTHY + requests(OUTAGE, status=499))
    assert [said for _, said, _ in notes_in(messages)] == ["callers that gave up waiting"]
    assert "Without them" not in messages
    assert "check yourself that this was no real outage" in messages


@pytest.mark.slow
def test_robots_that_get_502_have_met_an_outage():
    _, messages = report(OFFICE + [each.replace(" 503 ", " 502 ") for each in SWEEPS + CRAWLER])
    assert "missed its objective" in messages
    assert "--excluded" not in messages


def test_a_verdict_that_is_not_missed_gets_no_note():
    _, messages = report(HEALTHY + requests([1000], status=499), "--objective", "90 %")
    assert not notes_in(messages)


@pytest.mark.slow
def test_only_the_failures_of_the_period_decide():
    day_before = requests(range(-86_400, -80_000, 5), status=499)
    _, messages = report(day_before + HEALTHY + requests(OUTAGE, status=503), *DAY)
    assert not notes_in(messages)


def test_a_host_that_only_got_4xx_gets_no_statement_even_if_those_count_as_good():
    Path("fivenines.yaml").write_text(SLA)
    lines = HEALTHY + requests(range(9), host="scanner", status=404)
    document, _ = report(lines, "--sla", "gold", "--good", 'status=~"4.."')
    assert {part["part"] for part in document["parts"]} == {"acme", "birch"}


def test_a_health_check_is_called_regularly_and_a_scanner_is_not():
    monitor = requests(range(0, 7200, 300), path="/v1-health")
    scanner = requests([100, 101, 4000], path="/actuator/env")
    _, messages = report(sorted(HEALTHY[::4] + monitor + scanner))
    assert re.findall("only they have met then costs nothing: --excluded '(.*?)'", messages) == ['path=~"/v1-health"']


@pytest.mark.slow
def test_a_result_that_rests_on_recorded_downtime_blames_no_request():
    lines = HEALTHY + requests(range(1000, 1030), status=499)
    assert notes_in(report(lines)[1])
    assert not notes_in(report(lines, "--downtime", "2024-03-04 11:00 to 11:30")[1])


@pytest.mark.slow
def test_the_last_line_explains_a_verdict_that_seems_to_contradict_its_uptime():
    lines = requests(range(-36_000, 45_000, 60)) + requests(range(1000, 1140), status=503)
    _, messages = report(lines, "--objective", "99.84 %", *DAY)
    assert "that meets the objective, which allows 2 min 18 s in the whole period" in messages


def test_the_last_line_says_how_many_tenants_have_missed():
    _, messages = report(HEALTHY + requests(OUTAGE, status=503))
    assert messages.endswith("tenants that missed the objective: 1 of 2")
