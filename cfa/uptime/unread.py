"""Find the times whose requests have yet to be read (pure).

An unread time looks free of failures, whatever the usual traffic. A log file that can be read is up to date even while
it is idle. Of a source that is pushed, nothing is known after its latest count.
"""

from collections.abc import Iterable, Mapping, Sequence
from math import ceil, floor, inf

from cfa.uptime.record import WatchedTime
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.spans import Span, clip, subtract, union
from fivenines_core.wire.progress import ReadProgress, ServiceSource
from fivenines_core.wire.traffic import ALL_SOURCES, EvidenceSource

ProgressByService = Mapping[str, Mapping[str, ReadProgress]]


def counted_sources(
    inventory: Inventory, services: Iterable[str], uptime_from: Sequence[EvidenceSource] | None = None
) -> set[ServiceSource]:
    """Return the sources of requests that count for these services. A contract may have its own ``uptime_from``."""
    counted: set[ServiceSource] = set()
    for service in services:
        settings = inventory.services.get(service)
        sources = uptime_from or (settings.uptime_from if settings else ALL_SOURCES)
        counted.update((service, source) for source in sources if source != "checks")
    return counted


def unread_times(
    progress: ProgressByService, inventory: Inventory, sources: Iterable[ServiceSource], period: Span
) -> list[Span]:
    """Return the times of a finished period for which any of the ``sources`` has not been read, in whole seconds."""
    start, end = period
    unread: list[Span] = []
    for service, source in sources:
        names = inventory.renames.all_names(service)
        targets = [each for name in names for each in progress.get(name, {}).values() if each.source == source]
        unread += [span for target in targets for span in target.owed]
        # One target is enough, because nobody knows whether the others have left.
        read_until = max((target.until for target in targets), default=inf)
        # A source that was removed leaves only its last period unread, and not all later ones.
        is_configured = service in inventory.services and source in inventory.services[service].part_labels
        if read_until < end and (is_configured or read_until >= start):
            unread.append((read_until, end))
    return _in_whole_seconds(unread, period)


def skipped_at_the_end(
    watched: WatchedTime, inventory: Inventory, sources: Iterable[ServiceSource], period: Span
) -> list[Span]:
    """Return the times at a period's end that stay unread, although the ``sources`` have been read beyond it.

    Their lines were unreadable, or reading went on from a later time. Earlier in a period, that is only judged as a gap.
    """
    start, end = period
    skipped: list[Span] = []
    for service, source in sources:
        for name in inventory.renames.all_names(service):
            spans = watched.skipped.get(name, {}).get(source, [])
            counted_until = max((until for _, until in clip(watched.traffic.get(name, []), start, end)), default=end)
            last = [(since, until) for since, until in spans if until >= counted_until]
            skipped += subtract(last, watched.read_back.get(name, {}).get(source, []))
    return _in_whole_seconds(skipped, period)


def unscraped_times(
    watched: WatchedTime, inventory: Inventory, sources: Iterable[ServiceSource], period: Span
) -> list[Span]:
    """Return the times of a period that lack the requests of a server, because Prometheus could not scrape it."""
    unscraped: list[Span] = []
    for service, source in sources:
        for name in inventory.renames.all_names(service):
            unscraped += watched.unscraped.get(name, {}).get(source, [])
    return _in_whole_seconds(unscraped, period)


def _in_whole_seconds(spans: Iterable[Span], period: Span) -> list[Span]:
    return clip(union((floor(since), ceil(until)) for since, until in spans), *period)
