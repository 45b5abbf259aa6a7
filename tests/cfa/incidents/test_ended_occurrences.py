"""One window of a series can be ended or cancelled, and the others stay."""

import pytest

from tests.cfa.api.people.company import DAY, company_in

pytestmark = pytest.mark.slow


@pytest.fixture
async def company(tmp_path):
    async with company_in(tmp_path, {"db": {"team": "ops"}}) as company:
        yield company


async def add_series(company, **fields):
    body = {"by": "ada", "id": "m", "scope": {"service": "db"}, "for_seconds": 3600, "repeat": "daily", "exclude": True}
    return (await company.engine("POST", "/v1/maintenance", body=body | fields)).json()["starts_at"]


async def end_occurrence(company, start):
    return await company.engine("DELETE", f"/v1/maintenance/m?by=ada&occurrence={start}")


async def status_page(company):
    return (await company.engine("GET", "/v1/status-page")).json()


async def test_the_rest_of_an_ended_window_pages_and_counts_and_the_next_is_muted(company):
    start = await add_series(company)
    await company.run(40, "db")
    assert company.received("hook") == []

    ended = await end_occurrence(company, start)
    assert ended.json()["next"]["starts_at"] == pytest.approx(start + DAY)
    await company.restart(is_killed=True)
    await company.run(30, "db")
    assert company.received("hook") == ["trigger db"]
    await company.run(120)
    page = await status_page(company)
    assert page["services"][0]["downtime_seconds"] == pytest.approx(30, abs=2)
    assert [each["state"] for each in page["maintenance"]] == ["scheduled", "completed"]

    received = company.received("hook")
    await company.wait(DAY)
    await company.run(40, "db")
    assert company.received("hook") == received


async def test_a_cancelled_window_mutes_nothing_and_a_second_press_cancels_no_other(company):
    start = await add_series(company, starts_at=company.alarm.engine.now() + 600)
    assert [(await end_occurrence(company, each)).status for each in (start, start, "")] == [200, 409, 409]
    assert [each["state"] for each in (await status_page(company))["maintenance"]] == ["scheduled", "cancelled"]

    await company.wait(700)
    await company.run(40, "db")
    assert company.received("hook") == ["trigger db"]


async def test_an_occurrence_of_an_old_series_can_be_ended(company):
    start = await add_series(company, starts_at=company.alarm.engine.now() - 89 * DAY)
    await company.wait(2 * DAY)
    assert (await end_occurrence(company, start + 91 * DAY)).status == 200
