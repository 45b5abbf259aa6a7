"""``fivenines downtime``, and the commands that offer it for a gap."""

import asyncio
import json
import re
import shlex
from datetime import date, datetime, timedelta
from types import SimpleNamespace
from zoneinfo import ZoneInfo

import pytest
from msgspec import structs

from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.commands.shared.gap_commands import events_with_commands
from fivenines_core.model.gap_wording import gaps_by_name
from fivenines_core.wire.part import parse_name
from tests.cfa.customers.closed_month import DAY, closed_month
from tests.cfa.excluding.logged_month import LoggedMonth, starting_month
from tests.collector.logs.stored_log import append, lines
from tests.fivenines.commands.at_closed_month import run

NOON = 1_709_553_600


def test_a_tenants_own_gap_is_recorded_for_that_tenant():
    gaps = [(NOON, NOON + 3_600)]
    by_name = gaps_by_name([SimpleNamespace(about=parse_name("api/acme"), gaps=gaps, refused_gaps=gaps)])
    text = "\n".join(events_with_commands(by_name, {}, "UTC"))
    assert text.startswith("api/acme had requests refused (4xx)")
    assert "fivenines downtime record api/acme --reason 'requests refused'" in text


def test_gaps_are_named_once_for_each_service_and_many_are_summed_up():
    gaps = [(NOON + day * DAY, NOON + day * DAY + 600 * (day + 1)) for day in range(5)]
    judged = [
        SimpleNamespace(about=parse_name(name), gaps=gaps[first:], long_gaps=(), refused_gaps=())
        for name, first in (("api/a", 0), ("api", 2), ("shop", 5))
    ]
    assert gaps_by_name(judged) == {"api": gaps}

    text = "\n".join(events_with_commands({"api": gaps}, {}, "Europe/Berlin", most=3))
    assert re.findall(r"--from (\S+)", text) == [f"2024-03-0{day}T13:00:00+01:00" for day in (6, 7, 8)]
    assert "and 2 more, of 30 min in all" in text
    assert max(map(len, text.splitlines())) <= 80


@pytest.mark.slow
async def test_downtime_is_recorded_for_the_tenants_that_were_confirmed_and_can_be_undone(tmp_path):
    async with closed_month(tmp_path, time_zone="Europe/Berlin") as site:
        month = f"--month {site.month.name}"
        times = f"--from '{site.month.name}-21 10:15' --to 11:40"
        record = f"downtime record api/birch api/dune {times} --reason '[red]nginx'"
        assert "none → 10 %" in (await run(site, record, answer="n\n", status=2)).stdout
        assert "Nothing is recorded" in (await run(site, "downtime")).stdout

        done = await run(site, f"{record} --public-reason Refused --by ada", answer="y\n")
        assert 'Customers will read "Recorded downtime: Refused"' in done.stdout
        assert "Acme" not in done.stdout
        assert "warning" not in done.stderr
        for command in ("downtime list api", f"incidents outages --service api {month}", f"customers {month}"):
            shown = (await run(site, command)).stdout
            assert re.search(r"Recorded as downtime for api/birch, api/dune: .*10:15.*11:40", shown), shown
            assert "[red]nginx" in shown
        assert json.loads((await run(site, "downtime list api/acme --json")).stdout) == []
        reported = await run(site, f"report {month} --service api/dune --format json --out {tmp_path}")
        assert "Recorded as downtime for api/dune: 21" in reported.stderr

        record_id = re.search(r"downtime undo (\S+)", done.stdout)[1]
        undone = json.loads((await run(site, f"downtime undo {record_id} --for api/birch --yes --json")).stdout)
        assert [each["service"] for each in undone["recorded"]] == ["api/dune"]
        assert undone["changes"][0]["after"]["credit_percent"] == 0
        await run(site, (await run(site, "downtime list")).stdout.partition("back: fivenines ")[2], answer="y\n")
        assert "fivenines downtime list" in (await run(site, f"downtime undo {record_id}", status=2)).stderr


@pytest.mark.slow
async def test_the_status_of_a_service_has_its_gaps_and_what_was_recorded_lately(tmp_path, monkeypatch):
    service_of = AlarmEngineClient.service

    def with_a_gap(client, name):
        return structs.replace(service_of(client, name), gaps=[(NOON, NOON + 600)])

    monkeypatch.setattr(AlarmEngineClient, "service", with_a_gap)
    async with closed_month(tmp_path) as site:
        for days in (2, 40):
            await run(site, f"downtime idle shop --from '{days}d ago' --to '{days - 1}d ago' --reason day{days} --yes")
        shown = " ".join((await run(site, "status shop")).stdout.split())
        assert "record shop --reason 'no requests' \\ --from 2024-03-04T12:00:00Z --to 2024-03-04T12:10:00Z" in shown
        assert re.findall(r"Recorded as idle for shop: .*?(day\d+)", shown) == ["day2"]


@pytest.mark.slow
async def test_the_printed_command_vouches_for_an_unknown_time_until_that_is_undone(tmp_path):
    async with closed_month(tmp_path, was_off=True) as site:
        month = f"--month {site.month.name}"
        before = await site.rows()
        assert before["birch"]["lines"][0]["uptime_verdict"] == "not_enough_watched"
        reported = (await run(site, f"report {month} --format json --out {tmp_path}")).stderr
        listed = (await run(site, f"customers {month}")).stdout
        for shown, names in ((reported, "shop"), (listed, "api shop")):  # api has missed its own objective anyway
            assert re.search(r"16 \w+ 09:00 to 11:00 UTC \(2 h\): .*shop \w+ unknown", shown), shown
            assert f"fivenines downtime record {names} " in shown

        command = re.search(r"fivenines (downtime vouch .*?--to \S+)", listed, re.DOTALL)[1].replace("\\\n", "")
        done = await run(site, command, answer="y\n")
        await site.restart()
        (line,) = (await site.rows())["birch"]["lines"]
        assert (line["uptime_verdict"], line["unknown"]) == ("met", [])
        assert line["downtime_seconds"] == before["birch"]["lines"][0]["downtime_seconds"]
        assert "Recorded as vouched for " in (await run(site, "downtime list api")).stdout
        assert "unknown" not in (await run(site, f"customers {month}")).stdout

        undone = await run(site, done.stdout.partition("back: fivenines ")[2], answer="y\n")
        assert "unknown again" in undone.stdout
        assert await site.rows() == before


@pytest.mark.slow
async def test_a_mistake_is_pointed_out(tmp_path):
    async with closed_month(tmp_path) as site:
        times = f"--from {site.month.name}-21T10:15 --to 11:40"
        await run(site, f"downtime record api {times} --reason dead --yes")
        for words, remedy in (
            (f"record api {times}", "say why with --reason"),
            (f"record ap {times} --reason x", "no service is called"),
            (f"record '' {times} --reason x", "no service is called"),
            (f"record api/brich {times} --reason x", "api/brich is no customer's"),
            ("record api --from '1h ago' --to 'in 2d' --reason x", "once it is over"),
            ("record api --from '21 Dec' --to 11:40 --reason x", "write it like"),
            (f"idle api api/acme {times} --reason x --yes", "only one of them"),
            (f"idle api {times} --reason x --yes", "undo that first"),
            (f"vouch api {times}", "how you know that it worked"),
            (f"vouch api/acme {times} --reason x --yes", "name api alone"),
            (f"vouch api {times} --reason x --yes", "undo that first"),
            ("vouch api --from '1h ago' --to 'in 2d' --reason x --yes", "once it is over"),
            (f"record api {times} --reason x --own-time api", "write it like"),
            (f"record api {times} --reason x --own-time 'shop=2h ago..1h ago'", "is not named"),
            ("holiday 2026-12-26 2026-12-24 --reason x", "must not be before"),
            ("holiday 2926-12-26 --reason x --yes", "check its year"),
            ("--json list", "Write the options after the command"),
        ):
            assert remedy in (await run(site, f"downtime {words}", status=2)).stderr


@pytest.mark.slow
async def test_each_view_of_a_gap_has_the_command_that_settles_it(tmp_path, monkeypatch):
    def write_log(site, path):
        """Write a request every five minutes since last month's last days, except for two hours of it."""
        for at in range(site.month.end - 4 * DAY, int(site.now()), 300):
            if not site.failed_at <= at < site.failed_at + 7_200:
                append(path, lines("api", at, path="/acme"))

    monkeypatch.setattr(LoggedMonth, "write_log", write_log)
    async with starting_month(tmp_path) as site:
        month = f"--month {site.month.name}"
        async with asyncio.timeout(300):
            while not (await site.outages("api"))["gaps"]:
                await asyncio.sleep(1)
            # The list of customers names no gap while the past is being read.
            while "still being read" in (await run(site, f"customers {month}")).output:
                await asyncio.sleep(1)
        offered = set()
        for command, status in (
            (f"customers {month}", 0),
            (f"customers send {month}", 2),
            (f"incidents outages --service api/acme {month}", 0),
            (f"report {month} --format json --out {tmp_path}", 0),
        ):
            shown = (await run(site, command, answer="n\n", status=status)).output
            assert shown.count("api had no requests for 2 h, from") == 1, shown
            offered.add(re.search(r"fivenines (downtime record .*'no requests' )\\\n(.*)", shown).expand(r"\1\2"))

        (record,) = offered
        assert "0 s → 2 h" in (await run(site, record, answer="n\n", status=2)).stdout
        await run(site, f"{record.replace('record', 'idle')} --yes")
        listed = (await run(site, f"customers {month}")).stdout
        assert "Recorded as idle for api" in listed
        assert "--reason 'no requests'" not in listed
        assert listed.count("fivenines downtime vouch api") == 1  # for the days before the log begins


@pytest.mark.slow
async def test_the_command_for_a_row_records_each_service_with_its_own_times_and_is_undone_at_once(tmp_path):
    async with closed_month(tmp_path) as site:
        start = site.month.start + 20 * DAY
        gaps = {"api": [(start, start + 3_300)], "shop": [(start + 77, start + 3_001)]}
        (offered,) = (line for line in events_with_commands(gaps, {}, "UTC") if "downtime record" in line)
        done = await run(site, shlex.join(shlex.split(offered.replace("\\\n", ""))[1:]), answer="y\n")
        assert "For shop it is 48 min 44 s" in done.stdout
        recorded = json.loads((await run(site, "downtime list shop --json")).stdout)
        assert {each["service"]: [(each["start"], each["end"])] for each in recorded} == gaps

        (undo,) = re.findall(r"back: fivenines (.*)", (await run(site, "downtime list shop")).stdout)
        await run(site, undo, answer="y\n")
        assert "Nothing is recorded" in (await run(site, "downtime")).stdout


@pytest.mark.slow
async def test_a_holiday_is_marked_in_advance_for_all_services_that_count_requests(tmp_path):
    async with closed_month(tmp_path, time_zone="Europe/Berlin") as site:
        first, last, after = (date.today() + timedelta(days) for days in (30, 31, 32))  # noqa: DTZ011 -- any day will do
        done = await run(site, f"downtime holiday {first} {last} --reason Easter", answer="y\n")
        assert "recorded as idle for api." in done.stdout
        (record,) = json.loads((await run(site, "downtime list --json")).stdout)
        times = [datetime.fromtimestamp(record[edge], ZoneInfo("Europe/Berlin")) for edge in ("start", "end")]
        assert [f"{at:%F %R}" for at in times] == [f"{first} 00:00", f"{after} 00:00"]
        assert "Easter" in (await site.console("GET", "/maintenance")).text
