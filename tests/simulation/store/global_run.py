"""Run a multi-region simulation with a global table, a table that is replicated to every region (shell).

The run has three phases. First one region loses power, and the others must keep serving. Then random faults hit all
regions. Finally the faults stop, and all regions must end up with the same items.
"""

import asyncio
import itertools
import random

from fivenines.practice.checkers.history import History, OperationKind, OperationOutcome
from fivenines.practice.simulated_stack.regions import INTER_REGION_DELAY
from fivenines.practice.simulated_store.network import NetworkConditions
from fivenines.practice.simulated_store.runner import RunRecorder
from tests.simulation.checkers import consistency, last_writer
from tests.simulation.checkers.consistency import operations_on
from tests.simulation.store import convergence
from tests.simulation.store.clients import SLOTS, SimulatedClient, TrafficProfile
from tests.simulation.store.faults import FaultExecutor
from tests.simulation.store.nemesis import DAMAGE, FaultTargets, PlannedFault, PlannedFaultKind, plan_faults
from tests.simulation.store.region_options import TABLE
from tests.simulation.store.regions import Mode, SimulatedRegions
from tests.simulation.store.results import RunReport
from tests.simulation.store.splitting import SplitWorkload

MODES: dict[int, Mode] = {19: "eventual", 39: "strong"}
"""The seeds that get a multi-region run, and the consistency mode of the global table in that run.

Every simulation is generated from a random seed. The key here is the remainder of the seed divided by ``MODULUS``.
Seeds 19, 59, 99 … therefore test an eventually consistent table, and seeds 39, 79, 119 … a strongly consistent one. All
other seeds simulate a single region, because a multi-region run costs as much as several single-region runs.
"""
MODULUS = 40
SETTLE_SECONDS = 4.0
OUTAGE_SECONDS = 8.0
FAULTY_SECONDS = 30.0
RECOVERY_SECONDS = 18.0


def mode_of(seed: int) -> Mode | None:
    """Return the consistency mode of the global table for ``seed``, or None if that seed simulates a single region."""
    return MODES.get(seed % MODULUS)


class GlobalRun:
    """One multi-region run with its regions, clients and planned faults.

    Create it inside the simulation's event loop, which runs on virtual time.
    """

    def __init__(self, seed: int, mode: Mode, recorder: RunRecorder) -> None:
        self._recorder = recorder
        self._strong = mode == "strong"
        self._history = History()
        rng = self._rng = random.Random(f"{seed} regions")
        count = 3 if self._strong else rng.choice([2, 2, 3])
        self.regions = SimulatedRegions(seed, recorder, mode, count=count, witness=self._strong and rng.random() < 0.5)
        # A strongly consistent table is tested with few items, so that clients compete for them. An eventually
        # consistent table needs many items, because only the last writes to each item are checked.
        weights = (
            (OperationKind.PUT, 2.0),
            (OperationKind.PUT_IF, 1.0),
            (OperationKind.DELETE, 1.0),
            (OperationKind.READ, 2.0 if self._strong else 0.5),
        )
        self._profile = TrafficProfile(clients=2, keys=2 if self._strong else 12, gap_seconds=0.6, weights=weights)
        self._region_of = {
            f"{name}-c{number}": name for name in self.regions.serving for number in range(self._profile.clients)
        }
        self._clients = [
            SimulatedClient(
                name, region=self.regions.worlds[region], zones=self.regions.zones, table=TABLE, profile=self._profile,
                history=self._history, rng=random.Random(f"{seed} {name}"), trace=recorder.trace,
            )
            for name, region in self._region_of.items()
        ]  # fmt: skip
        self._planned_faults = {name: self._plan_faults() for name in self.regions.worlds}

    def _plan_faults(self) -> tuple[PlannedFault, ...]:
        """Plan one region's faults. All of the region's nodes get the same wall-clock offset.

        Disk damage is left out. A run that damages a disk on purpose has to tolerate errors in the log. It would then
        also overlook the errors logged by the scrub, the background comparison of replicas.
        """
        nodes: dict[str, tuple[str, ...]] = {zone: (f"{zone}-node-1",) for zone in self.regions.zones}
        faults = plan_faults(self._rng, FaultTargets(nodes), begins_at=0.0, ends_at=FAULTY_SECONDS)
        skew = self._rng.choice([0.2, 2.0, 3600.0]) * self._rng.uniform(-1.0, 1.0)
        skewed = [PlannedFault(0.0, PlannedFaultKind.SKEW, node, FAULTY_SECONDS, skew) for node in nodes.values()]
        return (
            *skewed,
            *(fault for fault in faults if fault.kind not in (*DAMAGE, PlannedFaultKind.SKEW, PlannedFaultKind.TABLE)),
        )

    async def run(self, report: RunReport) -> History:
        """Run all phases and the final checks, and return the clients' history."""
        await self.regions.start()
        await asyncio.sleep(SETTLE_SECONDS)
        await self._run_region_outage()
        splitting = SplitWorkload(self._rng.choice(list(self.regions.worlds.values())))
        splits = asyncio.create_task(splitting.run(self._recorder.now() + FAULTY_SECONDS + RECOVERY_SECONDS))
        await self._run_fault_phase()
        await asyncio.gather(splits, asyncio.sleep(RECOVERY_SECONDS))
        await splitting.check()
        await self._check_convergence()
        report.elections = sum(world.checkers.agreement.elections for world in self.regions.worlds.values())
        report.faults.update(fault.kind.value for faults in self._planned_faults.values() for fault in faults)
        return self._history

    def _record_violation(self, promise: str, text: str) -> None:
        self._recorder.verdict.record_violation(promise, self._recorder.now(), text)

    async def _run_traffic(self, seconds: float) -> None:
        until = self._recorder.now() + seconds
        await asyncio.gather(asyncio.sleep(seconds), *(client.run(until) for client in self._clients))

    async def _run_region_outage(self) -> None:
        """Power one region off under traffic, and check that the other regions serve every request."""
        name = self._rng.choice(list(self.regions.worlds))
        traffic = asyncio.create_task(self._run_traffic(OUTAGE_SECONDS))
        await asyncio.sleep(OUTAGE_SECONDS / 4)
        async with self.regions.powered_off(name):
            await traffic
        for operation in self._history.operations:
            # A conflict with another region's write to the same item is a regular response, not an outage.
            is_conflict = operation.reason.startswith("replicated_conflict")
            served = is_conflict or operation.outcome in (OperationOutcome.OK, OperationOutcome.CONDITION_FALSE)
            if self._region_of[operation.client] != name and not served:
                self._record_violation("other_regions_serve", f"only {name} is down, and yet: {operation}")

    async def _run_fault_phase(self) -> None:
        """Run traffic while the planned faults hit every region and links between regions are cut."""
        regions, rng = self.regions, self._rng
        regions.network.conditions = NetworkConditions(
            usual=(INTER_REGION_DELAY[0], rng.choice([0.02, 0.1])), hiccup=(0.03, rng.choice([0.3, 3.0]))
        )
        executors = {name: FaultExecutor(world) for name, world in regions.worlds.items()}
        for name, executor in executors.items():
            executor.schedule(self._planned_faults[name], self._recorder.now())
        traffic = asyncio.create_task(self._run_traffic(FAULTY_SECONDS))
        # The second cut lasts until the traffic ends. The last writes to many items are then made in regions that
        # cannot see each other's writes, which tests how conflicts are resolved.
        for seconds in (rng.uniform(0.5, 6.0), FAULTY_SECONDS):
            await asyncio.sleep(rng.uniform(6.0, 10.0))
            with regions.cut(*rng.sample(list(regions.worlds), 2)):
                await asyncio.wait([traffic], timeout=seconds)
        async with asyncio.timeout(convergence.TIMEOUT_SECONDS):
            await asyncio.gather(traffic, *(executor.wait_until_done() for executor in executors.values()))
        regions.network.conditions = NetworkConditions(usual=INTER_REGION_DELAY)

    async def _check_convergence(self) -> None:
        """Check that every region has recovered, has replicated all its writes, and agrees with the others."""
        for name, world in self.regions.worlds.items():
            # With an empty history and no keys, this checks only the replicas. The items are read below.
            await convergence.check_recovery(world, History(), self._clients[0], keys=0, calm_at=0.0)
            if any(backlog := self.regions.metric(name, "store_replication_backlog_items")):
                self._record_violation("regions_equal", f"{name} has not shipped {backlog} items")
        for number, sk in itertools.product(range(self._profile.keys), SLOTS):
            await self._check_item(f"k{number}", sk)
        if self._strong:
            consistency.check_history(self._history, SLOTS, self._recorder.verdict, self._recorder.now())
        for comparison in await self.regions.scrub():
            # ``in_flight`` counts differences that a write on its way could explain. By now, none may be on its way.
            if not comparison["clean"] or comparison["in_flight"]:
                self._record_violation("regions_equal", f"the scrub finds {comparison}")

    async def _check_item(self, pk: str, sk: str) -> None:
        """Check that all regions return the same value for an item, and in eventual mode that the last write won."""
        zone = self.regions.zones[0]
        readers = self._clients[:: self._profile.clients]  # the first client of each region
        reads = []
        if self._strong:  # These reads may complete a write whose proposer crashed.
            reads += [await client.perform(OperationKind.READ, pk, sk, zone) for client in readers]
            await asyncio.sleep(0.5)
        # Of the strong reads, only the last must agree: an earlier one may have come before such a completion.
        final = [await client.perform(OperationKind.EVENTUAL_READ, pk, sk, zone) for client in readers] + reads[-1:]
        if failed := [read for read in reads + final if read.outcome is not OperationOutcome.OK]:
            self._record_violation("calm_serves", f"in the end a read is not answered: {failed[0]}")
        elif len({read.seen[sk] for read in final}) > 1:
            self._record_violation("regions_equal", "; ".join(map(str, final)))
        elif not self._strong:
            operations = [operation for operation in operations_on(self._history, pk) if operation.sk == sk]
            final_value = final[0].seen[sk]
            violation = last_writer.check_final_value(operations, final_value, self._region_of, self._max_clock_skew())
            if violation:
                self._record_violation(*violation)

    def _max_clock_skew(self) -> float:
        """Return the largest difference between any two wall clocks of the run, in seconds."""
        offsets = [0.0]  # outside the fault phase, every clock is right
        for faults in self._planned_faults.values():
            offsets += [fault.amount for fault in faults if fault.kind is PlannedFaultKind.SKEW]
        return max(offsets) - min(offsets)
