"""Inject a drill's faults into the simulated stack (shell).

As on the real stack, ``plan_fault`` turns a fault into a plan. The plan lists the processes to kill, to freeze and to
restart, and those that must be notified so that they apply the fault themselves (``send_to``).
"""

import time
from itertools import count
from typing import Any, Protocol

from canary.client.faults import Fault as CanaryFault
from cluster.config.topology import Topology
from cluster.faults.fault import Fault, FaultKind
from cluster.zone.http import NotHere
from fivenines.config import Config
from fivenines.practice.demo.control import ControlError
from fivenines.practice.demo.fault_control import ActiveFault
from fivenines.practice.demo.fault_routing import FaultRefused, plan_fault
from fivenines.practice.simulated_stack.clients import SimulatedClients
from fivenines.practice.simulated_stack.region import NetworkedRegion


class ProcessControl(Protocol):
    """Kills and restarts simulated processes, as the supervisor does with real ones."""

    async def kill(self, name: str) -> None:
        """Kill a process, and keep it down until :meth:`release` has been called once for each kill."""
        ...

    async def release(self, name: str) -> None:
        """Undo one :meth:`kill`, and restart the process if that was the last."""
        ...


class SimulatedControl:
    """The simulated :class:`fivenines.practice.drills.environment.FaultInjector`.

    ``canaries`` holds the active faults of each canary process, by zone.
    """

    def __init__(
        self,
        config: Config,
        topology: Topology,
        *,
        processes: ProcessControl,
        region: NetworkedRegion,
        clients: SimulatedClients,
        canaries: dict[str, dict[str, CanaryFault]],
    ) -> None:
        self._config, self._topology = config, topology
        self._processes, self._region, self._clients, self._canaries = processes, region, clients, canaries
        self._active: dict[str, ActiveFault] = {}
        self._ids = count(1)

    def active(self) -> list[ActiveFault]:
        """Return the active faults, oldest first."""
        return list(self._active.values())

    async def faults(self) -> list[dict[str, Any]]:
        """Return the id of each active fault."""
        return [{"id": active.id} for active in self.active()]

    async def add(self, fault: Fault, lasts: float | None = None) -> dict[str, Any]:
        """Inject a fault. ``lasts`` is not supported: the caller removes the fault itself."""
        assert lasts is None
        fault_id = f"f{next(self._ids)}"
        try:
            fault_plan = plan_fault(fault, self._config, self._topology)
            for name in fault_plan.kill:
                await self._processes.kill(name)
            for name in fault_plan.freeze:
                self._region.freeze(_zone_of_process(name))
            for name in fault_plan.send_to:
                await self._add_to_process(name, fault_id, fault)
        except (FaultRefused, NotHere) as error:
            raise ControlError(str(error)) from error
        at = time.time()
        for name in fault_plan.restart:
            await self._region.restart_zone(_zone_of_process(name))
        if not fault_plan.restart:
            self._active[fault_id] = ActiveFault(fault_id, fault, fault_plan, in_force_at=at, until=None)
        self._region.note("fault", f"{fault_id} {fault.kind} in force")
        return {"id": fault_id, "in_force_at": at}

    async def remove(self, identity: str) -> dict[str, Any]:
        """Remove a fault and undo its effects; raise ControlError if it is not active."""
        active = self._active.pop(identity, None)
        if active is None:
            raise ControlError(f"no fault '{identity}' is in force")
        for name in active.plan.freeze:
            self._region.thaw(_zone_of_process(name))
        for name in active.plan.kill:
            await self._processes.release(name)
        for name in active.plan.send_to:
            await self._remove_from_process(name, identity, active.fault)
        self._region.note("fault", f"{identity} {active.fault.kind} removed")
        return {"id": identity, "removed_at": time.time()}

    async def _add_to_process(self, process: str, fault_id: str, fault: Fault) -> None:
        if process == "dns":
            self._region.dns.admin.installed[fault_id] = fault
        elif process == "traffic":
            self._clients.add(fault_id, fault)
        elif process.startswith("canary-"):
            self._canaries[_zone_of_process(process)][fault_id] = CanaryFault.model_validate(fault.to_json())
        else:
            await self._region.add_fault(_zone_of_process(process), fault_id, fault)

    async def _remove_from_process(self, process: str, fault_id: str, fault: Fault) -> None:
        if process == "dns":
            del self._region.dns.admin.installed[fault_id]
        elif process == "traffic":
            self._clients.remove(fault_id)
        elif process.startswith("canary-"):
            del self._canaries[_zone_of_process(process)][fault_id]
        elif fault.kind is not FaultKind.RESTART:
            await self._region.remove_fault(_zone_of_process(process), fault_id, fault)


def _zone_of_process(process: str) -> str:
    """Return the zone in a process name such as ``canary-az1``."""
    return process.partition("-")[2]
