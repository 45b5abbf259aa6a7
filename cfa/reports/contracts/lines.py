"""Give the timeline of any service or part in one period (pure)."""

from functools import cache

from cfa.reports.model.period import Period
from cfa.uptime.book import UptimeBook
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.part_book import PartBook
from cfa.uptime.timeline import Timeline
from fivenines_core.model.status_page import is_part
from fivenines_core.model.subject import owner_of, part_of


class Lines:
    """The services and parts of a period for which ``book`` and ``counts`` have been read."""

    def __init__(self, book: UptimeBook, counts: PartCounts, period: Period) -> None:
        self.book = book
        self.counts = counts
        self._parts = {name: PartBook(book, counts, name, (period.start, period.end)) for name in counts.services}
        # A thousand customers may share a service.
        self._service_timeline = cache(book.timeline)
        self._common_timeline = cache(book.common_timeline)

    def parts(self) -> list[str]:
        """Return the parts that had requests, with names such as ``api/acme``."""
        return [f"{service}/{part}" for service, parts in self._parts.items() for part in parts.parts()]

    def timeline(self, name: str) -> Timeline:
        """Return a timeline. That of a part is empty once its service has left the configuration."""
        if not is_part(name):
            return self._service_timeline(name)
        parts = self._parts.get(owner_of(name))
        return parts.timeline(part_of(name)) if parts else Timeline(UptimeEvidence(service=name))

    def common_timeline(self, name: str) -> Timeline | None:
        """Return a whole service's timeline without the excuses of single parts, if there are any."""
        return None if is_part(name) else self._common_timeline(name)

    def has_requests(self, name: str) -> bool | None:
        """Return whether a part had requests, or None for a whole service."""
        if not is_part(name):
            return None
        parts = self._parts.get(owner_of(name))
        return parts is not None and parts.has_requests(part_of(name))
