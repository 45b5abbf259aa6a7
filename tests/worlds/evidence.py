"""The rules that rest on the requests that services received: what proves a recovery, and how many may be sent."""

from collections.abc import Iterator
from itertools import pairwise
from math import inf

from tests.worlds.record import Hit
from tests.worlds.truth import RECOVERY, Belief, Truth, Violation
from tests.worlds.world import CLOCK_STEPS, Destination, Service

MAX_PER_SECOND, MIN_PER_MINUTE, RATE_FACTOR = 4, 10, 10
FIRST_PROBE_SECONDS = 1.0
ROUNDING_SECONDS = 1.0
"""Successes are reported by the second."""


def unproven_recovery(truth: Truth, destination: Destination, belief: Belief) -> Iterator[Violation]:
    """An all-clear needs a good response, and another ten seconds later without a failure in between.

    One is enough for a check with limited retries. Pagers are left out, because they do not say who has recovered.
    """
    service, ending = truth.services[belief.service], belief.ending
    if service.is_job or destination.is_pager or ending is None or ending.is_vague:
        return
    is_by_hand = truth.acts_on(service, "resolve", until=ending.at) or truth.edits(service, "remove", until=ending.at)
    if is_by_hand or truth.acts(("restore", *CLOCK_STEPS), until=ending.at):
        return
    hits = [hit for hit in truth.hits(service) if hit.at < ending.at and not truth.is_lost(hit)]
    failed_at = next((hit.at for hit in hits if hit.answer != "ok"), inf)
    needed = RECOVERY - ROUNDING_SECONDS if service.retry_limit is None else 0.0
    # Whatever had arrived when the failure was announced has not ended it.
    since = truth.decided_from(belief.first) - service.within
    if failed_at < inf and _longest_health([hit for hit in hits if hit.at > failed_at], since) < needed:
        yield Violation(ending.at, "unproven_recovery", f"{destination.name} is told that {service.name} is back")


def _longest_health(hits: list[Hit], since: float) -> float:
    """Return the longest time from one good response to another after ``since``, with no failure at its location."""
    longest, good_since = -inf, dict.fromkeys((hit.location for hit in hits), inf)
    for hit in hits:
        if hit.answer == "ok":
            good_since = {location: min(at, hit.at) for location, at in good_since.items()}
            longest = max(longest, hit.at - good_since[hit.location]) if hit.at >= since else longest
        else:
            good_since[hit.location] = inf
    return longest


def excess_requests(truth: Truth) -> Iterator[Violation]:
    """Yield a violation for each check that a location sends more often than the manual says."""
    checks: dict[tuple[str, str, bool], list[float]] = {}
    for hit in truth.record.hits:
        checks.setdefault((hit.service, hit.location, hit.is_extra_check), []).append(hit.at)
    for (name, location, _), times in checks.items():
        if not (service := truth.services[name]).is_job:
            yield from _over_rate(truth, service, location, times)
            yield from _over_retries(truth, service, location, times)


def _split(times: list[float], starts: list[float]) -> list[list[float]]:
    return [[at for at in times if since <= at < until] for since, until in pairwise([*sorted(starts), inf])]


def _over_rate(truth: Truth, service: Service, location: str, times: list[float]) -> Iterator[Violation]:
    """The rates hold for one version of a check in one run of a canary. A pause bunches the requests up."""
    starts = [0.0, *truth.canary_starts(location), *(act.at for act in truth.edits(service, "change"))]
    starts += [act.end for act in truth.acts(("canary_pause", "canary_throttle")) if act.location == location]
    per_minute = max(MIN_PER_MINUTE, RATE_FACTOR * 60 // service.every)
    for part in _split(times, starts):
        for limit, seconds in (MAX_PER_SECOND, 1.0), (per_minute, 60.0):
            late = _lateness(truth, location)
            for first, last in zip(part, part[limit:], strict=False):
                if last - first < seconds - late:
                    text = f"{location} sends {service.name} {limit + 1} requests within {seconds:.0f} s"
                    yield Violation(last, "request_rate", text)
                    return


def _lateness(truth: Truth, location: str) -> float:
    """Return how late a location's planned probe may be sent."""
    return 2.1 if any(act.location == location for act in truth.acts(("canary_pause", "canary_throttle"))) else 0.1


def _over_retries(truth: Truth, service: Service, location: str, times: list[float]) -> Iterator[Violation]:
    """Each planned probe may be followed by ``retries`` extra requests, whatever is reloaded or restarted.

    A new or changed check gets a first probe besides, and so does one that only reads when its canary starts.
    """
    if service.retry_limit is None:
        return
    restarts = truth.canary_starts(location)
    edits = [act.end for kind in ("add", "change") for act in truth.edits(service, kind)]
    # A restart lays the planned probes out by the time of day again.
    fresh = [0.0, *edits, *(at for at in restarts if truth.acts(CLOCK_STEPS, until=at))]
    for start in [] if service.writes else restarts:
        times = [at for at in times if not start <= at < start + FIRST_PROBE_SECONDS]
    for part in _split(times, [at - 0.001 for at in fresh]):
        at = _first_excess(part[1:], service.every - _lateness(truth, location), service.retry_limit)
        if at is not None:
            yield Violation(at, "retries", f"{location} sends {service.name} more than {service.retry_limit} retries")


def _first_excess(times: list[float], interval: float, retries: int) -> float | None:
    """Return the first request that is too many, whichever ones are taken for the planned probes."""
    planned_at = [-inf]  # for each of the latest requests, its time if it may have been a planned probe
    for at in times:
        may_be_planned = any(at - earlier >= interval for earlier in planned_at)
        planned_at = [*planned_at, at if may_be_planned else inf][-retries - 1 :]
        if min(planned_at) == inf:
            return at
    return None
