"""Admit or throttle a request router's requests, and renew its allowances in the background (shell).

An *allowance* is the router's share of a table's token bucket, granted by a global admission control server. A *meter*
holds the allowances that one kind of request spends.
"""

from collections.abc import Sequence

from cluster.admission.allowance import Allowance
from cluster.admission.limits import limit_of
from cluster.admission.meter import Meter
from cluster.config import ClusterConfig
from cluster.config.topology import key_hash
from cluster.contract.admission import Access, Limit, Throttled
from cluster.contract.messages import Body, Grant, WantTokens
from cluster.contract.store import Table
from cluster.transport.failover import ask_in_turn
from cluster.transport.hub import Hub

ASK_SECONDS = 0.3
"""How long to wait for one server before asking the next."""


class Admitter:
    """One router's admission control. ``servers`` names all admission control servers of the region."""

    def __init__(self, router: str, *, config: ClusterConfig, hub: Hub, servers: Sequence[str]) -> None:
        self._router, self._config, self._hub, self._servers = router, config, hub, servers
        self._allowances: dict[Limit, Allowance] = {}
        self._meters: dict[tuple[str, int, Access, str], Meter] = {}
        self._swept_at = hub.time()

    def meter(self, table: Table, access: Access, index: str = "") -> Meter:
        """Return the meter for this version of the table. ``index`` names the global index that is read, if any."""
        key = (table.id, table.version, access, index)
        if (meter := self._meters.get(key)) is None:
            self._sweep()
            meter = self._meters[key] = Meter(table, access, index, self._allowances_of(table, access, index))
        return meter

    def _allowances_of(self, table: Table, access: Access, read_index: str) -> dict[str, Allowance]:
        """Return the allowances that a request spends, by index. A write also spends those of every global index."""
        config, found = self._config, {}
        # None stands for the table itself. Local indexes have no limit of their own.
        for index in (None, *(each for each in table.indexes if not each.local)):
            limit = limit_of(table, index, access, config)
            if limit is not None and (access == "Write" or limit.index == read_index):
                new = Allowance(limit, len(config.zones) * config.routers_per_zone, self._hub.time())
                found[limit.index] = self._allowances.setdefault(limit, new)
        return found

    def _sweep(self) -> None:
        """Forget idle allowances, such as those of deleted tables, and all meters, which are made again on demand."""
        since = self._hub.time() - self._config.admission.burst_seconds
        if self._swept_at < since:
            self._allowances = {limit: each for limit, each in self._allowances.items() if each.used_at > since}
            self._meters, self._swept_at = {}, self._hub.time()

    def refusal(self, meter: Meter) -> Throttled | None:
        """Return the reason to reject a request, or None if it may begin. Also ask for grants that are due."""
        for index, allowance in meter.allowances.items():
            now = self._hub.time()
            admitted = allowance.admits(now)
            if (report := allowance.report(now)) is not None:
                self._ask(allowance, report)
            if not admitted:
                return Throttled(meter.table.name, meter.access, allowance.cause, index=index)
        return None

    def _ask(self, allowance: Allowance, report: WantTokens) -> None:
        """Request a new grant. Rendezvous hashing makes all routers try a table's servers in the same order."""

        def answered(answer: Body | None) -> None:
            allowance.renew(answer if isinstance(answer, Grant) else None, self._hub.time())

        servers = sorted(self._servers, key=lambda server: key_hash(f"{server} {report.limit.table_id}".encode()))
        ask_in_turn(self._hub, self._router, servers, report, answered, timeout_seconds=ASK_SECONDS)
