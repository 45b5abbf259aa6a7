"""Run a power-off drill: cut power at random under read and write traffic, then verify the data (shell).

The ``power_off`` module plans which zones or storage nodes lose power. Afterwards, every replication group (the three
replicas of one partition) must recover, and no acknowledged write may be lost.
"""

import asyncio
import contextlib
import time
from dataclasses import dataclass, field, replace
from typing import Any

from cluster.config.topology import Topology
from fivenines.practice.checkers.history import WRITES, OperationOutcome
from fivenines.practice.demo.control import ControlError, NotRunning
from fivenines.practice.drills import durability
from fivenines.practice.drills.durability import Durability
from fivenines.practice.drills.environment import DrillEnvironment, FaultInjector, ZoneAdminApi
from fivenines.practice.drills.power_off import PowerOff, Storm, plan_storms
from fivenines.practice.drills.replication_health import find_incomplete_groups
from fivenines.practice.drills.scenario import Scenario
from fivenines.practice.drills.verdict import DrillObservations, Verdict, evaluate_drill
from fivenines.practice.drills.watch import AlarmWatcher, DrillFailed, Progress, wait_until_steady
from fivenines.practice.drills.workload import RecordingWorkload

PROGRESS_INTERVAL_SECONDS = 10.0
POLL_SECONDS = 1.0
RECOVERY_POLL_SECONDS = 0.5
START_TIMEOUT_SECONDS = 30.0


async def run(scenario: Scenario, environment: DrillEnvironment, *, seed: int, progress: Progress) -> Verdict:
    """Wait for a healthy stack, run the power-offs under traffic, wait for recovery, read back and evaluate."""
    assert scenario.traffic is not None
    await wait_until_steady(environment.zones, environment.alarm_engine, progress)
    began = time.time()
    async with environment.open_store_client() as customer:
        workload = RecordingWorkload(
            customer, scenario.traffic, _router_urls(environment), run=f"{int(began)}", seed=seed
        )
        power = _PowerSwitch(_plan_for_scenario(scenario, environment.topology, seed), environment.control, progress)
        watcher = AlarmWatcher(environment.alarm_engine, began)
        findings = await _PowerOffDrill(
            scenario=scenario,
            zones=environment.zones,
            power=power,
            workload=workload,
            watcher=watcher,
            progress=progress,
            poll_seconds=max(POLL_SECONDS, environment.poll_seconds),
        ).run()
        verdict = evaluate_drill(scenario, _collect_observations(watcher, power), seed=seed, durability=findings)
        if verdict.passed:
            await workload.delete_items()
        else:
            progress(f"the items are kept for inspection: table {scenario.traffic.table}, pk {workload.keys[0]} …")
        return verdict


def _plan_for_scenario(scenario: Scenario, topology: Topology, seed: int) -> tuple[Storm, ...]:
    assert scenario.power_offs is not None
    assert scenario.lasts is not None
    zones = {zone.name: tuple(node.name for node in zone.nodes) for zone in topology.zones}
    return plan_storms(scenario.power_offs, zones, seed=seed, lasts=scenario.lasts)


def _router_urls(environment: DrillEnvironment) -> dict[str, tuple[str, ...]]:
    """Return the routers' plain HTTP base URLs for the first endpoint, by zone."""
    first = environment.first_endpoint
    return {
        zone.name: tuple(f"http://{router.http[first]}" for router in zone.routers)
        for zone in environment.topology.zones
    }


def _collect_observations(watcher: AlarmWatcher, power: _PowerSwitch) -> DrillObservations:
    return DrillObservations(
        in_force_at=power.first_at,
        ended_at=time.time(),
        incidents=watcher.incidents,
        pages=watcher.pages,
        recused=tuple(watcher.recused),
    )


class _PowerSwitch:
    """Cuts and restores power according to the planned storms (groups of overlapping power-offs).

    ``count`` is the number of power-offs so far. ``first_at`` and ``last_at`` are the times of the first and the latest
    one. ``now_off`` names the zones and nodes that are without power.
    """

    def __init__(self, storms: tuple[Storm, ...], control: FaultInjector, progress: Progress) -> None:
        self._storms, self._control, self._progress = storms, control, progress
        self._fault_ids: set[str] = set()
        self.count = 0
        self.first_at: float | None = None
        self.last_at: float | None = None
        self.now_off: set[str] = set()

    async def run(self) -> None:
        """Run all storms in sequence."""
        for number, storm in enumerate(self._storms, start=1):
            await asyncio.sleep(storm.pause)
            targets = ", ".join(f"{power_off.name} for {power_off.lasts:.1f} s" for power_off in storm.power_offs)
            self._progress(
                f"{number}/{len(self._storms)} after {storm.pause:.1f} s without faults, powering off: {targets}"
            )
            async with asyncio.TaskGroup() as group:
                for power_off in storm.power_offs:
                    group.create_task(self._power_cycle(power_off))

    async def _power_cycle(self, power_off: PowerOff) -> None:
        await asyncio.sleep(power_off.after)
        added = await self._power_off(power_off)
        self._fault_ids.add(added["id"])
        self.now_off.add(power_off.name)
        self.count += 1
        self.last_at = float(added["in_force_at"])
        self.first_at = self.first_at or self.last_at
        await asyncio.sleep(power_off.lasts)
        await self._power_on(added["id"])
        self.now_off.discard(power_off.name)

    async def _power_off(self, power_off: PowerOff) -> dict[str, Any]:
        """Inject the power-off, with retries: a node cannot receive a fault while its zone is still starting."""
        deadline = time.monotonic() + START_TIMEOUT_SECONDS
        while True:
            try:
                return await self._control.add(power_off.fault)
            except ControlError as error:
                if time.monotonic() > deadline:
                    raise DrillFailed(f"{power_off.name} could not be powered off: {error}") from error
                await asyncio.sleep(0.2)

    async def _power_on(self, fault_id: str) -> None:
        with contextlib.suppress(ControlError, NotRunning):
            await self._control.remove(fault_id)
        self._fault_ids.discard(fault_id)

    async def restore(self) -> None:
        """Restore power to everything that is still off."""
        for fault_id in list(self._fault_ids):
            await self._power_on(fault_id)


@dataclass(frozen=True, slots=True, kw_only=True)
class _PowerOffDrill:
    """One run of the drill: traffic and power-offs at the same time, then the checks."""

    scenario: Scenario
    zones: ZoneAdminApi
    power: _PowerSwitch
    workload: RecordingWorkload
    watcher: AlarmWatcher
    poll_seconds: float
    progress: Progress
    epoch: float = field(default_factory=lambda: time.time() - time.monotonic())
    """The offset from monotonic time to UTC."""

    async def run(self) -> Durability:
        """Run the power-offs under traffic, wait for recovery, and return the durability findings."""
        began = time.monotonic()
        stop = asyncio.Event()
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(self.workload.send_traffic(stop))
                watching = group.create_task(self._poll_and_report(began))
                await self.power.run()
                self.progress("all have power; waiting until every replication group is whole")
                missing, recovered_after = await self._wait_for_recovery()
                # Keep the traffic going for the rest of the scenario's duration.
                await asyncio.sleep(max(0.0, began + (self.scenario.lasts or 0.0) - time.monotonic()))
                stop.set()
                watching.cancel()
        finally:
            await self.power.restore()
        ended = time.monotonic()
        self.progress(f"reading {len(self.workload.keys)} keys back")
        unreadable_keys, differences = await self.workload.read_back()
        findings = await asyncio.to_thread(self._check_history, began, ended)
        await self.watcher.poll()
        return replace(
            findings,
            groups_not_whole=missing,
            whole_after_seconds=recovered_after,
            keys_read_back=len(self.workload.keys) - len(unreadable_keys),
            keys_not_read_back=unreadable_keys,
            replicas_differ=differences,
            scrub=await self.zones.scrub(),
        )

    def _check_history(self, began: float, ended: float) -> Durability:
        """Return the findings that follow from the recorded operations. The caller fills in the others."""
        history, workload = self.workload.history.operations, self.workload
        outcomes = [operation.outcome for operation in history if operation.kind in WRITES]
        keys = durability.group_by_key(history)
        return Durability(
            power_offs=self.power.count,
            operations=len(history),
            writes_acknowledged=outcomes.count(OperationOutcome.OK),
            writes_indeterminate=outcomes.count(OperationOutcome.UNKNOWN) + outcomes.count(OperationOutcome.OPEN),
            writes_refused=outcomes.count(OperationOutcome.FAILED) + outcomes.count(OperationOutcome.CONDITION_FALSE),
            keys_read_back=0,
            lost=[lost for operations in keys.values() for lost in durability.find_lost_writes(operations, self.epoch)],
            never_written=[
                problem for operations in keys.values() for problem in durability.find_unwritten_values(operations)
            ],
            unlinearizable=durability.find_unlinearizable_keys(keys),
            longest_gap_seconds=durability.longest_gaps(workload.successes, workload.partitions, began, ended),
        )

    async def _poll_and_report(self, began: float) -> None:
        """Poll the alarm engine and report progress periodically, until cancelled."""
        reported_at = 0.0
        while True:
            await self.watcher.poll()
            now = time.monotonic()
            if now - reported_at >= PROGRESS_INTERVAL_SECONDS:
                reported_at = now
                self.progress(self._format_progress(now - began))
            await asyncio.sleep(self.poll_seconds)

    def _format_progress(self, seconds: float) -> str:
        outcomes = [operation.outcome for operation in self.workload.history.operations if operation.kind in WRITES]
        powered_off = ", ".join(sorted(self.power.now_off)) or "all have power"
        return (
            f"{int(seconds) // 60:02}:{int(seconds) % 60:02}  {outcomes.count(OperationOutcome.OK)} writes acknowledged, "
            f"{outcomes.count(OperationOutcome.UNKNOWN)} indeterminate; without power: {powered_off}"
        )

    async def _wait_for_recovery(self) -> tuple[dict[str, str], float | None]:
        """Wait until every replication group is complete, or the timeout expires.

        Return the groups that are still incomplete, and the seconds from the last power-off to recovery (None on
        timeout).
        """
        since = self.power.last_at or time.time()
        deadline = time.time() + self.scenario.expect.whole_within
        reported: dict[str, str] = {}
        while True:
            missing = find_incomplete_groups(await self.zones.states())
            if not missing:
                return {}, round(time.time() - since, 3)
            if time.time() > deadline:
                return missing, None
            if missing != reported:
                reported = missing
                examples = "; ".join(f"{group}: {problem}" for group, problem in list(missing.items())[:3])
                self.progress(f"{len(missing)} not whole yet: {examples}")
            await asyncio.sleep(RECOVERY_POLL_SECONDS)
