"""Track which canary hosts (observers) are trusted (pure).

A broken canary host must not raise an alarm about a healthy service. A host therefore becomes untrusted when its
self-check fails, or when it reports failures that another host in its zone does not see. Its results are still stored,
but not used. Stored fields and the API call an untrusted host ``recused``.

``rows`` are the recent attempts. The ``cube`` tells from a row's ``place`` which scopes it belongs to, and each host
has the scope ``("observer", (host,))``. ``node`` is the index of such a scope.
"""

from dataclasses import dataclass

import numpy as np

from cfa.statistics.attempts import Rows
from cfa.statistics.cube import NO_NODE, Cube
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.series import Health

LONE_OBSERVER = "lone_witness"
MIN_LONE_FAILURES = 5
CONFIRMATION_RATIO = 0.2
"""The limit for concluding that a failing host is itself at fault.

A second host in the same zone *contradicts* the failing host if it fails less than this fraction as often. For example,
a host that fails 50 % of its probes is contradicted by one that fails under 10 %.
"""

TRUST_AGAIN_SECONDS = 20.0
TRUST_AGAIN_SUCCESSES = 46
"""A contradicted host is trusted again after this long with this many successes and no failure.

A host that still failed 10 % of its probes would have under a 1 % chance of 46 successes in a row.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class UntrustedHost:
    """A canary host whose results are not used, since when and why; ``itself`` is true if its self-check failed."""

    host: str
    zone: str
    since: Timestamp
    reasons: tuple[str, ...]
    itself: bool


class ObserverTrust:
    """The zone, last report time and trust status of each canary host.

    ``returned_at`` holds the time at which a host last became trusted again.
    """

    def __init__(self) -> None:
        self.untrusted: dict[str, UntrustedHost] = {}
        self.zones: dict[str, str] = {}
        self.last_seen_at: dict[str, float] = {}
        self.returned_at: dict[str, float] = {}

    def record_report(self, host: str, zone: str, at: float) -> None:
        """Record that a canary host has reported."""
        self.zones[host], self.last_seen_at[host] = zone, at

    def apply_self_check(self, health: Health, at: float) -> bool:
        """Apply a host's self-check result; return True if the host has just become untrusted."""
        untrusted = self.untrusted.get(health.host)
        if health.untrusted:
            since = untrusted.since if untrusted is not None else at
            self.untrusted[health.host] = UntrustedHost(
                host=health.host,
                zone=health.zone,
                since=since,
                reasons=health.reasons,
                itself=True,
            )
            return untrusted is None
        if untrusted is not None and untrusted.itself:
            self._restore_trust(health.host, at)
        return False

    def is_contradicted(self, cube: Cube, rows: Rows, node: int, failures: int, attempts: int) -> bool:
        """Return whether another trusted host in the same zone succeeded while the host of scope ``node`` failed."""
        _kind, (host,) = cube.nodes[node]
        zone = self.zones.get(host)
        if failures < MIN_LONE_FAILURES:
            return False
        others = [h for h, z in self.zones.items() if z == zone and h != host and h not in self.untrusted]
        failure_ratio = failures / attempts
        for other in others:
            host_rows = rows.compress(cube.node_mask(cube.node_index(("observer", (other,))), rows["place"]))
            bad, good = int(host_rows["bad"].sum()), int(host_rows["good"].sum())
            if good >= MIN_LONE_FAILURES and bad / (bad + good) < CONFIRMATION_RATIO * failure_ratio:
                return True
        return False

    def mark_untrusted(self, host: str, at: float) -> None:
        """Mark a host as untrusted because no other host confirms its failures."""
        self.untrusted[host] = UntrustedHost(
            host=host, zone=self.zones.get(host, ""), since=at, reasons=(LONE_OBSERVER,), itself=False
        )

    def readmit(self, cube: Cube, rows: Rows, at: float) -> None:
        """Trust contradicted hosts again once they have gone long enough without a failure."""
        for host in [h for h, r in self.untrusted.items() if not r.itself]:
            host_rows = rows.compress(cube.node_mask(cube.node_index(("observer", (host,))), rows["place"]))
            recent = host_rows.compress(host_rows["received"] >= at - TRUST_AGAIN_SECONDS)
            if not recent["bad"].any() and int(recent["good"].sum()) >= TRUST_AGAIN_SUCCESSES:
                self._restore_trust(host, at)

    def _restore_trust(self, host: str, at: float) -> None:
        del self.untrusted[host]
        self.returned_at[host] = at

    def is_trusted(self, host: str, received: float) -> bool:
        """Return whether a result counts: its host must be trusted, and must have been so when it was ``received``."""
        return host not in self.untrusted and received > self.returned_at.get(host, 0.0)

    def trusted_rows(self, cube: Cube, rows: Rows) -> Rows:
        """Return only the rows that count, as defined by :meth:`is_trusted`."""
        for host in sorted({*self.untrusted, *self.returned_at}):
            node = cube.node_index(("observer", (host,)))
            if node == NO_NODE or not len(rows):
                continue
            untrusted_until = np.inf if host in self.untrusted else self.returned_at[host]
            is_in_untrusted_time = rows["received"] <= untrusted_until
            if is_in_untrusted_time.any():
                is_of_host = cube.node_mask(node, rows["place"])
                rows = rows.compress(~(is_in_untrusted_time & is_of_host))
        return rows

    def view(self) -> list[dict[str, object]]:
        """Return the untrusted hosts, for the status API's ``recused`` field."""
        return [
            {"host": r.host, "zone": r.zone, "since": r.since, "reasons": list(r.reasons)}
            for _, r in sorted(self.untrusted.items())
        ]
