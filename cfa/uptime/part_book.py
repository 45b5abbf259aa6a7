"""Compute the timeline and the uptime of each part of a service; every view takes them from here (pure).

A part's evidence is that of its service, with the part's own failed requests in place of everybody's. So the outages
of checks, planned work and watched time apply to it as they do to the service.
"""

from collections.abc import Collection, Iterator
from dataclasses import dataclass, fields, replace
from math import inf

from msgspec import structs

from cfa.incidents.silence import matches
from cfa.uptime.book import UptimeBook
from cfa.uptime.dead_parts import dead_outages
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.ledger.estimate import TRAFFIC_SOURCES
from cfa.uptime.ledger.part_counts import PartCounts, PartRequests
from cfa.uptime.part_outages import TrafficOutages
from cfa.uptime.read_back import limits_of_part, outage_shares, shares_of_part
from cfa.uptime.record import RecordedOutage
from cfa.uptime.scattered import MAX_UNREAD_SECONDS
from cfa.uptime.timeline import Timeline, Uptime
from cfa.uptime.unexplained import active_time, on_top_of, unexplained_outages
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.spans import Span, seconds_between


@dataclass(frozen=True, slots=True, kw_only=True)
class PartUptime(Uptime):
    """A part's figures for one period. ``label`` says what it is, such as ``tenant``.

    ``requests`` and ``failed_requests`` are as the source with the most failures counted them. Only the ledger's
    exclusions are taken off.
    """

    service: str
    label: str
    part: str
    objective: float
    requests: int
    failed_requests: int


def divided_services(inventory: Inventory) -> list[str]:
    """Return the services that have a ``part`` setting."""
    with_label = (name for name, service in inventory.services.items() if any(service.part_labels.values()))
    return [name for name in with_label if inventory.has_traffic_alert(name)]


def worst_first(line: PartUptime) -> tuple[float, float, str]:
    """Return a key that sorts parts by their downtime, with the unknown ones before the flawless."""
    return -(line.downtime_seconds or 0.0), -inf if line.uptime is None else line.uptime, line.part


class PartBook:
    """The parts of one of the :func:`divided_services` in a period, for which ``book`` and ``counts`` have been read."""

    def __init__(self, book: UptimeBook, counts: PartCounts, service: str, period: Span) -> None:
        self.period = period
        self._counts = counts
        self._settings = book.inventory.services[service]
        self._names = book.inventory.renames.all_names(service)
        self._sources = book.sources_of(service)
        evidence = book.evidence(service, self._sources)
        # An outage just outside the period may explain failures that were counted inside it.
        since = period[0] - MAX_UNREAD_SECONDS
        until = period[1] + MAX_UNREAD_SECONDS
        near = [outage for outage in evidence.outages if since <= outage.ended_at and outage.started_at <= until]
        self._of_traffic = TrafficOutages([each for each in near if each.source != "checks"], evidence.requests)
        self._shared = replace(
            evidence,
            outages=[each for each in near if each.source == "checks"],
            outage_limits=list(limits_of_part(self._settings.objective)),
        )
        self._read_back_outages = {
            source: outage_shares(own, evidence.read_back_time, evidence.outage_limits)
            for source, own in evidence.requests.items()
        }
        self._unexplained = list(unexplained_outages(book, service, period))
        self._needs_requests = period[1] > book.revised_at and not self._have_checks_failed()
        """True if a part without requests has no uptime.

        It gets the uptime of the checks if they have failed, which hits every part, or if the period ended before the
        upgrade that brought this rule.
        """

    def parts(self) -> Collection[str]:
        """Return the parts that had requests in the period. An outage may name one before the ledger is read."""
        named = (part for part in self._of_traffic.naming if self._is_named(part))
        return {*self._counts.parts_of(self._settings.name), *named}

    def has_requests(self, part: str) -> bool:
        """Return whether a part is among the :meth:`parts`."""
        return part in self._counts.parts_of(self._settings.name) or self._is_named(part)

    def _is_named(self, part: str) -> bool:
        outages = self._of_traffic.naming.get(part, ())
        return any(seconds_between(outage.parts[part], *self.period) for outage in outages)

    def timeline(self, part: str) -> Timeline:
        """Return a part's timeline, which is valid within the period."""
        counted = self._counts.requests_of(self._settings.name, part)
        requests = {source: own for source, own in counted.items() if TRAFFIC_SOURCES[source] in self._sources}
        has_requests = bool(requests) or self._is_named(part)
        if not self.has_requests(part) and self._needs_requests:
            return Timeline(UptimeEvidence(service=self._settings.name))  # a misspelt name must not show 100 %
        # A part has four kinds of outages of traffic. ``measured`` ones name it. ``inferred`` ones do not, and are
        # charged in proportion to its failed requests. ``dead`` ones are times in which its few requests all failed.
        # ``unexplained`` ones were seen only by a source that knows no parts, such as a load balancer.
        measured = self._of_traffic.measured_for(part)
        inferred = self._of_traffic.inferred_for(part, requests)
        dead = list(dead_outages(requests, measured, self._shared))
        unexplained = [on_top_of([*measured, *inferred, *dead], outage) for outage in self._unexplained_for(part)]
        evidence = replace(
            self._shared,
            outages=[*self._shared.outages, *measured, *dead, *unexplained],
            inferred_outages=inferred,
            excuses=list(self._excuses_of(part)),
            requests={
                source: shares_of_part(own, self._read_back_outages.get(source, {}))
                for source, own in requests.items()
                if own.starts.size
            },
            traffic_time=self._shared.traffic_time if has_requests or unexplained else (),
            lone_client_share=1.0,  # a small client may make all the requests of one tenant
        )
        return Timeline(evidence)

    def _have_checks_failed(self) -> bool:
        outages = (outage for outage in self._shared.outages if not outage.is_blip)
        is_recorded = any(seconds_between(outage.stretches, *self.period) for outage in outages)
        return is_recorded or self._shared.estimated.seconds_in([self.period]) > 0

    def _unexplained_for(self, part: str) -> Iterator[RecordedOutage]:
        for outage in self._unexplained:
            since, _ = active_time(outage)
            if self._counts.was_active(self._settings.name, part, since):
                yield outage

    def _excuses_of(self, part: str) -> Iterator[Excuse]:
        """Yield the work on the service, and that on this part. To a part, work on it is work on the whole."""
        for work in self._shared.excuses:
            scope = dict(work.scope)
            pattern = scope.pop("table", None)
            if pattern is None or any(matches("table", pattern, f"{name}/{part}") for name in self._names):
                yield structs.replace(work, scope=scope)

    def uptime(self, part: str) -> PartUptime:
        """Return a part's figures, judged against the service's objective."""
        settings = self._settings
        figures = self.timeline(part).uptime(*self.period, settings.objective)
        counted = self._counts.requests_of(settings.name, part)
        bad, good = max(((own.bad, own.good) for own in counted.values()), default=(0, 0))
        return PartUptime(
            **{field.name: getattr(figures, field.name) for field in fields(Uptime)},
            service=settings.name,
            label=self._label_of(counted),
            part=part,
            objective=settings.objective,
            requests=good + bad,
            failed_requests=bad,
        )

    def _label_of(self, counted: dict[int, PartRequests]) -> str:
        """Return the label of a source that counts the part. Servers may count by route, and clients by tenant."""
        labels = self._settings.part_labels
        own = [labels.get(TRAFFIC_SOURCES[source]) for source in sorted(counted)]
        return next(label for label in (*own, *labels.values()) if label)


def part_uptimes(book: UptimeBook, counts: PartCounts, period: Span) -> Iterator[PartUptime]:
    """Yield the figures of all parts, service by service, and in each the worst first."""
    for service in sorted(counts.services):
        parts = PartBook(book, counts, service, period)
        yield from sorted(map(parts.uptime, parts.parts()), key=worst_first)
