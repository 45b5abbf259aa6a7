"""From what servers count since they started to what happened since we last looked, and which looks brought nothing (pure).

A router's requests and the replicas' requests are two views of the same work: router series carry ``router`` (and no
node), node series carry ``node`` (and no router). Never add the one to the other.
"""

from collections.abc import Mapping
from dataclasses import replace
from math import isfinite

from collector.config.scrape import ScrapeTarget
from collector.ingest.shape import COUNT_MAX, TEXT_LENGTH_MAX
from collector.scrape.exposition import NODE_FAMILY, ROUTER_FAMILY, SAMPLES_MAX, Page, labels_of
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.observation import Connection, OperationClass, Outcome, Vantage
from fivenines_core.wire.series import Reading, Series, Unobserved

_OPERATIONS = frozenset(OperationClass)
_OUTCOMES = frozenset(Outcome)


def increases(before: Page | None, now: Page) -> dict[str, int]:
    """What each counter grew by. The first page is a baseline: what happened before it was not observed by us.

    A counter that is lower than before, or new on a known page, began at nought: its value is its growth. After a restart
    that holds for all of them; what was counted between our last look and the restart is lost, nothing is counted twice.
    """
    if before is None:
        return {}
    known = {} if has_restarted(before, now) else before.counters
    grown = {}
    for name, value in now.counters.items():
        since = known.get(name, 0.0)
        by = value - since if value >= since else value
        if isfinite(by) and by >= 1:
            grown[name] = min(round(by), COUNT_MAX)
    return grown


def remembered(before: Page | None, now: Page) -> Page:
    """What the next page is compared with. A counter that a page leaves out, or has no number for, goes on where it was."""
    if before is None or has_restarted(before, now) or len(before.counters) > 2 * SAMPLES_MAX:
        return now
    numbers = {name: value for name, value in now.counters.items() if isfinite(value)}
    return replace(now, counters=before.counters | numbers)


def has_restarted(before: Page, now: Page) -> bool:
    """Another start time. Of a page that tells none: another build, or most counters lower; a few are tables that were made anew."""
    if before.starts and now.starts:
        return before.starts != now.starts
    if before.life != now.life:
        return True
    used = [
        (value, now.counters[name]) for name, value in before.counters.items() if value > 0 and name in now.counters
    ]
    return sum(later < earlier for earlier, later in used) * 2 > len(used)


def family_of(target: ScrapeTarget) -> str:
    """The family that ``target``'s role counts requests in."""
    return ROUTER_FAMILY if target.role == "router" else NODE_FAMILY


def series_of(sample: str, target: ScrapeTarget, software_version: str | None = None) -> tuple[Series, Outcome] | None:
    """What a sample of ``target``, which says that it runs ``software_version``, counts; None when its labels are not of our vocabulary."""
    labels = labels_of(sample)
    operation, outcome, table = labels.get("operation", ""), labels.get("outcome", ""), labels.get("table", "")
    if operation not in _OPERATIONS or outcome not in _OUTCOMES or not 0 < len(table) <= TEXT_LENGTH_MAX:
        return None
    if target.role == "router":
        where = {"router": target.name, "router_zone": target.zone, "endpoint": labels.get("endpoint")}
    else:
        where = {"node": target.name, "node_zone": target.zone, "partition": labels.get("partition")}
    where["software_version"] = software_version
    if any(value is not None and len(value) > TEXT_LENGTH_MAX for value in where.values()):
        return None
    series = Series(
        vantage=Vantage.SERVER,
        host=target.name,
        zone=target.zone,
        operation=OperationClass(operation),
        table=table,
        **where,  # type: ignore[arg-type]  # texts all
    )
    return series, Outcome(outcome)


def readings(
    grown: Mapping[Series, dict[Outcome, int]], at: float, latency: Mapping[Series, tuple[int, ...]] | None = None
) -> tuple[Reading, ...]:
    """Growth as readings of the second ``at``; what did not grow is not told."""
    known = latency or {}
    return tuple(Reading(series=s, at=int(at), counts=counts, latency=known.get(s, ())) for s, counts in grown.items())


class Gaps:
    """Counts by target, interval and reason. What was told is forgotten only when it was kept: nothing vanishes in between."""

    def __init__(self) -> None:
        self._missed: dict[tuple[str, str, int, str], int] = {}

    def missed(self, target: ScrapeTarget, why: str, at: float) -> None:
        """One intended scrape that says nothing about the server."""
        key = (target.zone, target.name, interval_of(at), f"scrape_{why}")
        self._missed[key] = self._missed.get(key, 0) + 1

    def told(self) -> list[tuple[str, tuple[Unobserved, ...]]]:
        """What waits to be kept, by zone."""
        by_zone: dict[str, list[Unobserved]] = {}
        for (zone, name, start, why), count in self._missed.items():
            by_zone.setdefault(zone, []).append(
                Unobserved(
                    endpoint=name,
                    connection=Connection.POOLED,
                    operation=OperationClass.CHECK,
                    at=start,
                    count=count,
                    reason=why,
                )
            )
        return [(zone, tuple(few)) for zone, few in by_zone.items()]

    def kept(self, zone: str, unobserved: tuple[Unobserved, ...]) -> None:
        """These are durable; what was missed meanwhile still waits."""
        for one in unobserved:
            key = (zone, one.endpoint, one.at, one.reason)
            self._missed[key] -= one.count
            if not self._missed[key]:
                del self._missed[key]
