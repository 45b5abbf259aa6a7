"""Find the times whose requests are *owed*: a configured source has yet to deliver them (pure).

A log file that can be read is up to date even while it is idle. Of a source that is pushed, nothing is known after its
latest count.
"""

from collections.abc import Iterable, Mapping, Sequence
from math import inf
from typing import NamedTuple

from fivenines_core.model.inventory import Inventory
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.wire.progress import ReadProgress, ServiceSource
from fivenines_core.wire.traffic import ALL_SOURCES, EvidenceSource

ProgressByService = Mapping[str, Mapping[str, ReadProgress]]


class Backlog(NamedTuple):
    """A source has been read ``until`` a time, apart from some ``earlier`` times."""

    earlier: list[Span]
    until: float

    @property
    def spans(self) -> list[Span]:
        """All that is owed, including the future."""
        return union([*self.earlier, (self.until, inf)])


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


def owed_by(progress: ProgressByService, inventory: Inventory, service_source: ServiceSource) -> Backlog:
    """Return what a source owes. One that is not configured, or that has never reported, owes nothing."""
    service, source = service_source
    settings = inventory.services.get(service)
    if settings is None or source not in settings.part_labels:
        return Backlog([], inf)
    names = inventory.renames.all_names(service)
    targets = [each for name in names for each in progress.get(name, {}).values() if each.source == source]
    # One target is enough, because nobody knows whether the others have left.
    until = max((target.until for target in targets), default=inf)
    return Backlog(union(span for target in targets for span in target.owed), until)


def sources_that_owe(
    progress: ProgressByService, inventory: Inventory, sources: Iterable[ServiceSource], period: Span
) -> set[ServiceSource]:
    """Return those of the ``sources`` that have not been read for all of a finished period."""
    return {each for each in sources if clip(owed_by(progress, inventory, each).spans, *period)}
