"""Find the sources of traffic that cannot be read, and how much that matters to their services (pure)."""

from collections.abc import Mapping

from cfa.detectors.traffic.counts.writers import Writers
from cfa.detectors.traffic.model import thresholds
from cfa.engine.evaluator import Evaluator
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.wire.internal_problems import UNREADABLE_SECONDS
from fivenines_core.wire.traffic import TrafficSource

PROMETHEUS_LOOKBACK_SECONDS = 120.0
"""A Prometheus seems to be readable for this long after its last sample of a service."""


def _writers_by_source(evaluator: Evaluator, service: str) -> Mapping[TrafficSource, Writers]:
    traffic = evaluator.traffic.state().services.get(service) if evaluator.traffic else None
    return {name: source.writers for name, source in traffic.sources.items()} if traffic else {}


def unreadable_sources(evaluator: Evaluator, service: str, now: float) -> dict[str, float]:
    """Return the configured sources of which no target can be read, each with the time at which that began."""
    settings = evaluator.config.inventory.services.get(service)
    if settings is None:
        return {}
    unreadable: dict[str, float] = {}
    for name, writers in _writers_by_source(evaluator, service).items():
        is_scraped = name in settings.part_labels and writers.are_scraped
        silent_since = writers.silent_since()
        if is_scraped and now - silent_since > thresholds.UNREAD_SECONDS:
            unreadable[name] = silent_since
    return unreadable


def uncounted_seconds(evaluator: Evaluator, service: str, now: float) -> float:
    """Return for how long every source of a service's traffic has been unreadable."""
    unreadable = unreadable_sources(evaluator, service, now)
    if not unreadable:
        return 0.0
    # Clients that push their counts are never unreadable. They count until they have been silent for five minutes.
    for name, writers in _writers_by_source(evaluator, service).items():
        if name not in unreadable and 0 <= now - writers.silent_since() < thresholds.GIVEN_UP_SECONDS:
            return 0.0
    return now - max(unreadable.values())


def _was_idle(evaluator: Evaluator, service: str) -> bool:
    """Return whether a service has had no request since a minute before its servers became unreadable."""
    settings = evaluator.config.inventory.services.get(service)
    # A log with a wrong clock or an unknown format has no counts either.
    if settings is None or settings.logged_sources:
        return False
    sources = _writers_by_source(evaluator, service).values()
    writers = [writer for source in sources for writer in source.by_name.values()]
    # This is how long each unreadable writer is known to have been readable. If fivenines was away, nobody knows what
    # happened between the last reading and the first that failed, so it ends at most a tick after the last reading.
    read_until = [min(each.unread_since, each.heard_at + TICK_SECONDS) for each in writers if each.unread_since]
    if not read_until:
        return False
    # The service is known to have been quiet only since its last request, and only while it was read without a gap.
    quiet_since = max(*(each.counted_until for each in writers), *(source.read_since for source in sources))
    if any(each.is_instance for each in writers):  # a process behind a Prometheus
        quiet_since += PROMETHEUS_LOOKBACK_SECONDS
    return min(read_until) - quiet_since >= thresholds.IDLE_SECONDS


def _has_crashed(evaluator: Evaluator, service: str) -> bool:
    """Return whether a service's servers are down, and that has paged or is about to."""
    servers = _writers_by_source(evaluator, service).get("servers")
    if evaluator.traffic is None or servers is None or not any(each.is_down for each in servers.by_name.values()):
        return False
    return evaluator.traffic.is_stopping(service, evaluator.at)


def _is_unchecked(evaluator: Evaluator, service: str) -> bool:
    settings = evaluator.config.inventory.services.get(service)
    if settings is None or settings.checks:
        return False
    # A server that was stopped for maintenance must not notify everybody.
    if evaluator.alerts.current.is_muted(service, evaluator.at):
        return False
    return not _was_idle(evaluator, service) and not _has_crashed(evaluator, service)


def idle_services(evaluator: Evaluator) -> list[str]:
    """Return the services that became unreadable while they had no requests, as when they are scaled to zero."""
    with_traffic = evaluator.traffic.services if evaluator.traffic else []
    return [service for service in with_traffic if _was_idle(evaluator, service)]


def unchecked_services(evaluator: Evaluator) -> list[str]:
    """Return the services that only their traffic watches, apart from muted and idle ones, and crashes that page."""
    with_traffic = evaluator.traffic.services if evaluator.traffic else []
    return [service for service in with_traffic if _is_unchecked(evaluator, service)]


def unwatched_services(evaluator: Evaluator) -> list[str]:
    """Return those of the :func:`unchecked_services` whose traffic has not been counted for two minutes."""
    now = evaluator.at  # the time of the feed, so that a backlog after a restart does not look like silence
    unchecked = unchecked_services(evaluator)
    return [service for service in unchecked if uncounted_seconds(evaluator, service, now) >= UNREADABLE_SECONDS]
