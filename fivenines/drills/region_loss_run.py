"""Run a region-loss drill: take one region down, watch the first, and check that writes reach all regions (shell)."""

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
"""The number of writes to a region just before it goes down, which it may not have replicated yet."""


async def run(scenario: Scenario, environment: Ground, *, seed: int, progress: Progress) -> Verdict:
    """Run a scenario whose only fault takes down a whole region. The fault is always removed afterwards."""
    (scheduled,), expected = scenario.faults, scenario.expect.region_loss
    assert expected is not None
    target, regions, writes = (
        _chosen(scheduled.fault.region, environment),
        (environment, *environment.others),
        _Writes(),
    )
    for region in regions:
        await until_calm(region.zones, region.judgement, progress)
    watch = Watch(environment.judgement, time.time())
    await watch.look()
    await asyncio.sleep(scheduled.at)
    await asyncio.gather(*(writes.put(target, number) for number in range(LAST_WRITES)))
    added = await target.control.add(scheduled.fault.model_copy(update={"region": target.region}))
    try:
        progress(f"{target.region} is dark")
        before = await _good_probes(environment)
        noticed = await _in_the_dark(environment, target, writes, added["in_force_at"], scheduled.lasts or 0.0)
        after = await _good_probes(environment)
    finally:
        await target.control.remove(added["id"])
    progress(f"{target.region} returns; waiting for {len(writes.items)} items in every region")
    converged = await _converged(regions, writes, expected.converged_within)
    progress("scrubbing across regions")
    comparisons = [comparison for region in regions for comparison in await region.zones.scrub_regions()]
    await watch.look()
    loss = RegionLoss(
        region=target.region,
        probes=after[0] - before[0],
        global_probes=after[1] - before[1],
        noticed_seconds=noticed,
        writes=writes.acknowledged,
        writes_failed=writes.failed,
        converged_seconds=converged,
        scrub=agreement(comparisons, [region.region for region in regions]),
    )
    observations = Seen(
        in_force_at=added["in_force_at"],
        ended_at=time.time(),
        incidents=watch.incidents,
        pages=watch.pages,
        recused=tuple(watch.recused),
        failed_probes=watch.failed_probes,
        region_loss=loss,
    )
    return judge(scenario, observations, seed=seed)


def _chosen(name: str | None, environment: Ground) -> Ground:
    if not environment.others:
        raise DrillFailed(NEEDS_REGIONS)
    candidates = {"second": environment.others[0]} | {other.region: other for other in environment.others}
    if name not in candidates:
        raise DrillFailed(
            f"the drill watches {environment.region}, and can darken: {', '.join(candidates)}; not '{name}'"
        )
    return candidates[name]


class _Writes:
    """The drill's writes to the global table.

    ``items`` holds the last acknowledged item for each key number. Every run uses the same keys, with new values.
    """

    def __init__(self) -> None:
        self.items: dict[int, dict[str, Any]] = {}
        self.acknowledged = self.failed = 0

    async def put(self, environment: Ground, number: int) -> None:
        item = _key(number) | {"written": {"S": f"{environment.region} {time.time()}"}}
        if (await _ask(environment, "PutItem", {"Item": item})).status == 200:
            self.items[number] = item
            self.acknowledged += 1
        else:
            self.items.pop(number, None)  # it may or may not have taken effect
            self.failed += 1

    async def are_in(self, environment: Ground) -> bool:
        for number, item in self.items.items():
            if (await _ask(environment, "GetItem", {"Key": _key(number), "ConsistentRead": True})).body.get(
                "Item"
            ) != item:
                return False
        return True


def _key(number: int) -> dict[str, Any]:
    return {"pk": {"S": f"drill-{number}"}, "sk": {"S": "region-loss"}}


async def _ask(environment: Ground, operation: str, parameters: dict[str, Any]) -> Any:
    url = f"http://{environment.topology.routers[0].http[environment.first_endpoint]}"
    async with environment.customer() as customer:
        return await customer.ask(url, operation, {"TableName": table_of(SERVICE), **parameters})


async def _in_the_dark(survivor: Ground, dark: Ground, writes: _Writes, since: float, lasts: float) -> float | None:
    """Write to the surviving region during the outage, overwriting half of the failed region's items.

    Return the seconds after which the failed region's status was never OK again, or None if it was OK at the end.
    """
    noticed, number = None, LAST_WRITES // 2
    while time.time() - since < lasts:
        await writes.put(survivor, number)
        if (await _status(dark))["state"] == "OK":
            noticed = None
        elif noticed is None:
            noticed = round(time.time() - since, 3)
        number += 1
        await asyncio.sleep(max(LOOK_SECONDS, survivor.look_seconds))
    return noticed


async def _converged(regions: tuple[Ground, ...], writes: _Writes, patience: float) -> float | None:
    """Return the seconds until every region has all its replicas and every write, or None on timeout."""
    began = time.monotonic()
    for region in regions:
        while not_whole(await region.zones.states(), region.zones.count) or not await writes.are_in(region):
            if time.monotonic() - began > patience:
                return None
            await asyncio.sleep(LOOK_SECONDS)
    return round(time.monotonic() - began, 3)


async def _good_probes(environment: Ground) -> list[int]:
    """Return the number of successful probes so far: of all tables, and of the global table."""
    status = await _status(environment)
    rows, scopes = status["availability"], ({"region": status["region"]}, {"service": SERVICE})
    return [sum(row["windows"]["30d"]["good"] for row in rows if row["scope"] == scope) for scope in scopes]


async def _status(environment: Ground) -> dict[str, Any]:
    try:
        return await asyncio.to_thread(environment.judgement.status)
    except Unreachable as error:
        raise DrillFailed(f"{environment.region}: {error}") from error
