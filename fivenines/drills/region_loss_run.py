"""Darkens one region while the first is watched, and follows the drill's own writes into all regions (shell)."""

import asyncio
import time
from typing import Any

from fivenines.clients.alarm_engine import Unreachable
from fivenines.drills.ground import Ground
from fivenines.drills.region_loss import NEEDS_REGIONS, RegionLoss, agreement
from fivenines.drills.scenario import Scenario
from fivenines.drills.verdict import Seen, Verdict, judge
from fivenines.drills.watch import DrillFailed, Progress, Watch, until_calm
from fivenines.drills.wholeness import not_whole
from fivenines.embedded.global_canaries import SERVICES, table_of

SERVICE = SERVICES["eventual"]
LOOK_SECONDS = 1.0
LAST_WRITES = 10
"""In the region that is about to go dark: it may not have shipped them yet."""


async def run(scenario: Scenario, ground: Ground, *, seed: int, progress: Progress) -> Verdict:
    """The scenario has one fault, of a whole region. It is taken away again, whatever happens."""
    (scheduled,), expected = scenario.faults, scenario.expect.region_loss
    assert expected is not None
    dark, everywhere, writes = _chosen(scheduled.fault.region, ground), (ground, *ground.others), _Writes()
    for its in everywhere:
        await until_calm(its.zones, its.judgement, progress)
    watch = Watch(ground.judgement, time.time())
    await watch.look()
    await asyncio.sleep(scheduled.at)
    await asyncio.gather(*(writes.put(dark, number) for number in range(LAST_WRITES)))
    added = await dark.control.add(scheduled.fault.model_copy(update={"region": dark.region}))
    try:
        progress(f"{dark.region} is dark")
        before = await _good_probes(ground)
        noticed = await _in_the_dark(ground, dark, writes, added["in_force_at"], scheduled.lasts or 0.0)
        after = await _good_probes(ground)
    finally:
        await dark.control.remove(added["id"])
    progress(f"{dark.region} returns; waiting for {len(writes.items)} items in every region")
    converged = await _converged(everywhere, writes, expected.converged_within)
    progress("scrubbing across regions")
    comparisons = [one for its in everywhere for one in await its.zones.scrub_regions()]
    await watch.look()
    loss = RegionLoss(
        region=dark.region,
        probes=after[0] - before[0],
        global_probes=after[1] - before[1],
        noticed_seconds=noticed,
        writes=writes.acknowledged,
        writes_failed=writes.failed,
        converged_seconds=converged,
        scrub=agreement(comparisons, [its.region for its in everywhere]),
    )
    seen = Seen(
        in_force_at=added["in_force_at"],
        ended_at=time.time(),
        incidents=watch.incidents,
        pages=watch.pages,
        recused=tuple(watch.recused),
        failed_probes=watch.failed_probes,
        region_loss=loss,
    )
    return judge(scenario, seen, seed=seed)


def _chosen(name: str | None, ground: Ground) -> Ground:
    if not ground.others:
        raise DrillFailed(NEEDS_REGIONS)
    known = {"second": ground.others[0]} | {its.region: its for its in ground.others}
    if name not in known:
        raise DrillFailed(f"the drill watches {ground.region}, and can darken: {', '.join(known)}; not '{name}'")
    return known[name]


class _Writes:
    """``items``: the last acknowledged item of each number. Every run uses the same keys, with new values."""

    def __init__(self) -> None:
        self.items: dict[int, dict[str, Any]] = {}
        self.acknowledged = self.failed = 0

    async def put(self, ground: Ground, number: int) -> None:
        item = _key(number) | {"written": {"S": f"{ground.region} {time.time()}"}}
        if (await _ask(ground, "PutItem", {"Item": item})).status == 200:
            self.items[number] = item
            self.acknowledged += 1
        else:
            self.items.pop(number, None)  # it may or may not have taken effect
            self.failed += 1

    async def are_in(self, ground: Ground) -> bool:
        for number, item in self.items.items():
            if (await _ask(ground, "GetItem", {"Key": _key(number), "ConsistentRead": True})).body.get("Item") != item:
                return False
        return True


def _key(number: int) -> dict[str, Any]:
    return {"pk": {"S": f"drill-{number}"}, "sk": {"S": "region-loss"}}


async def _ask(ground: Ground, operation: str, parameters: dict[str, Any]) -> Any:
    url = f"http://{ground.topology.routers[0].http[ground.first_endpoint]}"
    async with ground.customer() as customer:
        return await customer.ask(url, operation, {"TableName": table_of(SERVICE), **parameters})


async def _in_the_dark(ground: Ground, dark: Ground, writes: _Writes, since: float, lasts: float) -> float | None:
    """Write in the survivor, also over half of the dark region's items. Seconds after which that was never OK again."""
    noticed, number = None, LAST_WRITES // 2
    while time.time() - since < lasts:
        await writes.put(ground, number)
        if (await _status(dark))["state"] == "OK":
            noticed = None
        elif noticed is None:
            noticed = round(time.time() - since, 3)
        number += 1
        await asyncio.sleep(max(LOOK_SECONDS, ground.look_seconds))
    return noticed


async def _converged(everywhere: tuple[Ground, ...], writes: _Writes, patience: float) -> float | None:
    """Seconds until every region has all its replicas and every write."""
    began = time.monotonic()
    for its in everywhere:
        while not_whole(await its.zones.states(), its.zones.count) or not await writes.are_in(its):
            if time.monotonic() - began > patience:
                return None
            await asyncio.sleep(LOOK_SECONDS)
    return round(time.monotonic() - began, 3)


async def _good_probes(ground: Ground) -> list[int]:
    """So far: of all tables, and of the global one."""
    status = await _status(ground)
    rows, scopes = status["availability"], ({"region": status["region"]}, {"service": SERVICE})
    return [sum(row["windows"]["30d"]["good"] for row in rows if row["scope"] == scope) for scope in scopes]


async def _status(ground: Ground) -> dict[str, Any]:
    try:
        return await asyncio.to_thread(ground.judgement.status)
    except Unreachable as error:
        raise DrillFailed(f"{ground.region}: {error}") from error
