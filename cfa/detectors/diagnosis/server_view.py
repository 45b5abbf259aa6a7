"""Compare the servers' own metrics with the canaries' failures, to tell whether the servers notice them (pure).

The result is an incident's *side*: ``client`` if only the canaries see the failure, ``server`` if only the servers do,
and otherwise ``both``. The servers are routers and storage nodes. They are *silent* if their metrics cannot be scraped.
A *phase* is the step at which a request failed, such as DNS or TLS.

| canaries | servers say | side     | meaning                                        |
|----------|-------------|----------|------------------------------------------------|
| bad      | ok          | client   | gray failure: DNS, TLS, network, deadline      |
| bad      | bad, silent | both     | the service; silent: requests never arrive     |
| ok       | bad         | server   | masked by retries, or not probed by canaries   |
| bad      | unknown     | by phase | DNS and TLS fail before a server can know      |
"""

from collections import deque
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, TypedDict

import msgspec

from fivenines_core.model.formatting import list_first
from fivenines_core.wire.categories import Outcome, Phase
from fivenines_core.wire.incident import ServerAssessment, Side
from fivenines_core.wire.marks import ServiceName, Timestamp
from fivenines_core.wire.series import PUSHED_ROLE, FeedEntry, ScrapeState
from fivenines_core.wire.stored_names import stored_value

REMOVED_SECONDS = 90.0
"""A service's target that is not scraped for this long, while others are, has been taken out of the configuration."""
REMEMBERED_SECONDS = 60.0
MIN_SERVER_FAILURES = 3
MIN_RATIO_OF_CLIENT_FAILURES = 0.25
"""The fraction of the canaries' failures that the servers must report too, in the same minute, to count as bad."""

HEALTHY_AFTER_SECONDS = 2.5
"""The time after the first failure from which a scrape can show that the servers are healthy.

A scrape counts the requests since the previous scrape, so an earlier one mostly covers the time before the failure.
"""

BEFORE_SERVERS = frozenset({str(Phase.DNS), str(Phase.TLS)})
"""Phases that fail before a server can count a request."""

BEFORE_RESPONSE = BEFORE_SERVERS | {str(Phase.TCP), str(Phase.SEND), str(Phase.WAIT)}
NEARLY_ALL = 0.9


class ScrapedCounts(msgspec.Struct, frozen=True):
    """The good and bad requests that one server counted in one series since its previous scrape."""

    at: Timestamp
    target: str
    zone: str
    check: str | None = msgspec.field(name="endpoint")
    resource: ServiceName = msgspec.field(name="table")
    partition: str | None
    by_router: bool
    good: int
    bad: int
    version: str | None = None


class _StoredServerView(TypedDict):
    targets: list[ScrapeState]
    counted: list[ScrapedCounts]
    heard_at: dict[str, Timestamp]


class ServersView:
    """The state of each scrape target, and the request counts that servers reported in the last minute."""

    stored_type = _StoredServerView

    def __init__(self) -> None:
        self.targets: dict[str, ScrapeState] = {}
        self.pushed: dict[str, ScrapeState] = {}
        """The warnings about pushed metrics. They are repeated while they apply, so a snapshot leaves them out."""
        self.recent_counts: deque[ScrapedCounts] = deque()
        self.last_seen_at: dict[str, float] = {}

    def ingest(self, entry: FeedEntry) -> None:
        """Store the target states and request counts from a feed entry of server metrics."""
        if entry.targets:
            self._forget_removed(entry.received_at)
        for state in entry.targets:
            states = self.pushed if state.role == PUSHED_ROLE else self.targets
            states[state.target] = state
        for reading in entry.readings_with_totals():
            series, counts = reading.series, reading.counts
            bad = sum(n for outcome, n in counts.items() if outcome.is_bad)
            target = series.address or series.node or series.host
            self.last_seen_at[target] = entry.received_at
            good = counts.get(Outcome.SUCCESS, 0)
            by_router = series.node is None
            self.recent_counts.append(
                ScrapedCounts(
                    at=entry.received_at,
                    target=target,
                    zone=series.zone,
                    check=series.check,
                    resource=series.resource,
                    partition=series.partition,
                    by_router=by_router,
                    good=good,
                    bad=bad,
                    version=series.software_version,
                )
            )

    def _forget_removed(self, at: float) -> None:
        for name, state in list(self.targets.items()):
            # These are the roles of a service's targets. The store's routers and storage nodes are kept.
            if state.role in ("server", "client") and at - state.at > REMOVED_SECONDS:
                del self.targets[name]

    def prune(self, at: float) -> None:
        """Drop counts older than a minute."""
        while self.recent_counts and self.recent_counts[0].at < at - REMEMBERED_SECONDS:
            self.recent_counts.popleft()

    def assess(
        self,
        scope: Mapping[str, str],
        since: float,
        client_failures: float,
        excluded_scopes: Sequence[Mapping[str, str]] = (),
    ) -> ServerAssessment:
        """Return the servers' status in ``scope``, from scrapes after ``since`` and outside ``excluded_scopes``.

        ``client_failures`` is the number of the canaries' failures, with which the servers' own count is compared.
        """
        members = [t for t in self._current_targets() if _is_target_in_scope(t, scope)]
        scraped = [t for t in members if t.at > since]
        if not scraped:
            return ServerAssessment(verdict="unknown", detail="not scraped since")
        silent = sorted(t.target for t in scraped if not t.up)
        # Require half of all targets, not of those scraped so far, so that one slow scrape does not count as silence.
        if 2 * len(silent) >= len(members):
            return ServerAssessment(
                verdict="silent",
                detail=f"{list_first(silent, limit=4)} {'does' if len(silent) == 1 else 'do'} not answer",
            )
        bad, valid = self._counts(scope, since, excluded_scopes)
        detail = f"{len(scraped) - len(silent)} of {len(scraped)} answer; by their own count {bad:,} of {valid:,} requests failed"
        if bad >= max(MIN_SERVER_FAILURES, MIN_RATIO_OF_CLIENT_FAILURES * client_failures):
            return ServerAssessment(verdict="bad", detail=detail)
        # If the excluded scopes leave no request to judge by, the lack of failures does not show health.
        known = any(t.at >= since + HEALTHY_AFTER_SECONDS for t in scraped) and (valid > 0 or not excluded_scopes)
        return ServerAssessment(verdict="ok" if known else "unknown", detail=detail)

    def _counts(
        self, scope: Mapping[str, str], since: float, excluded_scopes: Sequence[Mapping[str, str]]
    ) -> tuple[int, int]:
        """Return (failed, total) requests as counted by the routers or by the storage nodes, whichever failed more.

        The two are never added, because a request passes through both.
        """
        within = [c for c in self.recent_counts if c.at > since and _matches(c, scope)]
        # ``_matches`` ignores a scope's ``zone``, so an excluded zone is compared here.
        for other in excluded_scopes:
            within = [c for c in within if not (_matches(c, other) and other.get("zone") in (None, c.zone))]
        failed_and_total = []
        for by_router in (True, False):
            selected = [c for c in within if c.by_router is by_router]
            failed_and_total.append((sum(c.bad for c in selected), sum(c.bad + c.good for c in selected)))
        return max(failed_and_total)

    def _current_targets(self) -> list[ScrapeState]:
        """Return the latest state of each scrape target.

        A target's state is sent when it changes, and otherwise only every ten seconds. If request counts from the target
        arrived after its last state, the target is therefore taken to be up.
        """
        states = []
        for name, state in sorted(self.targets.items()):
            last_seen = self.last_seen_at.get(name, 0.0)
            states.append(replace(state, up=True, at=last_seen) if last_seen > state.at else state)
        return states

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return {
            "targets": list(self.targets.values()),
            "counted": list(self.recent_counts),
            "heard_at": dict(self.last_seen_at),
        }

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.last_seen_at = state["heard_at"]
        self.targets = {t.target: t for t in msgspec.convert(state["targets"], list[ScrapeState])}
        self.recent_counts = deque(msgspec.convert(state["counted"], list[ScrapedCounts]))


def side_of(servers: ServerAssessment, phases: Mapping[str | None, int]) -> Side:
    """Return ``client`` or ``both`` by the module's table; without server data, the failed request phases decide."""
    if servers.verdict in ("bad", "silent"):
        return "both"
    if servers.verdict == "ok":
        return "client"
    return "client" if _fraction_in_phases(phases, BEFORE_SERVERS) >= NEARLY_ALL else "both"


def failures_reaching_servers(failures: int, phases: Mapping[str | None, int]) -> float:
    """Return the number of canary failures to compare with the servers' count: those that reached a server.

    If almost none did, return all failures, so that a few stray server errors do not mark the servers as bad.
    """
    before = _fraction_in_phases(phases, BEFORE_SERVERS)
    return failures if before >= NEARLY_ALL else failures * (1 - before)


def is_unanswered(phases: Mapping[str | None, int]) -> bool:
    """Return whether nearly all failures are requests that got no response."""
    return _fraction_in_phases(phases, BEFORE_RESPONSE) >= NEARLY_ALL


def _fraction_in_phases(phases: Mapping[str | None, int], among: frozenset[str]) -> float:
    return sum(n for phase, n in phases.items() if phase in among) / max(1, sum(phases.values()))


def _is_target_in_scope(target: ScrapeState, scope: Mapping[str, str]) -> bool:
    """Return whether a server's health matters for ``scope``; the key ``from`` selects the routers of a zone."""
    if "from" in scope:
        return target.role == "router" and target.zone == scope["from"]
    for name in ("router", "node"):
        if name in scope:
            return target.target == scope[name]
    if "zone" in scope:
        return target.role != "client" and target.zone == scope["zone"]
    return target.role == "router"


def _matches(counted: ScrapedCounts, scope: Mapping[str, str]) -> bool:
    """Return whether a server's counts may lie within ``scope``.

    The key ``zone`` is not compared, and counts without a partition match any partition.
    """
    if "from" in scope:
        return counted.by_router and counted.zone == scope["from"]
    name = scope.get("router") or scope.get("node")
    if name is not None and counted.target != name:
        return False
    if any(key in scope and stored_value(counted, key) != scope[key] for key in ("version", "endpoint", "table")):
        return False
    return scope.get("partition") in (None, counted.partition) or counted.partition is None
