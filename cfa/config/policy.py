"""The fixed thresholds and time limits by which the alarm engine opens, pages, merges and closes incidents (pure).

p0 is the failure ratio that the objective allows. The scan is the search for the narrowest scope (a zone, a router, a
table, ...) that explains the failures. An observer is a source of results, such as a canary host.

Sources: [alarms] = mixture detector, burst-robust null, gates and hysteresis, measured by simulation; [scan] =
Bernoulli scan with a description-length penalty; [lease] = the store's leader fail-over takes 3–5 s.
"""

from dataclasses import dataclass
from types import MappingProxyType

SECONDS_PER_YEAR = 365.25 * 86_400

BUDGET_PERIOD_SECONDS = 30 * 86_400
"""Error budgets are for 30 days."""

WINDOWS: tuple[tuple[str, int], ...] = (
    ("5m", 300),
    ("30m", 1_800),
    ("1h", 3_600),
    ("6h", 21_600),
    ("1d", 86_400),
    ("7d", 604_800),
    ("30d", 2_592_000),
)
"""Names and seconds of the rolling windows, ascending."""

GRID: tuple[tuple[float, bool], ...] = (
    (3.0, True),
    (14.4, True),
    (100.0, True),
    (0.01, False),
    (0.1, False),
    (0.5, False),
    (0.999, False),
)
"""Alternatives of the mixture: ``(value, True)`` is a multiple of p0, ``(value, False)`` a failure ratio. [alarms]"""

CLUSTERING = 0.35
"""c: the probability of a failure right after another on the same host that a healthy service may show. [alarms]"""

SCAN_WINDOW_SECONDS = 60.0
"""Length of the recent past that the scan examines. [scan]"""

SCAN_LEAD_SECONDS = 2.0
"""Time before the first failure that the scan includes, to tell a router from the region before the next batch."""

RETENTION_SECONDS = 180.0
"""Retention of individual attempts, long enough for the slowest clearing of a partial failure."""

EPISODE_GAP_SECONDS = 30.0
"""Failures further apart than this belong to different episodes."""

BACKFILL_SECONDS = 15.0
"""A reading older than this on arrival counts in the windows only: nobody is paged for the past."""

BLIND_SECONDS = 15.0
"""With no canary report for this long, the state is INSUFFICIENT_DATA."""

EVALUATION_SECONDS = 0.5
"""Shortest time between two evaluations."""

SETTLED_SECONDS = 1.25
"""Minimum age of the attempts in a failure ratio: failures arrive at once, successes in one-second batches."""

STABLE_PAGE_SECONDS = 1.0
"""A page names a scope only after the scan has chosen it for this long, and twice in a row."""

STABLE_TICKET_SECONDS = 3.0
"""Like ``STABLE_PAGE_SECONDS``, for a ticket, which is less urgent."""

SCOPE_SAMPLES = {"page": 3, "ticket": 5}
"""Failing samples needed to name a scope. With fewer it is unknown, and the person paged needs a location. [scan]"""

PAGE_BUDGET_FRACTION = 0.02
"""Page when this fraction of the 30-day budget has burned since the change point (SRE workbook, 1 h row)."""

PAGE_FAILURE_RATIO = 0.5
"""Page when at least this fraction of the attempts in the scope keeps failing. [alarms]"""


REFERENCE_OUTAGE = (0.001, 2.0)
"""The smallest outage worth a page, as p0 and seconds: 2 s at 99.9 %, which is 0.08 % of the 30-day budget.

A looser objective loses as much only later: after 20 s at 99 %. For comparison, a service restart takes 6 s.
"""

MAX_TOLERATED_OUTAGE_SECONDS = 45.0
"""An outage longer than this is unlikely to end by itself, so it is never tolerated, whatever the objective."""


def tolerated_outage_seconds(allowed: float) -> float:
    """Return how long a total outage at p0 ``allowed`` takes to cost as much budget as the reference outage.

    The result is 0 at 99.9 % and above, where other waiting times are longer.
    """
    strict, seconds = REFERENCE_OUTAGE
    times = round(allowed / strict, 6)
    return min(seconds * times, MAX_TOLERATED_OUTAGE_SECONDS) if times > 1 else 0.0


@dataclass(frozen=True, slots=True, kw_only=True)
class PageThresholds:
    """The impact that a failure needs before it pages, in addition to statistical evidence.

    ``share`` is the failure ratio, ``budget_share`` the fraction of the error budget burned, and ``stable_seconds`` the
    time for which the scope must stay the same. If ``sustained_seconds`` is None, the value in :data:`KINDS` applies;
    ``storage_sustained_seconds`` takes its place for kinds that a fail-over can cause.
    """

    share: float
    budget_share: float
    stable_seconds: float
    sustained_seconds: float | None = None
    storage_sustained_seconds: float | None = None

    def sustained(self, kind: "ScopePolicy", allowed: float) -> float:
        """Return how long a failure of this kind must last before it pages, at p0 ``allowed``."""
        faster = self.storage_sustained_seconds if kind.storage else self.sustained_seconds
        seconds = kind.sustained_seconds if faster is None else min(kind.sustained_seconds, faster)
        return max(seconds, tolerated_outage_seconds(allowed))


NORMAL_THRESHOLDS = PageThresholds(
    share=PAGE_FAILURE_RATIO, budget_share=PAGE_BUDGET_FRACTION, stable_seconds=STABLE_PAGE_SECONDS
)
"""The thresholds in normal operation."""

REDUCED_REDUNDANCY_THRESHOLDS = PageThresholds(
    share=0.1,
    budget_share=0.005,
    stable_seconds=0.5,
    sustained_seconds=1.0,
    storage_sustained_seconds=6.0,
)
"""The stricter thresholds that apply while something else is under maintenance, and one zone less is in reserve.

A tenth of the attempts failing then pages, as does a quarter of the usual budget. A fail-over (3-5 s [lease]) still
ends without a page.
"""

MIN_ATTEMPTS_FOR_RATIO = 20
"""With this many attempts the failure ratio itself is used; with fewer, its lower Jeffreys bound."""

RUN_BREAKS_AFTER = 10
"""This many successes in failure-free seconds end a run of failures: 0.5 ** 10 = 0.1 % if half still failed."""

WRONG_ANSWERS_PAGE = 2
"""This many incorrect responses (or two hosts that saw one) page, whatever the availability.

One may be a flipped bit on the observer; two point to the store.
"""

CLEAR_CONFIDENCE = 0.01
"""d of the clearing rule: ln(1/d)/p_clear successes since the last failure. [alarms]"""

CLEAR_CONFIDENCE_PER_RETURN = 0.1
"""Factor applied to d each time an incident reopens: after closing too early, it needs more evidence to close."""

CLEAR_FLOOR = 1 / 30
"""Lower bound of p_clear, which is otherwise a tenth of the failure ratio. A ratio below the bound is used itself.

With a tenth failing, closing takes 138 successes: 46 s at three attempts a second. [alarms] suggests 0.01, which takes
153 s (docs/guide/incidents.md).
"""

QUIET_SECONDS: tuple[float, ...] = (8.0, 15.0, 25.0, 60.0, 120.0)
"""Shortest time without failure before an incident closes; longer each time the same scope fails again soon after its
close, so that flapping pages a few times and is then one long incident."""

MAX_QUIET_SECONDS = 170.0
"""An incident closes after this long without a failure and with any success, however few the attempts."""

VANISHED_SECONDS = 30.0
"""An incident closes after this long without any attempt in its scope, if the region is healthy.

That happens when a router is taken out of DNS or a version is rolled back. People then learn within a minute that it is
over.
"""

RETURN_SECONDS = 60.0
"""An incident reopens under its old id if the same scope fails again within this time after closing.

It pages again with the current figures, because people were notified that it was over, and it closes less easily each
time.
"""

FOLD_COVERAGE = 0.95
"""An incident is folded (merged) into a broader one that covers at least this fraction of its failures."""

FOLD_STABLE_SECONDS = 2.0
"""Time for which the broader incident must cover those failures, so well that the scan drops the narrower scope."""

AFTERMATH_SECONDS = 60.0
"""Storage-layer failures within this time after a larger incident are attributed to that incident."""

AFTERMATH_SUSTAINED_SECONDS = 20.0
"""Such storage-layer failures become an incident of their own if they last this long."""

CUSTOMER_VOTES = 3
"""Failures that make a customer count as an observer. One observer alone pages only if servers count failures too."""

KEEP_CLOSED_SECONDS = 3_600.0
"""Time for which the evaluator keeps closed incidents in memory. The database keeps them much longer."""

VERDICT_ALPHA = 1e-4
"""A window is in breach when a service at its objective would look so bad with at most this probability."""

MIN_CELL_ATTEMPTS = 5
"""A cell of the probe matrix with fewer attempts than this in a minute gets no verdict."""

MAX_NODES = 32_000
"""Maximum number of tracked scopes, which bounds memory against runaway labels.

There is room for 10,000 services with one check and one address each.
"""


@dataclass(frozen=True, slots=True)
class ScopePolicy:
    """The policy for one kind of scope: whether it may page, and for how long the failure must last first."""

    pages: bool
    sustained_seconds: float
    storage: bool = False


KINDS: MappingProxyType[str, ScopePolicy] = MappingProxyType(
    {
        # Before region and zone: one service's failure is reported as its own; the wider kinds win when several
        # services fail.
        "service": ScopePolicy(pages=True, sustained_seconds=2.0),
        "region": ScopePolicy(pages=True, sustained_seconds=2.0, storage=True),
        # Before router and zone: if both explain the failures equally well, the new deployment is the likelier cause.
        "version": ScopePolicy(pages=True, sustained_seconds=2.0),
        "zone_service": ScopePolicy(pages=True, sustained_seconds=2.0),
        "zone": ScopePolicy(pages=True, sustained_seconds=2.0),
        "endpoint": ScopePolicy(pages=True, sustained_seconds=2.0),
        "zone_endpoint": ScopePolicy(pages=True, sustained_seconds=2.0),
        "router": ScopePolicy(pages=True, sustained_seconds=2.0),
        # Longer than a leader's fail-over, which heals itself [lease].
        "table": ScopePolicy(pages=True, sustained_seconds=10.0, storage=True),
        "partition": ScopePolicy(pages=True, sustained_seconds=10.0, storage=True),
        "node": ScopePolicy(pages=True, sustained_seconds=10.0, storage=True),
        # From the routers of one zone to one storage node: the network between them.
        "path": ScopePolicy(pages=True, sustained_seconds=10.0, storage=True),
        # One operation failing everywhere points to code or a deployment, not a component: see LOGICAL_NATS of the
        # scan.
        "operation": ScopePolicy(pages=True, sustained_seconds=10.0, storage=True),
        # A problem of the observer itself does not affect customers.
        "observer_zone": ScopePolicy(pages=False, sustained_seconds=2.0),
        "observer": ScopePolicy(pages=False, sustained_seconds=2.0),
    }
)
"""The kinds of scope, in order of preference on a tie. ``storage`` marks those that a fail-over can cause."""
