"""The fixed thresholds and time limits by which the alarm engine opens, pages, merges and closes incidents (pure).

An incident pages when three things hold. The failures are too many to be chance (evidence). They can be located in a
scope, such as a zone, an address or a table; the search for the narrowest such scope is called the scan. And they are
severe and long enough to matter (impact). For example, a zone pages once half of its probes have kept failing for two
seconds.

p0 is the failure ratio that the objective allows: 0.0001 for 99.99 %. An observer is a source of results, such as a
canary host.

Tags name the origin of a value:
* [alarms]: simulations of the statistical test, the paging thresholds and the closing rule.
* [scan]: the design of the scan, a Bernoulli likelihood scan with a description-length penalty.
* [lease]: the monitored database's leader fail-over, which takes 3–5 s.
"""

from dataclasses import dataclass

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
"""The failure ratios that the statistical test compares with p0; their evidence is averaged. [alarms]

``(value, True)`` means ``value`` times p0, and ``(value, False)`` means the failure ratio ``value`` itself.
"""

CLUSTERING = 0.35
"""The tolerated probability that a healthy service fails again right after a failure on the same host. [alarms]"""

SCAN_WINDOW_SECONDS = 60.0
"""Length of the recent past that the scan examines. [scan]"""

SCAN_LEAD_SECONDS = 2.0
"""Time before the first failure that the scan includes.

The successes in it show whether one router or the whole region fails, without waiting for the next batch of results.
"""

RETENTION_SECONDS = 180.0
"""Retention of individual attempts, long enough for the slowest clearing of a partial failure."""

EPISODE_GAP_SECONDS = 30.0
"""Failures further apart than this belong to different episodes."""

GRACE_SECONDS = 3.0
"""The time that a result may take from the end of its probe to the alarm engine."""

BACKFILL_SECONDS = 15.0
"""Results that arrive later than this only count towards availability: nobody is paged for the past."""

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
"""Page when this fraction of the 30-day budget has burned since the failures began (SRE workbook, 1 h row)."""

PAGE_FAILURE_RATIO = 0.5
"""Page when at least this fraction of the attempts in the scope keeps failing. [alarms]"""


REFERENCE_OUTAGE = (0.001, 2.0)
"""The smallest outage worth a page, as p0 and seconds: 2 s at 99.9 %, which is 0.08 % of the 30-day budget.

With a looser objective the same loss takes longer: 20 s at 99 %. For comparison, a service restart takes 6 s.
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
    time for which the scope must stay the same. ``sustained_seconds``, if set, shortens the time that :data:`KINDS`
    requires a failure to last. ``storage_sustained_seconds`` does the same for the kinds of scope that a leader
    fail-over can affect.
    """

    share: float
    budget_share: float
    stable_seconds: float
    sustained_seconds: float | None = None
    storage_sustained_seconds: float | None = None

    def sustained(self, kind: ScopePolicy, allowed: float) -> float:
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
"""The stricter thresholds that apply while maintenance elsewhere leaves one zone fewer in reserve.

An incident then pages if a tenth of the attempts fail, or a quarter of the usual budget has burned. A leader fail-over
(3-5 s [lease]) still ends without a page.
"""

MIN_ATTEMPTS_FOR_RATIO = 20
"""With this many attempts the measured failure ratio is used; with fewer, its lower confidence bound (Jeffreys)."""

RUN_BREAKS_AFTER = 10
"""A run of failures ends after this many successes in seconds without a failure.

If half of the attempts still failed, ten successes in a row would have a probability of 0.1 %.
"""

WRONG_ANSWERS_PAGE = 2
"""This many incorrect responses (or two hosts that saw one) page, whatever the availability.

One may be a flipped bit on the observer; two point to the store.
"""

CLEAR_CONFIDENCE = 0.01
"""The accepted probability d of closing an incident that is not over. [alarms]

An incident closes after ln(1/d) / p_clear successes since its last failure. That many successes would be this unlikely
if a fraction p_clear of the attempts still failed.
"""

CLEAR_CONFIDENCE_PER_RETURN = 0.1
"""Factor applied to ``CLEAR_CONFIDENCE`` each time an incident reopens, so that it needs more successes to close."""

CLEAR_FLOOR = 1 / 30
"""Lower bound of p_clear, the remaining failure ratio that must be ruled out before an incident closes.

p_clear is normally a tenth of the incident's failure ratio. If that ratio is itself below this bound, p_clear equals
the ratio. With a tenth of the attempts failing, closing takes 138 successes: 46 s at three attempts a second. [alarms]
suggests a bound of 0.01, which takes 153 s (docs/dynamodb/incidents.md).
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
"""Time for which the scan must prefer the broader scope before the narrower incident is merged into it."""

AFTERMATH_SECONDS = 60.0
"""Storage-layer failures within this time after a larger incident are attributed to that incident."""

AFTERMATH_SUSTAINED_SECONDS = 20.0
"""Such storage-layer failures become an incident of their own if they last this long."""

CLIENT_VOTES = 3
"""Failures that a customer must report to count as an observer of an incident.

An incident with a single observer pages only if servers count failures too.
"""

KEEP_CLOSED_SECONDS = 3_600.0
"""Time for which the evaluator keeps closed incidents in memory. The database keeps them much longer."""

VERDICT_ALPHA = 1e-4
"""A window is in breach when a service at its objective would look so bad with at most this probability."""

MIN_CELL_ATTEMPTS = 5
"""Minimum probes per minute for a verdict on one combination of zone, check, operation and connection type."""

MAX_NODES = 32_000
"""Maximum number of tracked scopes, which bounds memory against runaway labels.

There is room for 10,000 services with one check and one address each.
"""


@dataclass(frozen=True, slots=True)
class ScopePolicy:
    """The policy for one kind of scope.

    ``pages`` says whether it may page, and ``sustained_seconds`` how long the failure must last first. ``storage`` is
    true if a leader fail-over in the database can cause such failures.
    """

    pages: bool
    sustained_seconds: float
    storage: bool = False


KINDS: frozendict[str, ScopePolicy] = frozendict(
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
        # One operation failing everywhere points to code or a deployment, not a component (see OPERATION_PENALTY_NATS).
        "operation": ScopePolicy(pages=True, sustained_seconds=10.0, storage=True),
        # A problem of the observer itself does not affect customers.
        "observer_zone": ScopePolicy(pages=False, sustained_seconds=2.0),
        "observer": ScopePolicy(pages=False, sustained_seconds=2.0),
    }
)
"""The kinds of scope, in order of preference on a tie. ``node`` is a storage node, ``observer`` a canary host."""


# --- Real traffic ---

TRAFFIC_WAIT_SECONDS = 30.0
"""The least time for which a service's real requests must fail before that is reported. A failover is shorter."""
LONE_CLIENT_SHARE = 0.1
"""A client that fails alone is only a ticket if it makes less than this share of the clients' requests."""

SNAPSHOT_REST_SECONDS = 120.0
"""The time between two snapshots while nothing happens."""
