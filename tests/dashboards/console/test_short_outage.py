"""A short outage is drawn at its true times and depth, whichever source has seen it and however old it is."""

import contextlib
import json
import time

import aiohttp
import pytest
from msgspec.structs import asdict

from cfa.services.history import uptime_steps_between, with_uptime
from cfa.services.reading import read_shares
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.record import WatchedTime
from dashboards.console import graphs, incident_page
from dashboards.console.engine_client import AlarmEngineClient
from dashboards.console.histories import HistoryCache, HistoryQuery
from dashboards.console.incident_charts import charts
from fivenines.config import parse
from fivenines.embedded import secrets
from fivenines.embedded.wiring import resolve_monitoring
from fivenines_core.wire.api_history import Graph, Series
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_services import Service
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import Reading
from fivenines_core.wire.series import Series as CountedSeries
from tests.cfa.process_support import get
from tests.cfa.shell_world import eventually
from tests.cfa.uptime import logged
from tests.cfa.uptime.counted_ledger import CountedLedger
from tests.cfa.uptime.uptime_support import END, START, inventory_of, outage, row, servers, timeline_of
from tests.fivenines.components import running
from tests.ports import free_port

DOWN = range(420, 660)
"""The seconds of a total outage, which lies across the border of two intervals."""


def drawn(timeline):
    """Return the series of the quarter of an hour around the outage."""
    starts = uptime_steps_between(START, START + 899)
    empty = [None] * len(starts)
    graph = with_uptime(Graph(good=empty, bad=empty, p50_ms=empty, p99_ms=empty), timeline, starts)
    return Series(**asdict(graph), start=starts.start, step=starts.step)


def dips(series, origin=START):
    """Return the uptime of each step with downtime, by its start."""
    times = (series.start + index * series.step - origin for index in range(len(series.uptime)))
    return {at: round(uptime, 2) for at, uptime in zip(times, series.uptime, strict=True) if uptime not in (None, 1)}


async def scraped(every):
    """Return the timeline of counters that are scraped at this interval, with ten requests a second."""
    series = CountedSeries(source=Source.SERVER, host="a", zone="", operation=OperationClass.CHECK, resource="shop")
    readings = []
    for start in range(0, 900, every):
        failed = 10 * len(set(range(start, start + every)).intersection(DOWN))
        counts = {Outcome.SUCCESS: 10 * every - failed, Outcome.SERVER_FAULT: failed}
        readings.append(Reading(series=series, at=START + start + every - 1, counts=counts, covered_seconds=every))
    calculator = UptimeCalculator(inventory_of(), UptimeRecord(watched=logged.WATCHED), END)
    await read_shares(calculator, CountedLedger(readings), START, END)
    return calculator.timeline("shop")


async def test_checks_logs_and_counters_draw_the_same_outage():
    of_log = await logged.timelines(logged.steady("acme", range(900), DOWN))
    of_checks = await timeline_of(outages=[outage("checks", DOWN.start, DOWN.stop)])
    for timeline in (of_checks, of_log["shop"], of_log["acme"], await scraped(15), await scraped(60)):
        series = drawn(timeline)
        assert dips(series) == dict.fromkeys(DOWN[::10], 0)
        assert graphs.availability(series, 0.999).summary == "down 4 min"


async def test_counts_of_five_minutes_are_drawn_as_averages_and_called_so():
    without_slots = await timeline_of([servers(1, 120, 180), servers(2, 240, 60)])
    without_record = await timeline_of([row(1, 120, 180), row(2, 240, 60)], watched=WatchedTime())
    for timeline in (without_slots, without_record, await scraped(300)):
        series = drawn(timeline)
        assert dips(series) == dict.fromkeys(range(300, 600, 10), 0.4) | dict.fromkeys(range(600, 900, 10), 0.8)
        assert graphs.availability(series, 0.999).summary.endswith("averaged where exact times are unknown")
        are_averages = ["an average of several minutes" in text for text in graphs.readings(series, "UTC")]
        assert are_averages == [False] * 30 + [True] * 60


def test_only_long_steps_get_a_warning():
    assert graphs.long_steps_note(Series(step=30)) == ""
    assert graphs.long_steps_note(Series(step=300)).startswith("Each step is the average of 5 min")


def test_a_short_axis_has_seconds_in_its_labels():
    series = Series(start=0, step=10, good=[None] * 78)
    assert graphs.ticks(series, "UTC") == ["00:00:00", "00:03:15", "00:06:30", "00:09:45", "00:13:00"]


def write_log(path, origin):
    """Write a request a second for the hours before and after the outage."""
    with path.open("w") as log:
        for second in range(-3_600, 3_600):
            at = time.strftime("%d/%b/%Y:%H:%M:%S +0000", time.gmtime(origin + second))
            status = 502 if second in DOWN else 200
            log.write(f'192.0.2.1 - - [{at}] "GET / HTTP/1.1" {status} 5 "-" "curl"\n')


@contextlib.asynccontextmanager
async def monitoring(config):
    """Run the collector and the alarm engine, and yield the console's cache of graphs."""
    async with running("collector", config), running("cfa", config), aiohttp.ClientSession() as session:
        yield HistoryCache(AlarmEngineClient(f"http://127.0.0.1:{config.cfa.port}", session))


@pytest.mark.slow
async def test_an_outage_of_days_ago_is_exact_after_its_log_was_read_back_and_after_a_restart(tmp_path):
    origin = int(time.time()) // 3_600 * 3_600 - 3 * 86_400
    log = tmp_path / "access.log"
    write_log(log, origin)
    settings = {
        "state_dir": str(tmp_path),
        "services": {"api": {"clients": {"log": str(log), "past": "7d"}}},
        "collector": {"port": free_port()},
        "cfa": {"port": free_port()},
    }
    config = resolve_monitoring(parse(json.dumps(settings), "fivenines.yaml"), tmp_path)
    secrets.ensure(tmp_path)
    incident = Incident(id="i", first_failure_at=origin + DOWN.start, ended_at=origin + DOWN.stop)
    start, end = incident_page.graph_span(incident, time.time())

    async def is_read():
        _, service = await get(config.cfa, "/v1/services/api")
        return service.get("downtime_seconds") == len(DOWN)

    for _start in ("first", "second"):
        async with monitoring(config) as cache:
            await eventually(is_read, 120)
            series = await cache.get(["api"], HistoryQuery(start=start, end=end), wait=60)
            refused, _ = await get(config.cfa, "/v1/history?service=api&only=uptime&source=clients")
        uptime = charts(incident, [Service(name="api")], series, {})[0].series
        assert dips(uptime, origin) == dict.fromkeys(DOWN[::10], 0)
        assert (uptime.start - origin, graphs.length(uptime)) == (DOWN.start - 120, len(DOWN) + 240)
        assert uptime.sources == {"clients": uptime.uptime}
        assert not uptime.averaged
        assert dips(series["api"], origin) == {300: 0.4, 600: 0.8}
        assert refused == 400
        log.write_text("")  # the second start has only the ledger
