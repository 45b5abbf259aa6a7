"""Run a region-loss drill: take one region down, and check that another keeps serving and no write is lost (shell).

The first configured region survives, and the drill watches its alarm engine. The drill writes to the global table,
which is replicated to all regions, before and during the outage. After the failed region returns, every region must
have every write.
"""

import asyncio
import time
from typing import Any

from fivenines.clients.alarm_engine import EngineUnreachable
from fivenines.practice.demo.global_canaries import SERVICES, canary_table_name
from fivenines.practice.drills.environment import DrillEnvironment
from fivenines.practice.drills.region_loss import NEEDS_REGIONS, RegionLoss, summarize_scrub
from fivenines.practice.drills.replication_health import find_incomplete_groups
from fivenines.practice.drills.scenario import Scenario
from fivenines.practice.drills.tables import request_store
from fivenines.practice.drills.verdict import DrillObservations, Verdict, evaluate_drill
from fivenines.practice.drills.watch import AlarmWatcher, DrillFailed, Progress, wait_until_steady

# The canaries report the eventually consistent global table under this service name.
SERVICE = SERVICES["eventual"]
TABLE = canary_table_name(SERVICE)
POLL_SECONDS = 1.0
WRITES_BEFORE_OUTAGE = 10
"""The number of writes to a region just before it goes down, which it may not have replicated yet."""


async def run(scenario: Scenario, environment: DrillEnvironment, *, seed: int, progress: Progress) -> Verdict:
    """Run a scenario whose only fault takes down a whole region. The fault is always removed afterwards."""
    (scheduled,) = scenario.faults
    expected = scenario.expect.region_loss
    assert expected is not None
    target = _find_target_region(scheduled.fault.region, environment)
    regions = (environment, *environment.others)
    writes = _GlobalTableWrites()
    for region in regions:
        await wait_until_steady(region.zones, region.alarm_engine, progress)
    watcher = AlarmWatcher(environment.alarm_engine, time.time())
    await watcher.poll()
    await asyncio.sleep(scheduled.at)
    await asyncio.gather(*(writes.put(target, number) for number in range(WRITES_BEFORE_OUTAGE)))
    added = await target.control.add(scheduled.fault.model_copy(update={"region": target.region}))
    try:
        progress(f"{target.region} is dark")
        probes_before, global_probes_before = await _count_good_probes(environment)
        noticed = await _write_during_outage(environment, target, writes, added["in_force_at"], scheduled.lasts or 0.0)
        probes_after, global_probes_after = await _count_good_probes(environment)
    finally:
        await target.control.remove(added["id"])
    progress(f"{target.region} returns; waiting for {len(writes.items)} items in every region")
    converged = await _wait_for_convergence(regions, writes, expected.converged_within)
    progress("scrubbing across regions")
    comparisons = [comparison for region in regions for comparison in await region.zones.scrub_regions()]
    await watcher.poll()
    loss = RegionLoss(
        region=target.region,
        probes=probes_after - probes_before,
        global_probes=global_probes_after - global_probes_before,
        noticed_seconds=noticed,
        writes=writes.acknowledged,
        writes_failed=writes.failed,
        converged_seconds=converged,
        scrub=summarize_scrub(comparisons, [region.region for region in regions]),
    )
    observations = DrillObservations(
        in_force_at=added["in_force_at"],
        ended_at=time.time(),
        incidents=watcher.incidents,
        pages=watcher.pages,
        recused=tuple(watcher.recused),
        failed_probes=watcher.failed_probes,
        region_loss=loss,
    )
    return evaluate_drill(scenario, observations, seed=seed)


def _find_target_region(name: str | None, environment: DrillEnvironment) -> DrillEnvironment:
    if not environment.others:
        raise DrillFailed(NEEDS_REGIONS)
    # A scenario can say "second" for the second configured region, whatever its name is.
    candidates = {"second": environment.others[0]} | {other.region: other for other in environment.others}
    if name not in candidates:
        raise DrillFailed(
            f"the drill watches {environment.region}, and can power off: {', '.join(candidates)}; not '{name}'"
        )
    return candidates[name]


class _GlobalTableWrites:
    """The drill's writes to the global table.

    ``items`` holds the last acknowledged item for each key number. Every run uses the same keys, with new values.
    """

    def __init__(self) -> None:
        self.items: dict[int, dict[str, Any]] = {}
        self.acknowledged = self.failed = 0

    async def put(self, environment: DrillEnvironment, number: int) -> None:
        item = _key(number) | {"written": {"S": f"{environment.region} {time.time()}"}}
        if (await request_store(environment, "PutItem", TABLE, Item=item)).status == 200:
            self.items[number] = item
            self.acknowledged += 1
        else:
            self.items.pop(number, None)  # it may or may not have taken effect
            self.failed += 1

    async def are_visible_in(self, environment: DrillEnvironment) -> bool:
        for number, item in self.items.items():
            response = await request_store(environment, "GetItem", TABLE, Key=_key(number), ConsistentRead=True)
            if response.body.get("Item") != item:
                return False
        return True


def _key(number: int) -> dict[str, Any]:
    return {"pk": {"S": f"drill-{number}"}, "sk": {"S": "region-loss"}}


async def _write_during_outage(
    survivor: DrillEnvironment,
    target: DrillEnvironment,
    writes: _GlobalTableWrites,
    outage_began_at: float,
    outage_seconds: float,
) -> float | None:
    """Write to the surviving region during the outage, overwriting half of the failed region's items.

    The fault spares the failed region's alarm engine, which is polled meanwhile. Return the seconds from the start of
    the outage until its state left OK for the last time, or None if it was OK at the end.
    """
    noticed, number = None, WRITES_BEFORE_OUTAGE // 2
    while time.time() - outage_began_at < outage_seconds:
        await writes.put(survivor, number)
        if (await _fetch_status(target))["state"] == "OK":
            noticed = None
        elif noticed is None:
            noticed = round(time.time() - outage_began_at, 3)
        number += 1
        await asyncio.sleep(max(POLL_SECONDS, survivor.poll_seconds))
    return noticed


async def _wait_for_convergence(
    regions: tuple[DrillEnvironment, ...], writes: _GlobalTableWrites, timeout_seconds: float
) -> float | None:
    """Return the seconds until every region has all its replicas and every write, or None on timeout."""
    began = time.monotonic()
    for region in regions:
        while True:
            incomplete_groups = find_incomplete_groups(await region.zones.states())
            if not incomplete_groups and await writes.are_visible_in(region):
                break
            if time.monotonic() - began > timeout_seconds:
                return None
            await asyncio.sleep(POLL_SECONDS)
    return round(time.monotonic() - began, 3)


async def _count_good_probes(environment: DrillEnvironment) -> list[int]:
    """Return the number of successful probes so far: of all tables, and of the global table."""
    status = await _fetch_status(environment)
    rows, scopes = status["availability"], ({"region": status["region"]}, {"service": SERVICE})
    return [sum(row["windows"]["30d"]["good"] for row in rows if row["scope"] == scope) for scope in scopes]


async def _fetch_status(environment: DrillEnvironment) -> dict[str, Any]:
    try:
        return await asyncio.to_thread(environment.alarm_engine.status_json)
    except EngineUnreachable as error:
        raise DrillFailed(f"{environment.region}: {error}") from error
