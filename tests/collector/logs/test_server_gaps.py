"""One server's missing day is noted, and nothing else is taken for one."""

import time
from pathlib import PurePath

import numpy as np
import pytest

from collector.logs.server_gaps import ServerGap, ServerLines, describe_gaps
from collector.logs.servers import server_of
from tests.collector.logs.stored_log import append, lines
from tests.collector.samples import running
from tests.collector.scrape.fake_server import eventually

HOUR = 3_600
DAY = 24 * HOUR
MONDAY = 1_709_510_400
MONTH = np.arange(MONDAY, MONDAY + 28 * DAY, 120.0)
DAYS = (MONTH - MONDAY) // DAY
HOURS = MONTH % DAY // HOUR
OFFICE = (DAYS % 7 < 5) & (HOURS >= 8) & (HOURS < 18)


def gaps(times_by_file):
    servers = ServerLines()
    for file, times in times_by_file.items():
        servers.add(PurePath(file), np.append(times, np.nan))
    return servers.gaps()


@pytest.mark.parametrize(
    "paths",
    [
        "access.log access.log.1 access.log.3.gz access.log-20261210 access.log-20261210.zst access.2.log",
        "access.log access-2026-12-10.log access_2026-12-10T13-00-00.000.log.gz access.10-12-2026.log access.log.1796860800",
        "web1/access.log 2026-12-10/web1/access.log web1/2026/12/10/access.log web1/2026/12/10/13/access.log",
        "web1/2026-12-10.log web1/2026-12-11.log.gz",
        "W3SVC1/u_ex261210.log W3SVC1/u_ex26121113.log",
        "year=2026/month=12/day=09/web1.log year=2026/month=12/day=10/web1.log",
        "192.0.2.1.log 192.0.2.1.log.2.gz 192.0.2.1-20261210.log",
    ],
)
def test_the_files_of_one_server_belong_together(paths):
    assert len({server_of(PurePath(path)) for path in paths.split()}) == 1


def test_other_names_are_other_servers():
    paths = "web1.log web2.log web-1.log web-2.log 192.0.2.1.log 192.0.2.2.log a/access.log b/access.log"
    paths += " 2026/12/10/10.0.0.1/access.log 2026/12/10/11.0.0.1/access.log"
    assert len({server_of(PurePath(path)) for path in paths.split()}) == len(paths.split())


@pytest.mark.parametrize(
    ("pattern", "name"),
    [
        ("/var/log/web{server}/access.log.{day}.gz", "web2"),
        ("logs/web{server}.log-202403{day:02}", "web2.log"),
        ("logs/2024-03-{day:02}/web{server}/access.log", "web2"),
    ],
)
@pytest.mark.parametrize("days", [3, 28])
def test_a_missing_day_is_named_by_its_folder_or_file(pattern, name, days):
    files = {
        pattern.format(server=server, day=day + 1): MONTH[day == DAYS]
        for server in (1, 2)
        for day in range(days)
        if (server, day) != (2, 1)
    }
    assert gaps(files) == [ServerGap(name, (MONDAY + DAY, MONDAY + 2 * DAY))]


def test_a_missing_day_is_found_among_idle_nights_and_weekends():
    found = gaps({"web1.log": MONTH[OFFICE], "web2.log": MONTH[OFFICE & (DAYS != 9)]})
    assert found == [ServerGap("web2.log", (MONDAY + 8 * DAY + 18 * HOUR, MONDAY + 10 * DAY + 8 * HOUR))]


NO_GAP = {
    "added": {"a": MONTH, "b": MONTH[DAYS > 9]},
    "retired": {"a": MONTH, "b": MONTH[DAYS < 9]},
    "tried, and added later": {"a": MONTH, "b": np.append(MONTH[DAY // 120], MONTH[DAYS > 9])},
    "all are silent": {"a": MONTH[DAYS != 9], "b": MONTH[DAYS != 9]},
    "a deployment": {"a": MONTH, "b": MONTH[(DAYS != 9) | (HOURS > 2)]},
    "blue and green": {"a": MONTH[DAYS // 3 % 2 == 0], "b": MONTH[DAYS // 3 % 2 == 1]},
    "a host with office hours": {"a": MONTH, "b": MONTH[OFFICE & (DAYS != 9)]},
    "an idle host": {"a": MONTH, "b": np.random.default_rng(0).choice(MONTH, 60)},
    "restored under another name": {"a": MONTH, "b": MONTH[DAYS != 9], "restored": MONTH[DAYS == 9]},
    "a single server": {"a.log.1": MONTH[DAYS < 9], "a.log": MONTH[DAYS > 9]},
}


@pytest.mark.parametrize("case", NO_GAP)
def test_no_note_is_needed(case):
    assert gaps(NO_GAP[case]) == []


def test_the_notes_are_limited_to_a_period_and_summed_up():
    found = gaps({"a": MONTH, "b": MONTH[DAYS % 4 != 2]})
    notes = list(describe_gaps(found, (MONDAY + 4 * DAY, MONDAY + 28 * DAY), "Europe/Berlin"))
    assert notes[0].startswith("b has no lines from 10 Mar 01:00 to 11 Mar 01:00 CET")
    assert notes[3:] == ["Further gaps of single servers: 3, of b."]


@pytest.mark.slow
async def test_the_collector_warns_of_a_day_that_one_servers_past_lacks(tmp_path, config_of, caplog):
    now = time.time()
    for server in ("web1", "web2"):
        hours = [hour for hour in range(72, 0, -1) if server == "web1" or not 24 < hour <= 48]
        append(tmp_path / f"{server}.log", "".join(lines(server, now - hour * HOUR) for hour in hours))
    log = {"service": "shop", "files": [tmp_path / "web*.log"], "past_seconds": 4 * DAY}
    async with running(config_of(logs=[log])) as client:
        await eventually(client, lambda entries: "web2.log has no lines from" in repr(entries))
    assert caplog.text.count("web2.log has no lines from") == 1
