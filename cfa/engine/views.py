"""Build the JSON of ``GET /v1/status`` and ``GET /v1/availability`` from the evaluator's rolling counts (pure).

Availability is reported per scope: a region, a zone, a service and so on. In the arrays of counts, ``node`` is the
index of a scope, and ``side`` selects reads or writes. A scope's ``family`` is its kind, such as ``zone``.
"""

from itertools import groupby, islice
from typing import Any

from cfa.config.policy import KINDS, WINDOWS
from cfa.detectors.servers.server_view import ServersView
from cfa.statistics.cube import SIDES, scope_of
from cfa.statistics.intake import CanaryStatistics
from cfa.statistics.objective import availability, budget_remaining, burn_rate, jeffreys_interval, verdict
from cfa.statistics.outage import WINDOWS_UP_TO_DAY, seconds_to_detect, to_json_seconds
from cfa.statistics.windows import BAD, EXCLUDED, GOOD, Counts

SHOWN_FAMILIES = (
    "region",
    "service",
    "zone",
    "zone_service",
    "endpoint",
    "zone_endpoint",
    "operation",
    "table",
    "partition",
)
"""The kinds of scope that are shown. Routers, storage nodes and canary hosts are counted only to locate failures."""


def availability_view(statistics: CanaryStatistics, at: float, limit: int | None = None) -> list[dict[str, object]]:
    """Return a read row and a write row for each observed scope, with its rolling windows and the UTC month so far.

    ``limit`` caps the number of scopes of each kind. If the month began before the oldest counts held in memory, its
    ``whole`` field is false, and the complete value must come from the collector's database.
    """
    rows: list[dict[str, object]] = []
    sums = statistics.windows.sums
    # Estimate how soon an outage would be noticed. One failed probe is enough, because canaries then retry at once.
    attempts = sums[:WINDOWS_UP_TO_DAY, ..., [GOOD, BAD]].sum(axis=-1)
    detection_seconds = seconds_to_detect(attempts.reshape(WINDOWS_UP_TO_DAY, -1), 1).reshape(-1, len(SIDES))
    shown_scopes = sorted(
        (SHOWN_FAMILIES.index(family), values, i)
        for i, (family, values) in enumerate(statistics.cube.nodes)
        if family in SHOWN_FAMILIES
    )
    is_seen = sums[-1].any(axis=(1, 2))
    families = groupby((item for item in shown_scopes if is_seen[item[2]]), key=lambda item: item[0])
    shown_scopes = [item for _, members in families for item in islice(members, limit)]
    months, is_complete = statistics.windows.month_to_date(at, [node for _, _, node in shown_scopes])
    for (family, _, node), month in zip(shown_scopes, months, strict=True):
        for side, name in enumerate(SIDES):
            if sums[-1, node, side].any():
                windows = {w: counts_view(statistics, sums[i, node, side], node) for i, (w, _) in enumerate(WINDOWS)}
                this_month = counts_view(statistics, month[side], node) | {"whole": is_complete}
                scope = scope_of(statistics.cube.nodes[node])
                seconds_to_notice = to_json_seconds(
                    max(detection_seconds[node, side], KINDS[SHOWN_FAMILIES[family]].sustained_seconds)
                )
                row = {"scope": scope, "side": name, "windows": windows, "month": this_month}
                rows.append(row | {"outage_seen_after_seconds": seconds_to_notice})
    return rows


def filter_by_kind(rows: list[dict[str, Any]], kind: str) -> list[dict[str, Any]]:
    """Return the availability rows with one kind of scope, such as ``zone`` or ``zone_endpoint``."""
    wanted = set(kind.replace("×", "_").split("_"))
    return [row for row in (*rows, *as_tables(rows)) if set(row["scope"]) == wanted]


def as_tables(rows: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return copies of the service rows with the scope key ``table``, for queries and alerts that use that name."""
    return [row | {"scope": {"table": row["scope"]["service"]}} for row in rows if set(row["scope"]) == {"service"}]


def counts_view(statistics: CanaryStatistics, counts: Counts, node: int) -> dict[str, object]:
    """Return a scope's counts with the statistics derived from them. A value that cannot be known is None."""
    # Snapshots of earlier versions may hold negative counts, where a canary's results were retracted twice.
    good, bad = (max(0, int(counts[kind])) for kind in (GOOD, BAD))
    allowed = statistics.allowed(node)
    low, high = jeffreys_interval(bad, good + bad) if good + bad else (None, None)
    return {
        "good": good,
        "bad": bad,
        "excluded": int(counts[EXCLUDED]),
        "availability": availability(good, bad),
        "availability_low": None if high is None else 1 - high,
        "availability_high": None if low is None else 1 - low,
        "burn_rate": burn_rate(good, bad, allowed),
        "budget_remaining": budget_remaining(good, bad, allowed),
        "verdict": str(verdict(good, bad, allowed)),
    }


def targets_view(servers: ServersView) -> list[dict[str, object]]:
    """Return the ``targets`` section of the status: the state of each scraped server."""
    return [
        {"target": t.target, "zone": t.zone, "role": t.role, "up": t.up, "at": t.at, "detail": t.detail}
        for _, t in sorted(servers.targets.items())
    ]
