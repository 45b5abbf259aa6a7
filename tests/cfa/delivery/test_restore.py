"""After a restore, an alert that was open in the backup may be about another outage."""

import pytest

from tests.cfa.delivery.site import text_of

pytestmark = pytest.mark.slow


async def restore_an_outage(site, *, is_acknowledged):
    """Back up during an outage, see it end, and restore. Return the incident and the keys that were used."""
    await site.start({"shop": {}}, {"hook": {}, "pager": {"kind": "pagerduty"}})
    await site.run(10, "shop")
    incident = site.incident_id("hook")
    if is_acknowledged:
        await site.act("acknowledge", incident)
    await site.back_up()
    await site.run(15)
    assert site.received("hook")[-1] == "resolve shop"
    site.skip(3600)
    await site.restore()
    site.got.clear()
    return incident, set(site.keys.pop("hook"))


async def test_an_acknowledged_outage_pages_once(site):
    incident, used = await restore_an_outage(site, is_acknowledged=True)
    await site.run(10, "shop")
    await site.restart(is_killed=True)
    await site.run(10, "shop")
    await site.restart()
    await site.run(15)
    assert site.received("hook") == ["trigger shop", "resolve shop"]
    (page,) = (body for body in site.got["hook"] if body["notify"] == "trigger")
    assert page["incident"]["acknowledged_at"] is None
    (action, new_key), *resolves = site.events("pager", incident)
    assert action == "trigger"
    assert new_key.startswith(f"{incident}.page-17")  # numbered from the restore's time, so that it was never used
    assert resolves == [("resolve", incident), ("resolve", new_key)]
    assert used.isdisjoint(site.keys["hook"])


async def test_an_unacknowledged_outage_is_an_update_and_is_repeated_to_a_pager(site):
    incident, used = await restore_an_outage(site, is_acknowledged=False)
    await site.run(20, "shop")
    await site.run(15)
    assert site.received("hook") == ["update shop", "resolve shop"]
    (update,) = (body for body in site.got["hook"] if body["notify"] == "update")
    assert "restored from a backup" in text_of(update)
    assert site.events("pager", incident) == [("trigger", incident), ("resolve", incident)]
    assert used.isdisjoint(site.keys["hook"])


@pytest.mark.parametrize("is_acknowledged", [True, False])
async def test_an_outage_that_is_over_pages_nobody(site, is_acknowledged):
    incident, _ = await restore_an_outage(site, is_acknowledged=is_acknowledged)
    await site.run(15)
    assert (site.received("hook"), site.events("pager", incident)) == (["resolve shop"], [("resolve", incident)])
