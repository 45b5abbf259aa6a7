"""An outage is found, excluded and counted again by its own times, whether or not it had an incident."""

import json
from urllib.parse import quote

import pytest

from fivenines_core.model.outage_id import outage_id, parse_outage_id
from fivenines_core.wire.part import parse_name
from tests.cfa.customers.closed_month import closed_month
from tests.cfa.excluding.logged_month import logged_month
from tests.fivenines.commands.at_closed_month import run

ODD_NAME = "api/orders/{id}: 100%2F ü"


@pytest.mark.parametrize("name", ["api", "api-2s-b/acme", ODD_NAME])
def test_an_id_keeps_any_name_and_covers_the_whole_outage(name):
    named = outage_id(parse_name(name), 1_800_000_000.5, 1_800_000_001.5)
    assert "/" not in named
    assert parse_outage_id(named) == (parse_name(name), 1_800_000_000, 1_800_000_002)


@pytest.mark.slow
async def test_an_exclusion_in_a_logs_past_can_be_undone_after_a_rename(tmp_path):
    async with logged_month(tmp_path) as site:
        outage = outage_id(parse_name("api/acme"), site.failed_at, site.failed_at + 3600)
        listed = (await run(site, f"incidents outages --service api/acme --month {site.month.name}")).stdout
        assert f"down 1 h · 360 failed requests\n  {outage}\n" in listed

        done = await run(site, f"incidents exclude {outage} --reason firewall --public-reason Yours", answer="y\n")
        assert "Exclude it for api/acme?" in done.stderr
        assert "birch" not in done.stdout
        assert (await site.outages("api/birch"))["exclusions"] == []

        await site.restart(services={"orders": site.settings["services"]["api"] | {"was": "api"}}, customers=None)
        shown = (await run(site, f"incidents show {outage.replace('api', 'orders')}")).stdout
        assert "no downtime" in shown
        assert "1 h excluded" in shown
        undo = shown.partition("To take it back: fivenines ")[2]
        undone = json.loads((await run(site, f"{undo} --yes --json")).stdout)
        assert undone["exclusions"] == []
        assert undone["changes"][0]["after"]["downtime_seconds"] == 3600


@pytest.mark.slow
async def test_what_an_outage_has_beyond_the_excluded_time_still_counts(tmp_path):
    async with closed_month(tmp_path) as site:
        start = site.shared.start
        shorter = outage_id(parse_name("api"), start, start + 3000)
        preview = await site.call("GET", f"/v1/incidents/{shorter}/exclusions/preview")
        assert {change["service"] for change in preview["changes"]} == {"api", "api/acme", "api/birch"}
        await site.call("POST", f"/v1/incidents/{shorter}/exclude", {"by": "ada", "reason": "agreed"})

        found = await site.call("GET", f"/v1/outages/{outage_id(parse_name('api/acme'), start, start + 3600)}")
        assert found["downtime_seconds"] == 600
        assert [each["incident"] for each in found["outages"]] == [site.shared.id]
        assert [each["incident"] for each in found["exclusions"]] == [shorter]


@pytest.mark.slow
async def test_mistakes_are_refused(tmp_path):
    async with closed_month(tmp_path) as site:
        start = site.shared.start
        for outage, fields, status in (
            (outage_id(parse_name("api"), start, start + 60), {"public_reason": "Acme broke its VPN"}, 422),
            (outage_id(parse_name("api"), start, start + 60), {"services": ["shop"]}, 422),
            (outage_id(parse_name("api/acme"), start, start + 60), {"services": ["api"]}, 422),
            (outage_id(parse_name("apo"), start, start + 60), {}, 404),
            (outage_id(parse_name("api"), site.now() + 3600, site.now() + 7200), {}, 404),
            ("o-20261399-000000-60s-api", {}, 404),
        ):
            body = {"by": "ada", "reason": "agreed", **fields}
            assert (await site.engine("POST", f"/v1/incidents/{outage}/exclude", body=body)).status == status
        for query in ("", "service=shop/acme", "service=api&period=soon", "service=api&period=1000"):
            assert (await site.console("GET", f"/outages?{query}")).status == 404

        unknown = await site.console("GET", f"/outages/{quote(outage_id(parse_name(ODD_NAME), start, start + 60))}")
        assert ODD_NAME in unknown.text
        assert "do-exclude" not in unknown.text
