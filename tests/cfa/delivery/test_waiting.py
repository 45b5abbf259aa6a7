"""A step of the clock neither delays nor hastens anything that waits."""

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("step", [0, -3600, 3600])]

ONLY_ONCALL = [{"to": ["oncall"]}]


async def test_a_clock_step_does_not_move_retries(site, step):
    await site.start({"shop": {}}, {"oncall": {}})
    site.away.add("oncall")
    await site.run(10, "shop")
    site.second += step
    await site.run(15, "shop")
    site.away.clear()
    await site.run(15, "shop")
    attempts = [*site.refused["oncall"], *site.times["oncall"][:1]]
    assert [at - attempts[0] for at in attempts] == [0, 1, 2, 4, 8, 16, 32]


async def test_a_clock_step_does_not_move_grouped_messages(site, step):
    await site.start({"shop": {}, "blog": {}}, {"chat": {"kind": "slack", "group_seconds": 30}})
    await site.run(15, "shop")
    await site.run(10, "shop", "blog")
    site.second += step
    await site.run(15, "shop", "blog")
    first, second = site.times["chat"]
    assert second - first == 30
    assert "PAGE blog" in site.got["chat"][1]["text"]


async def test_a_clock_step_does_not_move_a_fallback(site, step):
    oncall = {"fallback": "spare", "fallback_after_seconds": 20}
    await site.start({"shop": {}}, {"oncall": oncall, "spare": {}}, routes=ONLY_ONCALL)
    site.away.add("oncall")
    await site.run(10, "shop")
    site.second += step
    await site.run(20, "shop")
    assert site.times["spare"] == [site.refused["oncall"][0] + 20]


async def test_a_clock_step_does_not_move_an_escalation(site, step):
    escalations = [{"after_seconds": 20, "to": ["boss"]}]
    await site.start({"shop": {}}, {"oncall": {}, "boss": {}}, routes=ONLY_ONCALL, escalations=escalations)
    await site.run(10, "shop")
    site.second += step
    await site.run(20, "shop")
    assert site.times["boss"] == [site.times["oncall"][0] + 20]
