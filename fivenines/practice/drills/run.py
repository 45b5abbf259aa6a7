"""Run a scenario with scheduled faults, on a real or simulated stack, and evaluate the alarms that follow (shell).

The drill sees only what an on-call engineer sees: the incidents and pages in the alarm engine's API. The time at which
a fault took effect is reported by the component that applied it.
"""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Any

from cluster.config.loopback import load_topology
from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.config import Config
from fivenines.config.regions import is_witness, region_configs
from fivenines.embedded import secrets
from fivenines.embedded.wiring import secrets_dir, with_read_token
from fivenines.practice.demo.control import ControlClient, NotRunning
from fivenines.practice.demo.stack import running_regions
from fivenines.practice.demo.wiring import ACCESS_KEY_ID
from fivenines.practice.demo.zone_states import ZoneAdminClient, admin_headers
from fivenines.practice.drills.environment import DrillEnvironment, FaultInjector
from fivenines.practice.drills.pipeline import DeploymentPipeline
from fivenines.practice.drills.sampling import FigureSampler
from fivenines.practice.drills.scenario import Scenario, ScheduledFault
from fivenines.practice.drills.store_client import DrillStoreClient, create_session
from fivenines.practice.drills.verdict import DrillObservations, Verdict, evaluate_drill, match_incidents
from fivenines.practice.drills.watch import AlarmWatcher, Progress, holds_up_drills, wait_until_steady
from fivenines_core.io.tasks import wait_at_most

SETTLE_SECONDS = 20.0
"""A drill that expects no page keeps watching for this long after the last fault is removed."""
DEFAULT_CLEAR_SECONDS = 60.0


@asynccontextmanager
async def use_or_start_stack(config: Config, progress: Progress) -> AsyncIterator[DrillEnvironment]:
    """Yield the environment of the stack that runs in this folder, or start a stack for the duration of the block."""
    async with contextlib.AsyncExitStack() as cleanup:
        try:
            await ControlClient(config.state_dir).state()
        except NotRunning:
            progress("no stack is running here: starting one for this drill")
            await cleanup.enter_async_context(running_regions(config, progress))
        first, *others = [
            await _build_environment(region) for region in region_configs(config).values() if not is_witness(region)
        ]
        yield replace(first, others=tuple(others))


async def _build_environment(config: Config) -> DrillEnvironment:
    control = ControlClient(config.state_dir)
    alarm_engine_url = (await control.state())["cfa"]
    topology = load_topology(config.cluster)

    @asynccontextmanager
    async def customer() -> AsyncIterator[DrillStoreClient]:
        secret = secrets.read(secrets_dir(config.state_dir) / "store_key") or ""
        async with create_session() as http:
            yield DrillStoreClient(http, ACCESS_KEY_ID, secret, config.cluster.region)

    return DrillEnvironment(
        control=control,
        alarm_engine=AlarmEngineClient.from_config(with_read_token(config).cfa, alarm_engine_url),
        zones=ZoneAdminClient(topology, admin_headers(config)),
        topology=topology,
        first_endpoint=config.cluster.endpoints[0],
        open_store_client=customer,
        region=config.cluster.region,
    )


async def run(scenario: Scenario, environment: DrillEnvironment, *, seed: int, progress: Progress) -> Verdict:
    """Wait for a healthy stack, inject the faults, watch the alarms and evaluate. Faults are always removed."""
    await wait_until_steady(environment.zones, environment.alarm_engine, progress)
    watcher = AlarmWatcher(environment.alarm_engine, time.time())
    await watcher.poll()
    pipeline = DeploymentPipeline(environment.alarm_engine, progress)
    faults = _FaultScheduler(with_seed(scenario, seed), environment.control, pipeline, progress)
    sampler = FigureSampler(scenario, environment.zones, watcher)
    started = time.monotonic()
    try:
        async with asyncio.TaskGroup() as group:
            group.create_task(faults.run())
            sampling = group.create_task(sampler.run())
            await _watch_until_settled(
                scenario, watcher, faults, started, poll_seconds=environment.poll_seconds, progress=progress
            )
            sampling.cancel()
            faults.finish()
        await watcher.poll()
    finally:
        await faults.clear()
    observations = DrillObservations(
        in_force_at=faults.in_force_at,
        ended_at=time.time(),
        incidents=watcher.incidents,
        pages=watcher.pages,
        recused=tuple(watcher.recused),
        failed_probes=watcher.failed_probes,
        actions=watcher.actions,
        blind_at=watcher.blind_at,
        figures=sampler.evaluate(),
        gate=pipeline.decisions,
    )
    return evaluate_drill(scenario, observations, seed=seed)


def with_seed(scenario: Scenario, seed: int) -> Scenario:
    """Return the scenario with ``seed`` set on every probabilistic fault that has no seed of its own."""
    faults = tuple(
        scheduled.model_copy(update={"fault": scheduled.fault.model_copy(update={"seed": seed})})
        if scheduled.fault.probability is not None and scheduled.fault.seed is None
        else scheduled
        for scheduled in scenario.faults
    )
    return scenario.model_copy(update={"faults": faults})


class _FaultScheduler:
    """Injects and removes the scenario's faults on schedule.

    ``in_force_at`` is the time at which the first fault took effect, ``over_at`` the time at which the last was
    removed.
    """

    def __init__(
        self, scenario: Scenario, control: FaultInjector, pipeline: DeploymentPipeline, progress: Progress
    ) -> None:
        self._scenario = scenario
        self._control = control
        self._pipeline = pipeline
        self._progress = progress
        self._installed: set[str] = set()
        self._finished = asyncio.Event()
        self.in_force_at: float | None = None
        self.over_at: float | None = None if scenario.faults else time.time()

    async def run(self) -> None:
        """Inject and remove every fault at its scheduled times."""
        async with asyncio.TaskGroup() as group:
            for scheduled in self._scenario.faults:
                group.create_task(self._run_fault(scheduled))
        self.over_at = time.time()

    async def _run_fault(self, scheduled: ScheduledFault) -> None:
        # Sleep until the fault is due, but wake up if the drill finishes first.
        await wait_at_most(scheduled.at, self._finished.wait())
        if self._finished.is_set():
            return
        added = await self._control.add(scheduled.fault)
        self._installed.add(added["id"])
        at = float(added["in_force_at"])
        self.in_force_at = min(at, self.in_force_at or at)
        self._progress(f"in force: {scheduled.fault.model_dump(mode='json', by_alias=True, exclude_defaults=True)}")
        # A version fault simulates a deployment. It ends early if the deployment gate decides to roll it back.
        if (version := scheduled.fault.version) and version in self._scenario.expect.gate:
            await wait_at_most(scheduled.lasts, self._pipeline.wait_for_rollback(version, at, self._finished))
        else:
            await wait_at_most(scheduled.lasts, self._finished.wait())
        await self._remove(added["id"])
        self._progress(f"taken away: {scheduled.fault.kind}")

    async def _remove(self, fault_id: str) -> None:
        # The stack may not have the fault: a mitigation may have removed it, and a restart leaves nothing to remove.
        if fault_id in self._installed and fault_id in {fault["id"] for fault in await self._control.faults()}:
            await self._control.remove(fault_id)
        self._installed.discard(fault_id)

    def finish(self) -> None:
        """End the schedule early, which also removes the faults that have no duration."""
        self._finished.set()

    async def clear(self) -> None:
        """Remove any fault that is still active."""
        for fault_id in list(self._installed):
            with contextlib.suppress(NotRunning):
                await self._remove(fault_id)


async def _watch_until_settled(
    scenario: Scenario,
    watcher: AlarmWatcher,
    faults: _FaultScheduler,
    started: float,
    *,
    poll_seconds: float,
    progress: Progress,
) -> None:
    """Poll the alarm engine and report changes to incidents, until the drill can stop or its time is up."""
    reported: dict[str, tuple[Any, ...]] = {}
    while True:
        await watcher.poll()
        for incident in watcher.incidents:
            current = (incident["state"], incident["severity"], incident["scope"], incident["side"])
            if reported.get(incident["id"]) != current:
                reported[incident["id"]] = current
                progress(f"incident {incident['state']} ({incident['severity']}): {incident['title']}")
        now = time.time()
        if faults.in_force_at and now - faults.in_force_at > _give_up_seconds(scenario):
            return
        has_settled = is_settled(scenario, watcher, faults.in_force_at, faults.over_at, now)
        if has_settled and time.monotonic() - started >= (scenario.lasts or 0.0):
            return
        # A fault without a duration ends once it has caused the expected incidents, so that they can close.
        if faults.in_force_at and _has_open_ended_fault(scenario) and _all_expected_raised(scenario, watcher):
            faults.finish()
        await asyncio.sleep(poll_seconds)


def _has_open_ended_fault(scenario: Scenario) -> bool:
    return any(fault.lasts is None for fault in scenario.faults)


def _all_expected_raised(scenario: Scenario, watcher: AlarmWatcher) -> bool:
    """Return whether the scenario expects incidents, and all have opened and, if they should, paged."""
    matches = match_incidents(scenario.expect.expected, watcher.incidents)
    for expected, incident in matches:
        if incident is None:
            return False
        if expected.severity == "page" and incident["paged_at"] is None:
            return False
    return bool(matches)


def _give_up_seconds(scenario: Scenario) -> float:
    """Return the longest time for which the drill keeps watching after its first fault took effect."""
    raised_within = max((expected.within for expected in scenario.expect.expected), default=0.0)
    clears_within = scenario.expect.clears_within or DEFAULT_CLEAR_SECONDS
    reports_no_data_within = scenario.expect.blind_within or 0.0
    last_deadline = scenario.faults_over_seconds + max(raised_within, clears_within, reports_no_data_within)
    return max(last_deadline, scenario.lasts or 0.0) + SETTLE_SECONDS


def is_settled(
    scenario: Scenario, watcher: AlarmWatcher, in_force_at: float | None, over_at: float | None, now: float
) -> bool:
    """Return whether the drill can stop: the faults are over, and the expected incidents have opened and closed."""
    if over_at is None:
        return False
    still_open = [each for each in watcher.incidents if each["state"] == "open" and holds_up_drills(each)]
    expected = scenario.expect.expected
    if not expected:
        # A scenario with ``lasts`` sets its own observation time.
        quiet = scenario.lasts is not None or now - over_at >= SETTLE_SECONDS
        return not still_open and not watcher.is_blind and quiet
    if in_force_at is None:
        return False
    return len(watcher.incidents) >= len(expected) and not still_open
