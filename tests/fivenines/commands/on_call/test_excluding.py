"""Both commands that exclude downtime first show whose figures change."""

import json

import pytest

from tests.cfa.customers.closed_month import closed_month
from tests.fivenines.commands.at_closed_month import run

pytestmark = pytest.mark.slow


async def test_an_incident_is_excluded_only_for_the_tenant_that_was_confirmed(tmp_path):
    async with closed_month(tmp_path) as site:
        exclude = f"incidents exclude {site.shared.id} --reason firewall"
        assert "--for" in (await run(site, f"{exclude} --service api/acme --yes", status=2)).stderr
        await run(site, f"{exclude} --for '' --yes", status=2)
        assert "for api/brich." in (await run(site, f"{exclude} --for api/acme,api/brich --yes", status=2)).stderr
        assert "Birch" in (await run(site, exclude, answer="n\n", status=2)).stdout

        done = await run(site, f"{exclude} --for api/acme --public-reason 'Your firewall' --by ada", answer="y\n")
        assert "10 % → none" in done.stdout
        assert "Birch" not in done.stdout
        assert "Excluded for api/acme by ada" in (await run(site, f"incidents show {site.shared.id}")).stdout

        undo = done.stdout.partition("To take it back: fivenines ")[2]
        undone = json.loads((await run(site, f"{undo} --yes --json")).stdout)
        assert undone["exclusions"] == []
        assert undone["changes"][0]["after"]["credit_percent"] == 10


async def test_the_hint_for_past_work_keeps_the_tenant_and_its_preview_stays_out_of_the_json(tmp_path):
    async with closed_month(tmp_path) as site:
        start = site.month.local(site.shared.start).isoformat()
        work = f"maintenance add --scope service=api --scope table=api/acme --exclude --start {start} --for 1h"
        hint = (await run(site, work, status=2)).stderr
        assert "incidents exclude ID --for api/acme " in hint
        exclude = hint.splitlines()[-1].removeprefix("fivenines ")

        tried = await run(site, f"{exclude} --dry-run")
        done = await run(site, f"{exclude} --json")
        assert json.loads(done.stdout) == {"id": 1}
        assert "10 % → none" in tried.stderr
        assert "10 % → none" in done.stderr
        assert "Birch" not in done.stderr
        assert "none → 10 %" in (await run(site, "ledger exclude --undo 1 --reason mistake")).stderr


async def test_an_earlier_update_is_retracted_by_the_number_that_is_shown(tmp_path):
    async with closed_month(tmp_path) as site:
        incident = site.shared.id
        for text in ("wrong", "right"):
            await run(site, f"incidents publish {incident} {text} --to api/acme")
        await run(site, f"incidents retract {incident} --update 1")
        await run(site, f"incidents retract {incident} --update 1", status=2)
        shown = (await run(site, f"incidents show {incident}")).stdout
        assert [line for line in shown.splitlines() if line.startswith("Update")] == ["Update 2     right"]
