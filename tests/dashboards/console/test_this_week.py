"""The Reports tab offers the running week, although no report is configured."""

import asyncio
from unittest.mock import AsyncMock

import pytest

from cfa.reports import routes
from cfa.reports.generating.job_process import Output, ReportFailed
from collector import process as collector
from collector.config import CollectorConfig
from tests.cfa.api.people.company import company_in, cookie
from tests.cfa.reports.components import started
from tests.ports import free_port

SERVICES = {"payments": {"team": "ops"}, "weblog": {"team": "web"}}
THIS_WEEK = "/reports/this-week"


@pytest.mark.slow
async def test_a_viewer_reads_the_week_of_all_services_or_of_one_team(tmp_path):
    ledger = CollectorConfig(port=free_port(), data_dir=tmp_path / "collector")
    async with started(collector.run, ledger) as url, company_in(tmp_path, SERVICES, private=True) as company:
        await company.reload(collector=url)
        await company.page("payments")
        viewer = cookie(await company.sign_in("vera", "viewer"))
        assert (await company.console("GET", THIS_WEEK)).status == 401

        whole = await company.console("GET", THIS_WEEK, viewer)
        for words in ("The period is not over", "payments", "still failing", "weblog"):
            assert whole.has_status_and_text(200, words)
        of_web = await company.console("GET", f"{THIS_WEEK}?team=web", viewer)
        assert of_web.has_status_and_text(200, "weblog")
        assert "payments" not in of_web.text

        last_week = await company.console("GET", "/reports/last-week", viewer)
        assert last_week.has_status_and_text(200, "Nothing was observed in this period")


@pytest.mark.slow
async def test_only_teams_with_services_have_a_report(tmp_path):
    async with company_in(tmp_path, SERVICES) as company:
        tab = await company.console("GET", "/reports")
        assert tab.has_status_and_text(200, "This week so far")
        assert "this-week?team=web" in tab.text
        for team in ("managers", "nobody"):
            assert team not in tab.text
            assert (await company.console("GET", f"{THIS_WEEK}?team={team}")).status == 404
            assert (await company.engine("GET", f"/v1/report/this-week?team={team}")).status == 400


@pytest.mark.slow
async def test_pages_go_out_while_a_report_is_computed_and_its_failure_is_explained(tmp_path, monkeypatch):
    has_begun, may_end = asyncio.Event(), asyncio.Event()

    async def fail_slowly(*_, **__):
        has_begun.set()
        await may_end.wait()
        raise ReportFailed("the ledger cannot be read")

    monkeypatch.setattr(routes, "run_in_child", AsyncMock(side_effect=fail_slowly))
    async with company_in(tmp_path, SERVICES) as company:
        readers = asyncio.gather(*(company.console("GET", THIS_WEEK) for _ in range(3)))
        await asyncio.wait_for(has_begun.wait(), 60)
        await company.page("payments")
        may_end.set()
        assert all(reply.has_status_and_text(503, "the ledger cannot be read") for reply in await readers)
        routes.run_in_child.assert_awaited_once()


@pytest.mark.slow
async def test_reports_wait_for_their_turn_and_leave_room_for_other_requests(tmp_path, monkeypatch):
    may_end = asyncio.Event()

    async def compute_slowly(*_, **__):
        await may_end.wait()
        return Output(b"{}", read_until=0)

    monkeypatch.setattr(routes, "run_in_child", AsyncMock(side_effect=compute_slowly))
    async with company_in(tmp_path, SERVICES) as company:
        requests = (company.engine("GET", "/v1/report?week=2026-W10") for _ in range(routes.MAX_WAITING + 1))
        replies = asyncio.as_completed(list(requests))
        assert (await next(replies)).has_status_and_text(503, "already waiting")
        await company.page("payments")
        assert (await company.engine("GET", "/v1/incidents")).status == 200
        assert routes.run_in_child.await_count <= 1
        may_end.set()
        assert {(await reply).status for reply in replies} == {200}
