"""Faults on the simulated stack: the same values, routed by the same rules as on the real one (shell)."""

import time
from dataclasses import dataclass
from itertools import count
from typing import Any, Protocol

from canary.client.faults import Fault as CanaryFault
from cluster.config.topology import Topology
from cluster.faults.fault import Fault, FaultKind
from cluster.zone.http import NotHere
from fivenines.config import Config
from fivenines.embedded.control import ControlError
from fivenines.embedded.fault_routing import FaultRefused, Plan, plan
from fivenines.simulation.stack.customers import Customers
from fivenines.simulation.stack.region import Region


class Processes(Protocol):
    """What the supervisor does with processes."""

    async def kill(self, name: str) -> None:
        """End one at once, and hold it down until :meth:`release`, however often it was killed."""
        ...

    async def release(self, name: str) -> None:
        """One killer less holds it down."""
        ...


@dataclass(frozen=True, slots=True)
class Active:
    """A fault in force."""

    id: str
    fault: Fault
    plan: Plan
    in_force_at: float


class SimulatedControl:
    """See :class:`fivenines.drills.ground.Control`. ``canaries``: the faults in force in each canary process, by its zone."""

    def __init__(
        self,
        config: Config,
        topology: Topology,
        *,
        processes: Processes,
        region: Region,
        customers: Customers,
        canaries: dict[str, dict[str, CanaryFault]],
    ) -> None:
        self._config, self._topology = config, topology
        self._processes, self._region, self._customers, self._canaries = processes, region, customers, canaries
        self._active: dict[str, Active] = {}
        self._ids = count(1)

    def active(self) -> list[Active]:
        """What is in force, oldest first."""
        return list(self._active.values())

    async def faults(self) -> list[dict[str, Any]]:
        """See the port."""
        return [{"id": one.id} for one in self.active()]

    async def add(self, fault: Fault, lasts: float | None = None) -> dict[str, Any]:
        """See the port; whoever puts a fault in force here takes it away again, so it has no length of its own."""
        assert lasts is None
        identity = f"f{next(self._ids)}"
        try:
            what = plan(fault, self._config, self._topology)
            for name in what.kill:
                await self._processes.kill(name)
            for name in what.freeze:
                self._region.freeze(_zone(name))
            for name in what.tell:
                await self._tell(name, identity, fault)
        except (FaultRefused, NotHere) as error:
            raise ControlError(str(error)) from error
        at = time.time()
        for name in what.restart:
            await self._region.restart_zone(_zone(name))
        if not what.restart:
            self._active[identity] = Active(identity, fault, what, at)
        self._region.note("fault", f"{identity} {fault.kind} in force")
        return {"id": identity, "in_force_at": at}

    async def remove(self, identity: str) -> dict[str, Any]:
        """See the port."""
        active = self._active.pop(identity, None)
        if active is None:
            raise ControlError(f"no fault '{identity}' is in force")
        for name in active.plan.freeze:
            self._region.thaw(_zone(name))
        for name in active.plan.kill:
            await self._processes.release(name)
        for name in active.plan.tell:
            await self._untell(name, identity, active.fault)
        self._region.note("fault", f"{identity} {active.fault.kind} removed")
        return {"id": identity, "removed_at": time.time()}

    async def _tell(self, part: str, identity: str, fault: Fault) -> None:
        if part == "dns":
            self._region.names.admin.installed[identity] = fault
        elif part == "traffic":
            self._customers.add(identity, fault)
        elif part.startswith("canary-"):
            self._canaries[_zone(part)][identity] = CanaryFault.model_validate(fault.as_told())
        else:
            await self._region.strike(_zone(part), identity, fault)

    async def _untell(self, part: str, identity: str, fault: Fault) -> None:
        if part == "dns":
            del self._region.names.admin.installed[identity]
        elif part == "traffic":
            self._customers.remove(identity)
        elif part.startswith("canary-"):
            del self._canaries[_zone(part)][identity]
        elif fault.kind is not FaultKind.RESTART:
            await self._region.relieve(_zone(part), identity, fault)


def _zone(part: str) -> str:
    """The zone in the name of a process."""
    return part.partition("-")[2]
