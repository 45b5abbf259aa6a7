"""A customer's page has the figures of their reports. It is Wednesday 4 November 2026, and the page begins on 7 August.

Each customer is named after their contract, and has the tenant acme, a fifth of the API's requests, and the whole API.
"""

import asyncio
import contextlib
import re
from datetime import UTC, datetime
from unittest.mock import patch

import aiohttp
import pytest
from msgspec.structs import replace

from cfa.customers.contract_pages import live
from cfa.incidents.actions import OperatorAction, RecordedAction
from cfa.incidents.silence import Mute
from cfa.reports.generating.job_process import ReportFailed
from cfa.state.database import Commit, EngineDatabase
from tests.cfa.customers.closed_month import DAY, TENANTS, ClosedMonth, settings_for
from tests.cfa.customers.stored_month import Fault, write_state
from tests.cfa.mail_server import Mailbox, mail_server
from tests.cfa.shell_world import eventually

pytestmark = pytest.mark.slow


def at(time):
    return int(datetime.fromisoformat(f"2026-{time}").replace(tzinfo=UTC).timestamp())


NOW = at("11-04 12:00")
ON_SUNDAY = Fault(at("10-25 22:50"), {"acme": 1230})
"""It crosses midnight in Berlin, at the end of a day of 25 hours."""
OF_BIRCH = Fault(at("11-02 10:00"), {"birch": 600})
FAULTS = [
    Fault(at("10-06 10:00"), {"acme": 90}),
    Fault(at("10-14 10:00"), check_seconds=600),
    ON_SUNDAY,
    OF_BIRCH,
    Fault(at("11-03 10:00"), {"acme": 30}),
]
WORK = [(at("07-20 10:00"), {}), (at("10-14 10:00"), {}), (OF_BIRCH.start, {"table": "api/birch"})]
"""Each is planned work of five minutes."""
MINUTES = {"down_at": "over 5 %"}
HOURS = {"hours": "Mon-Fri 08:00-18:00", "holidays": ["2026-10-14"], "time_zone": "Europe/Berlin"}
RULES = {
    "minutes": (MINUTES, 120 + 300 + 1260),
    "series": (MINUTES | {"min_outage": "10m"}, 1260),
    "busy": (MINUTES | {"min_requests": 601}, 300),
    "average": ({"interval": "5m", "uptime_from": ["requests"]}, 90 + 1230),
    "hourly": ({"interval": "1h", "down_at": "50 %"}, 2 * 3600),
    "period": ({"interval": "period"}, 31 * DAY * 13_200 / ((62 + 6) * 3000)),
    "hours": (HOURS, 90),
    "checks": ({"uptime_from": ["checks"]}, 300),
    "allowance": ({"max_maintenance": "1m"}, 90 + 540 + 1230),
    "berlin": ({"time_zone": "Europe/Berlin"}, 90 + 300 + 1230),
    "perfect": (MINUTES | {"target": "100 %", "credits": {"100 %": "100x"}}, 120 + 300 + 1260),
}
"""Each rule, and acme's downtime in October."""


def contracts(rules, since="2026-10-01"):
    return {
        "slas": {name: {"target": "99.9 %"} | rule for name, rule in rules.items()},
        "customers": {name: {"sla": name, "services": ["api/acme", "api"], "since": since} for name in rules},
    }


def planned_work():
    for number, (start, scope) in enumerate(WORK, 1):
        times = {"starts_at": start, "ends_at": start + 300}
        mute = Mute(
            id=f"m-{number}", kind="maintenance", scope={"service": "api"} | scope, author="ada", exclude=True, **times
        )
        action = OperatorAction(kind="mute", by="ada", object_id=mute.id, mute=mute)
        yield RecordedAction(number=number, after=0, at=start - 60, action=action)


class _Site(ClosedMonth):
    async def path(self, customer):
        pages = (await self.call("GET", "/v1/status-pages"))["pages"]
        return next(page["path"] for page in pages if page["customer"] == customer)

    async def summary(self, customer):
        name = (await self.path(customer)).rpartition("/")[2]
        return await self.call("GET", f"/v1/status-page?page={name}")

    async def page(self, customer, is_ready=lambda page: page["counted_at"]):
        async def once_ready():
            await asyncio.sleep(0.3)  # the figures come from a process of low priority
            page = await self.summary(customer)
            return is_ready(page) and page

        return await eventually(once_ready, 300)

    async def file(self, customer, name=""):
        reply = await self.console("GET", f"{await self.path(customer)}/{name}")
        return reply.text.replace("\N{NO-BREAK SPACE}", " ")

    async def reported(self, customer, period):
        path = f"/v1/customers/report?customer={customer}&period={period}&format=json"
        return (await self.call("GET", path))["uptime"]


@contextlib.asynccontextmanager
async def site_with(folder, settings, step=DAY // 2, usual_share=0.0, faults=FAULTS):
    mailbox = Mailbox()
    async with mail_server(mailbox, folder) as (host, port), aiohttp.ClientSession() as client:
        with patch("tests.cfa.customers.closed_month.seconds_to_skip", lambda now: NOW - now):
            site = _Site(folder, settings_for(folder, f"{host}:{port}"), mailbox, client)
        site.configure(**settings)
        write_state(site.config, TENANTS, faults, range(at("07-01 00:00"), NOW, step), usual_share)
        with EngineDatabase(site.config.cfa.data_dir / "cfa.sqlite") as database:
            database.apply(Commit(actions=tuple(planned_work())), NOW)
        try:
            await site.start()
            yield site
        finally:
            await site.stop()


def downtime(line, dates):
    return sum(day["downtime_seconds"] or 0 for day in line["days"] if day["date"].startswith(dates))


def states(line, *dates):
    return [day["state"] for day in line["days"] if day["date"].endswith(dates)]


async def test_under_every_rule_a_months_days_add_up_to_its_report(tmp_path):
    async with site_with(tmp_path, contracts({name: rule for name, (rule, _) in RULES.items()})) as site:
        for name, (_, seconds) in RULES.items():
            lines = (await site.page(name))["services"]
            assert downtime(lines[0], "2026-10") == pytest.approx(seconds, abs=0.01), name
            for line, reported in zip(lines, await site.reported(name, "2026-10"), strict=True):
                assert downtime(line, "2026-10") == pytest.approx(reported["downtime_seconds"], abs=0.01), name
        for line, draft in zip(
            (await site.page("minutes"))["services"], await site.reported("minutes", "2026-11"), strict=True
        ):
            assert (line["uptime"], line["downtime_seconds"]) == (draft["uptime"], draft["downtime_seconds"])

        acme, _ = (await site.page("berlin"))["services"]
        assert [downtime(acme, day) for day in ("2026-10-25", "2026-10-26")] == [600, 630]
        acme, _ = (await site.page("perfect"))["services"]
        assert states(acme, "11-02", "11-03") == ["operational", "disrupted"]
        assert acme["uptime_meets_objective"] is False


class _WithoutIncident(Fault):
    def failing_time(self, tenant_count):
        return replace(super().failing_time(tenant_count), incident=None)


async def test_the_page_lists_the_outages_of_the_report_with_or_without_an_incident(tmp_path):
    faults = [_WithoutIncident(at("10-06 10:00"), {"acme": 240}), Fault(at("10-08 10:00"), {"acme": 60})]
    async with site_with(tmp_path, contracts({"minutes": MINUTES, "plain": {}}), faults=faults) as site:
        for name in ("minutes", "plain"):
            acme, _ = (await site.page(name, lambda page: page["services"][0]["uptime"]))["services"]
            report = await site.call("GET", f"/v1/customers/report?customer={name}&period=2026-10&format=json")
            reported = [row["downtime_seconds"] for row in report["downtime"] if row["service"] == "api/acme"]
            assert [outage["downtime_seconds"] for outage in reversed(acme["outages"])] == reported == [240, 60]
            assert "Outage: Tue 6 Oct 10:00 – 10:04 UTC, counted as 4 min" in await site.file(name)
        for service in (await site.call("GET", "/v1/status-page"))["services"]:
            assert "outages" not in service


async def test_each_outage_stands_once_after_a_contract_was_combined(tmp_path):
    faults = [_WithoutIncident(at(f"{day} 10:00"), {"acme": 240}) for day in ("10-06", "11-03")]
    async with site_with(tmp_path, contracts({"minutes": MINUTES}), faults=faults) as site:
        await site.page("minutes")
        await site.stop()
        site.configure(**contracts({"minutes": MINUTES | {"combined": True}}))
        await site.start()
        page = await site.page("minutes")
        assert [outage["started_at"][:10] for outage in page["services"][0]["outages"]] == ["2026-10-06"]
        assert [outage["services"] for outage in page["combined"]["outages"]] == [["api/acme", "api"]]
        html = await site.file("minutes")
        assert "Outage: Tue 6 Oct 10:00" in html
        assert (
            len(re.findall(r"Outage[^:]*: Tue 3 Nov", html))
            == len(re.findall(r"Outage of [^:]+: Tue 3 Nov", html))
            == 1
        )


async def test_without_an_incident_a_day_is_red_once_it_misses_the_target_with_five_minutes(tmp_path):
    faults = [
        _WithoutIncident(at("10-05 10:00"), {"acme": 10}),
        _WithoutIncident(at("10-06 10:00"), {"acme": 240}),
        _WithoutIncident(at("10-07 10:00"), {"acme": 300}),
        Fault(at("10-08 10:00"), {"acme": 60}),
    ]
    rules = {"minutes": MINUTES, "lenient": MINUTES | {"target": "99 %"}}
    async with site_with(tmp_path, contracts(rules), faults=faults) as site:
        strict, lenient = [(await site.page(name))["services"][0] for name in rules]
    days = ("10-05", "10-06", "10-07", "10-08")
    assert [downtime(strict, f"2026-{day}") for day in days] == [60, 240, 300, 60]
    assert states(strict, *days) == ["operational", "degraded", "disrupted", "disrupted"]
    assert states(lenient, *days) == ["operational", "operational", "operational", "disrupted"]


async def test_the_page_its_feed_and_its_badge_have_only_the_contracts_figure(tmp_path):
    async with site_with(tmp_path, contracts({"office": MINUTES | HOURS, "plain": {}}, since="2026-10-02")) as site:
        acme, api = (await site.page("office"))["services"]
        plain = await site.page("plain", lambda page: page["services"][0]["uptime"])
        html, feed, badge = [
            await site.file("office", name) for name in ("", "feed.atom", "badges/api/acme/availability.svg")
        ]
        assert "counted as" in await site.file("plain", "feed.atom")
    assert states(acme, "10-01", "10-14", "10-25") == ["not_counted"] * 3
    assert states(acme, "10-02", "10-06") == ["operational", "disrupted"]
    assert {day["availability"] for day in api["days"]} == {api["availability"]} == {None}
    assert "99.9920 % for 1 Nov – 30 Nov" in badge, "one minute of 21 working days"
    assert "<b>99.9920 %</b> uptime for 1 Nov – 30 Nov" in html
    assert 'title="25 Oct: Not counted"' in html
    assert "more than 5 % of the requests failed counts as downtime" in html
    assert "Outage: Tue 3 Nov 11:00 – 11:01 CET, counted as 1 min" in html
    _, incidents = html.split("Past incidents")
    for text in (incidents, feed):
        assert "Sun 25 Oct 23:50 – Mon 26 Oct 00:10 CET" in text
        assert not re.search(r"counted as \d|birch", text)
    assert "birch" not in html
    assert "method" not in plain
    assert "period" not in plain["services"][0]
    assert plain["services"][0]["downtime_seconds"] == 90 + 300 + 1230 + 30


async def test_work_from_before_the_first_day_uses_up_a_years_allowance(tmp_path):
    async with site_with(
        tmp_path, contracts({"yearly": {"every": "year", "max_maintenance": "6m"}}, since=None)
    ) as site:
        acme, _ = (await site.page("yearly"))["services"]
    assert acme["period"] == {"first_day": "2026-01-01", "last_day": "2026-12-31"}
    assert downtime(acme, "2026-10-14") == 540


async def test_a_past_month_keeps_its_terms(tmp_path):
    async with site_with(tmp_path, contracts({"changed": {}})) as site:
        await site.restart(**contracts({"changed": MINUTES}))
        acme, _ = (await site.page("changed"))["services"]
    assert [downtime(acme, day) for day in ("2026-10-06", "2026-11-03")] == [90, 60]


async def test_a_tenants_excuses_change_the_figures_and_are_mentioned_only_on_its_own_line(tmp_path):
    async with site_with(tmp_path, contracts({"minutes": MINUTES})) as site:
        await site.page("minutes")
        await site.exclude(OF_BIRCH, "api/birch", public_reason="Birch's firewall")
        await site.exclude(ON_SUNDAY, "api/acme", public_reason="Your firewall")
        page = await site.page("minutes", lambda page: page["services"][0]["exclusions"])
    acme, api = page["services"]
    assert [(each["downtime_seconds"], each["public_reason"]) for each in acme["exclusions"]] == [
        (1260, "Your firewall")
    ]
    assert (api["exclusions"], api["excluded_downtime_seconds"], api["planned_downtime_seconds"]) == ([], 0, 0)
    assert states(api, "10-25", "11-02") == ["operational"] * 2
    assert not re.search("marker|birch", str(page).lower())


async def test_only_recent_periods_are_computed_again_and_a_failure_never_shows_our_own_figure(tmp_path, monkeypatch):
    computed = []
    run_in_child = live.run_in_child

    async def fail_after_two(job, figures, periods, program):
        if job != "encoded_figures":
            return await run_in_child(job, figures, periods, program=program)
        computed.append([each.period.name for each in periods])
        if len(computed) > 2:
            raise ReportFailed("the ledger does not respond")
        return await run_in_child(job, figures, periods, program=program)

    monkeypatch.setattr(live, "run_in_child", fail_after_two)
    monkeypatch.setattr(live, "MIN_REST_SECONDS", 0.1)
    monkeypatch.setattr(live, "REST_FACTOR", 0)
    async with site_with(tmp_path, contracts({"minutes": MINUTES})) as site:
        kept = await site.page("minutes", lambda _: len(computed) > 3)
        monkeypatch.setattr(live, "KEPT_SECONDS", 0)
        expired = await site.page("minutes", lambda page: not page["counted_at"])
    assert computed[:2] == [["2026-08", "2026-09", "2026-10", "2026-11"], ["2026-11"]]
    assert downtime(kept["services"][0], "2026-10") == 1680
    assert [(line["uptime"], line["downtime_seconds"], line["days"]) for line in expired["services"]] == [
        (None, None, [])
    ] * 2


async def test_the_pause_after_a_slow_computation_does_not_delay_the_regular_one(tmp_path, monkeypatch):
    monkeypatch.setattr(live, "IDLE_REFRESH_SECONDS", 0.1)
    monkeypatch.setattr(live, "REST_FACTOR", 100_000)
    async with site_with(tmp_path, contracts({"minutes": MINUTES})) as site:
        first = await site.page("minutes")
        later = await site.page("minutes", lambda page: page["counted_at"] != first["counted_at"])
    assert later["counted_at"] > first["counted_at"]


async def test_a_correction_does_not_wait_for_a_visitor(tmp_path, monkeypatch):
    has_started = asyncio.Event()

    async def note_the_start(*_, **__):
        has_started.set()
        raise ReportFailed("the test needs no figures")

    async with site_with(tmp_path, contracts({"minutes": MINUTES}), faults=[]) as site:
        await site.page("minutes")
        monkeypatch.setattr(live, "run_in_child", note_the_start)
        times = {"start": at("10-20 10:00"), "end": at("10-20 10:02")}
        await site.call("POST", "/v1/recorded-times", {"services": ["api"], "by": "ann", "reason": "a test"} | times)
        await asyncio.wait_for(has_started.wait(), live.IDLE_REFRESH_SECONDS / 2)


async def test_recorded_downtime_is_a_row_and_a_red_day_only_for_whom_it_counts(tmp_path):
    rules = {"minutes": MINUTES | {"uptime_from": ["requests"], "target": "90 %"}, "hours": HOURS}
    async with site_with(tmp_path, contracts(rules), faults=[]) as site:
        for name, day in (("api/birch", "10-20"), ("api/acme", "10-21"), ("api/acme", "11-03")):
            notes = {"by": "marker-person", "reason": "marker-reason", "public_reason": f"Proxy down on {day}"}
            times = {"start": at(f"{day} 10:00"), "end": at(f"{day} 10:02")}
            await site.call("POST", "/v1/recorded-times", {"services": [name]} | notes | times)
        for customer in rules:
            page = await site.page(customer, lambda page: len(page["services"][0]["recorded_downtime"]) == 2)
            acme, api = page["services"]
            rows = [(row["public_reason"], row["downtime_seconds"]) for row in acme["recorded_downtime"]]
            assert rows == [("Proxy down on 11-03", 120), ("Proxy down on 10-21", 120)]
            assert states(acme, "10-20", "10-21", "11-03") == ["operational", "disrupted", "disrupted"]
            assert (api["recorded_downtime"], set(states(api, "10-20", "10-21"))) == ([], {"operational"})
            assert "marker-" not in str(page)
        html = await site.file("minutes")
    assert "Recorded downtime: 2 min, Tue 3 Nov 10:00 – 10:02 UTC" in html
    assert "except in an outage that we have entered by hand." in html
    assert site.mailbox.mails == []
