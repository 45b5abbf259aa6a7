"""A team's silence or window follows the team's services, and its past stays as it was."""

import msgspec
import pytest

from cfa.state.renamed_rows import rename_stored_services
from fivenines.config.misfits import misfit_mutes
from fivenines_core.wire.api_monitoring import Mute
from tests.cfa.api.people.company import DAY, company_in
from tests.cfa.detectors.checks.story import Story

OPS, WEB = {"team": "ops"}, {"team": "web"}
BEFORE = {"db": OPS, "queue": OPS, "blog": WEB}
SWAPPED = {"db": OPS, "queue": WEB, "blog": OPS}


@pytest.fixture
async def company(tmp_path):
    async with company_in(tmp_path, BEFORE) as company:
        yield company


async def reconfigure(company, services, *, is_killed=False):
    teams = {each["team"]: {"notify": {"webhook": company.engine_url}} for each in services.values()}
    company.story = Story(services, teams=teams)
    kept = ("data_dir", "port", "collector", "operator_token_file", "pair", "destinations", "routes")
    company.config = company.story.config.cfa.model_copy(update={key: getattr(company.config, key) for key in kept})
    rename_stored_services(company.folder / "cfa.sqlite", company.config.inventory.renames)
    await company.restart(is_killed=is_killed)


async def mute_ops(company, kind="maintenance", **fields):
    body = {"by": "ada", "id": "m", "scope": OPS, "for_seconds": 3600, **fields}
    assert (await company.engine("POST", f"/v1/{kind}", body=body)).status == 201


async def listed_window(company):
    (window,) = (await company.engine("GET", "/v1/maintenance")).json()["maintenance"]
    return msgspec.convert(window, Mute)


async def status_page(company):
    return (await company.engine("GET", "/v1/status-page")).json()


async def downtimes(company):
    return {each["name"]: each["downtime_seconds"] for each in (await status_page(company))["services"]}


@pytest.mark.slow
@pytest.mark.parametrize("is_killed", [False, True])
@pytest.mark.parametrize("kind", ["silences", "maintenance"])
async def test_a_service_that_joins_is_muted_and_one_that_leaves_pages(company, kind, is_killed):
    await mute_ops(company, kind)
    await company.run(40, "queue")
    assert company.received("hook") == []

    await reconfigure(company, SWAPPED, is_killed=is_killed)
    await company.run(40, "queue", "blog")
    await company.restart(is_killed=True)
    await company.run(5, "queue", "blog")

    assert company.received("hook") == ["trigger queue"]
    assert "has ended." in company.got["hook"][0]["commonAnnotations"]["description"]
    assert await company.actions() == [("mute", "ada"), ("mute", "fivenines")]


@pytest.mark.slow
async def test_the_window_of_a_removed_team_covers_nothing_until_the_team_is_back(company):
    await mute_ops(company, exclude=True)
    await reconfigure(company, dict.fromkeys(BEFORE, WEB))
    await company.run(40, "db")

    assert company.received("hook") == ["trigger db"]
    assert (await downtimes(company))["db"] == pytest.approx(40, abs=2)
    assert (await status_page(company))["maintenance"] == []
    assert (await company.console("GET", "/maintenance")).has_status_and_text(200, "team ops × service (none)")
    warnings = misfit_mutes([await listed_window(company)], company.config.inventory)
    assert list(warnings) == ["the maintenance window m is for the team ops, which owns no service"]

    await reconfigure(company, BEFORE)
    assert (await listed_window(company)).scope == {"service": "db,queue"}


@pytest.mark.slow
@pytest.mark.parametrize("pause", [10, DAY], ids=["same window", "next window"])
async def test_downtime_is_excluded_for_the_services_that_the_team_had_at_the_time(company, pause):
    await mute_ops(company, exclude=True, repeat="daily")
    await company.run(40, *BEFORE)
    await company.run(20)
    before = await downtimes(company)
    assert before == pytest.approx({"db": 0, "queue": 0, "blog": 40}, abs=1)
    incidents = (await status_page(company))["incidents"]

    await reconfigure(company, SWAPPED)
    assert await downtimes(company) == before
    assert (await status_page(company))["incidents"] == incidents

    await company.wait(pause)
    await company.run(30, *BEFORE)
    await company.run(20)
    assert await downtimes(company) == pytest.approx({"db": 0, "queue": 30, "blog": 40}, abs=1)
    current, *past = (await status_page(company))["maintenance"]
    assert current["services"] == ["blog", "db"]
    assert [each["services"] for each in past] == ([["db", "queue", "blog"]] if pause == DAY else [])


@pytest.mark.slow
async def test_an_outage_across_the_change_is_divided_there(company):
    await mute_ops(company, exclude=True)
    await company.run(40, *BEFORE)
    await reconfigure(company, SWAPPED)
    await company.run(20, *BEFORE)
    await company.run(20)
    assert await downtimes(company) == pytest.approx({"db": 0, "queue": 20, "blog": 40}, abs=1)


@pytest.mark.slow
async def test_a_window_follows_a_rename_and_the_services_that_need_the_team(company):
    await mute_ops(company, exclude=True)
    await reconfigure(company, {"pg": OPS | {"was": "db"}, "queue": OPS, "blog": WEB})
    await company.run(2)
    assert (await status_page(company))["maintenance"][0]["services"] == ["pg", "queue"]

    await reconfigure(company, {"pg": WEB | {"needs": ["blog"]}, "blog": OPS})
    assert (await listed_window(company)).needs == {"pg": ["blog"]}


@pytest.mark.slow
async def test_a_mute_of_named_services_keeps_them(company):
    await mute_ops(company, scope={"service": "db,queue"})
    await reconfigure(company, SWAPPED)
    assert (await listed_window(company)).shown_scope == {"service": "db,queue"}


@pytest.mark.slow
async def test_a_groups_silence_covers_whichever_services_it_has(company):
    in_group = OPS | {"group": "Back office"}
    await reconfigure(company, {"db": in_group, "queue": in_group, "blog": OPS})
    await mute_ops(company, "silences", scope={"group": "Back office"})
    await reconfigure(company, {"db": in_group, "queue": OPS, "blog": in_group})
    await company.run(40, *BEFORE)

    assert company.received("hook") == ["trigger queue"]
    (silence,) = (await company.engine("GET", "/v1/silences")).json()["silences"]
    assert msgspec.convert(silence, Mute).shown_scope == {"group": "Back office"}


async def test_a_revision_does_not_move_the_clock_past_results_that_may_wait(company):
    await mute_ops(company)
    evaluated_until = company.alarm.engine.evaluator.at
    company.skip(600)
    await reconfigure(company, SWAPPED)
    assert (await listed_window(company)).revision == 1
    assert company.alarm.engine.evaluator.at == evaluated_until


@pytest.mark.slow
async def test_old_revisions_are_kept_as_long_as_their_repeating_window(company):
    await mute_ops(company, repeat="daily")
    await reconfigure(company, SWAPPED)
    much_later = company.alarm.engine.now() + 5_000 * DAY
    await company.database.run(company.database.delete_expired, much_later)
    assert len(await company.actions()) == 2

    await company.act("expire", "m")
    await company.database.run(company.database.delete_expired, much_later)
    assert await company.actions() == []


@pytest.mark.slow
@pytest.mark.parametrize("scope", [OPS, {"service": "queue,db"}])
async def test_a_rename_does_not_turn_planned_work_into_an_incident(company, scope):
    await mute_ops(company, scope=scope, exclude=True)
    await company.run(40, "db")
    await company.run(20)
    await reconfigure(company, {"pg": OPS | {"was": "db"}, "queue": OPS, "blog": WEB})
    await company.run(2)
    assert (await downtimes(company))["pg"] == 0
    summary = await status_page(company)
    assert summary["incidents"] == []
    assert summary["maintenance"][0]["services"] == ["pg", "queue"]
