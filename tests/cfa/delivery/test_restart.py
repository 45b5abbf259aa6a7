"""The latest notification to a destination is its whole record, so a restart changes no later message."""

import pytest

from tests.cfa.delivery.site import Site

pytestmark = pytest.mark.slow

SERVICES = {"db": {}, "shop": {"needs": "db"}, "blog": {"remind": "1m"}}
DESTINATIONS = {"hook": {}, "pager": {"kind": "pagerduty"}, "shut": {"fallback": "spare"}, "spare": {}, "boss": {}}
SETTINGS = {
    "routes": [{"to": ["hook", "pager"]}, {"tables": ["blog"], "to": ["shut"]}],
    "escalations": [{"after_seconds": 25, "to": ["boss"]}],
}
PHASES = [
    (15, "db"),
    (15, "db", "shop"),
    (5, "db", "shop", "blog"),
    (25, "shop", "blog"),
    (45, "blog"),
    (15,),
    (8, "db"),
]
ACKNOWLEDGED_AT = 38


async def messages(folder, restart=None):
    """Return what each destination got, and when. With ``restart``, one follows each second that had a message."""
    site = Site(folder)
    async with site.stack:
        await site.start(SERVICES, DESTINATIONS, **SETTINGS)
        site.away.add("shut")
        for failing in (failing for seconds, *failing in PHASES for _ in range(seconds)):
            await site.run(1, *failing)
            if site.elapsed == ACKNOWLEDGED_AT:
                await site.act("acknowledge", site.incident_id("hook"))
            if restart and any(site.elapsed in times for times in site.times.values()):
                await site.restart(is_killed=restart == "killed")
    assert site.faults == []
    hooks = {
        name: list(zip(site.times[name], site.keys[name], site.received(name), strict=True))
        for name in ("hook", "spare", "boss")
    }
    return hooks | {"pager": list(zip(site.times["pager"], site.events("pager"), strict=True))}


@pytest.mark.parametrize("restart", ["stopped", "killed"])
async def test_a_restart_between_any_two_messages_sends_the_same_messages(tmp_path, restart):
    baseline = await messages(tmp_path / "undisturbed")
    assert len(baseline["hook"]) >= 9
    assert all(baseline.values())
    assert await messages(tmp_path / restart, restart) == baseline
