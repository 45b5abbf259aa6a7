"""The faults that are installed in a zone's process, and their effect on each operation (shell).

Components look up here how to misbehave: the transport whether to drop or delay a message, the disk how slow to be, the
HTTP front end which error or certificate to return, and all of them how far their wall clock is skewed.
"""

import random
import time
from collections.abc import Callable, Iterable, Mapping

from cluster.faults.fault import Fault, FaultKind, concerns_path
from cluster.transport.hub import Fate

_DEFAULT_ERROR_STATUS = 500
_UNHARMED = Fate()


class FaultSet:
    """The installed faults, by id. Lookups are cheap while there are none.

    ``zone_of`` maps each component's name to its zone, and ``chance`` returns a random number from 0 to 1.
    """

    def __init__(
        self,
        zone_of: Mapping[str, str],
        *,
        clock: Callable[[], float] = time.time,
        chance: Callable[[], float] = random.random,
    ) -> None:
        self._zone_of, self._clock, self._chance = zone_of, clock, chance
        self._installed: dict[str, Fault] = {}
        self._by_kind: dict[FaultKind, tuple[Fault, ...]] = {}
        self._generators: dict[tuple[Fault, str], random.Random] = {}
        self.quiet = True
        """True if no fault is installed, so that callers can skip all other lookups."""

    def add(self, fault_id: str, fault: Fault) -> None:
        """Install a fault, replacing any with the same id."""
        self._installed[fault_id] = fault
        self._reindex()

    def remove(self, fault_id: str) -> Fault | None:
        """Remove and return a fault, or return None if there is none with that id."""
        fault = self._installed.pop(fault_id, None)
        self._reindex()
        return fault

    def installed(self) -> dict[str, Fault]:
        """Return all installed faults by id."""
        return dict(self._installed)

    def _reindex(self) -> None:
        self.quiet = not self._installed
        kinds = {fault.kind for fault in self._installed.values()}
        self._by_kind = {
            kind: tuple(fault for fault in self._installed.values() if fault.kind == kind) for kind in kinds
        }
        kept = set(self._installed.values())
        self._generators = {
            (fault, where): generator for (fault, where), generator in self._generators.items() if fault in kept
        }

    def _happens(self, fault: Fault, where: str) -> bool:
        """Return True if a fault with a probability applies this time.

        A fault with a seed has a separate random generator for each component or network path (``where``). Two runs
        therefore draw the same sequences, however the components interleave.
        """
        if fault.probability is None:
            return True
        if fault.seed is None:
            return self._chance() < fault.probability
        generator = self._generators.get((fault, where))
        if generator is None:
            generator = self._generators[fault, where] = random.Random(f"{fault.seed}/{where}")
        return generator.random() < fault.probability

    def concerns(self, fault: Fault, component: str) -> bool:
        """Return True if ``fault`` names ``component`` or its zone."""
        return component in (fault.node, fault.router) or (
            fault.zone is not None and fault.zone == self._zone_of.get(component)
        )

    def _of(self, kind: FaultKind, component: str) -> Iterable[Fault]:
        return (fault for fault in self._by_kind.get(kind, ()) if self.concerns(fault, component))

    def newest(self, kind: FaultKind) -> Fault | None:
        """Return the most recently installed fault of a kind that affects the whole region, if any."""
        faults = self._by_kind.get(kind)
        return faults[-1] if faults else None

    # --- For the HTTP front end ---

    def error_for(self, router: str, endpoint: str, operation: str, table: str | None) -> int | None:
        """Return the HTTP status with which to fail a request, or None to serve it. ``operation`` is read or write."""
        for fault in self._by_kind.get(FaultKind.ERROR, ()):
            named = self.concerns(fault, router) or fault.endpoint in (endpoint, "any")
            if named and self._fails_request(fault, router, operation, table):
                return fault.status or _DEFAULT_ERROR_STATUS
        # A version fault imitates a bad deployment, so it fails requests too.
        for fault in self._of(FaultKind.VERSION, router):
            if self._fails_request(fault, router, operation, table):
                return fault.status or _DEFAULT_ERROR_STATUS
        return None

    def version_of(self, router: str) -> str | None:
        """Return the version of the newest bad deployment injected into this router, or None if there is none."""
        deployed: str | None = None
        for fault in self._of(FaultKind.VERSION, router):
            deployed = fault.version
        return deployed

    def _fails_request(self, fault: Fault, component: str, operation: str, table: str | None) -> bool:
        if fault.operation not in (None, operation) or fault.table not in (None, table):
            return False
        return self._happens(fault, component)

    def tls_problem(self, endpoint: str) -> str | None:
        """Return the defect of the certificate to present for this endpoint: ``expired``, ``unknown_ca`` or None."""
        for fault in self._by_kind.get(FaultKind.TLS, ()):
            if fault.endpoint in (endpoint, "any"):
                return fault.problem
        return None

    def metrics_muted(self, component: str) -> bool:
        """Return True if the component's metrics page is muted."""
        return any(True for _ in self._of(FaultKind.MUTE_METRICS, component))

    def wall_clock(self, component: str) -> float:
        """Return the component's time in UTC epoch seconds, including any injected skew."""
        if self.quiet:
            return self._clock()
        return self._clock() + sum(fault.seconds or 0.0 for fault in self._of(FaultKind.SKEW, component))

    # --- For a storage node and its disk ---

    def node_fails(self, node: str, operation: str, table: str) -> bool:
        """Return True if the storage node must answer this with an internal error."""
        faults = self._by_kind.get(FaultKind.ERROR)
        if not faults:
            return False
        # An error fault that names a zone is applied by the zone's routers, in ``error_for``.
        return any(fault.node == node and self._fails_request(fault, node, operation, table) for fault in faults)

    def replica_down(self, node: str, table: str, partition: str) -> bool:
        """Return True if the node's replica of this partition must neither send nor receive."""
        if self.quiet:
            return False
        return any(
            (fault.table, fault.partition) == (table, partition) for fault in self._of(FaultKind.REPLICA_DOWN, node)
        )

    def fsync_factor(self, component: str) -> float:
        """Return the factor by which an fsync is slowed down."""
        if self.quiet:
            return 1.0
        return max((fault.factor or 1.0 for fault in self._of(FaultKind.SLOW_DISK, component)), default=1.0)

    def disk_full(self, component: str) -> bool:
        """Return True if the component's disk is full."""
        return not self.quiet and any(True for _ in self._of(FaultKind.DISK_FULL, component))

    def archive_stalled(self, node: str) -> bool:
        """Return True if the node can neither write to the archive nor read from it."""
        return not self.quiet and any(True for _ in self._of(FaultKind.ARCHIVE_STALL, node))

    # --- For the transport ---

    def severed(self, sender: str, receiver: str) -> bool:
        """Return True if a network partition cuts the path."""
        faults = self._by_kind.get(FaultKind.PARTITION)
        if not faults:
            return False
        return any(concerns_path(fault, sender, receiver) for fault in faults)

    def fate(self, sender: str, receiver: str) -> Fate:
        """Return the loss or delay that the faults cause for one message."""
        if not self._by_kind:
            return _UNHARMED
        dropped = any(
            concerns_path(fault, sender, receiver) and self._happens(fault, f"{sender}>{receiver}")
            for fault in self._by_kind.get(FaultKind.DROP, ())
        )
        delays = (
            (fault.ms or 0.0) / 1000.0
            for fault in self._by_kind.get(FaultKind.DELAY, ())
            if concerns_path(fault, sender, receiver)
        )
        return Fate(dropped or self.severed(sender, receiver), sum(delays))
