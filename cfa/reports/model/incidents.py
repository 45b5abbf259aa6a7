"""Reduce incidents to what reports and trends need: one summary each, with the outages of its services (pure).

An incident has one or more episodes, and in each episode a service has one or more outages. The incident object itself
serves as its latest episode. A *fault* is one of a service's separate failures, such as a return, or a tenant that
fails at its own time. :func:`_outages` lists a service's outages, and :func:`_by_fault` splits them into their faults.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from math import inf
from typing import Self

from cfa.incidents.incident import Incident, outages_in
from cfa.incidents.public_updates import is_in_report
from cfa.incidents.recovery_reasons import RECOVERY_REASONS
from cfa.messages.description import Situation
from cfa.messages.titles import describe, title_of
from cfa.services.catalogue import ServiceCatalogue
from fivenines_core.model.faults import healthy_seconds, page_time
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.incident import NOT_BY_ENGINEERS, AffectedService, Episode, Fault, TimelineEntry
from fivenines_core.wire.part import ServiceOrPart


@dataclass(frozen=True, slots=True, kw_only=True)
class Cost:
    """The downtime of a service and of its worst tenant or route in one episode, as on the incident's page.

    Planned and excluded downtime is included. ``seconds`` is None if the incident has no final figure, and the report
    then takes it from the record of outages. The report also adds ``budget_seconds``, the downtime that 30 days allow,
    if the service has an uptime.
    """

    service: str
    seconds: float | None = None
    part: str = ""
    part_seconds: float = 0.0
    budget_seconds: float | None = None

    def part_stands_out_from(self, other: Cost) -> bool:
        """Return whether its part was down for longer than the service of ``other``, by more than rounding explains."""
        return self.part_seconds > (other.seconds or 0.0) + 1


@dataclass(frozen=True, slots=True, kw_only=True)
class Outage:
    """One service's entry in one episode of an incident, with the duration and budget cost that its page stated.

    * ``episode``: counts from 0; an incident that reopens has several.
    * ``ended_at``, ``duration_seconds``: None while it lasts.
    * ``paged_at``: None if it paged nobody; before ``began_at`` if the service joined an open page.
    * ``recovered``: it ended because the service worked again, not because someone closed the incident. None in
      the rows without an incident.
    * ``budget_burned``, ``failure_ratio``: the detector's figures in probes or requests. The first is known once the
      outage has ended, and the second only for the latest episode. People see them only if the service has no uptime.
    * ``cost``: what people see if it has one. Only the service's last outage in an episode has a cost.
    * ``checks``, ``locations``: the checks that failed, and the locations that saw it.
    * ``downtime_seconds``, ``planned_downtime_seconds``: its part of a report's figures, if the service has an uptime.
    * ``title``: set if it is one of the service's several faults in the episode. Each then has its own cost.
    * ``downtime_kind``: set only in the rows that a report adds for downtime outside any incident's outage.
    * ``summary``, ``public_reason``: those of such a row. Of recorded downtime, the first says who recorded it and why.
    * ``services``: if ``service`` is a contract's line that combines several, those that the outage hit.
    """

    incident: str
    episode: int
    service: str
    began_at: float
    ended_at: float | None
    duration_seconds: float | None
    paged_at: float | None = None
    acknowledged_at: float | None = None
    recovered: bool | None = False
    budget_burned: float | None = None
    failure_ratio: float | None = None
    scope: dict[str, str]
    checks: tuple[str, ...] = ()
    locations: tuple[str, ...] = ()
    downtime_seconds: float | None = None
    planned_downtime_seconds: float | None = None
    excluded_downtime_seconds: float | None = None
    estimated_downtime_seconds: float | None = None
    failed_requests: int | None = None
    downtime_kind: str | None = None
    cost: Cost | None = None
    title: str = ""
    summary: str = ""
    public_reason: str = ""
    services: tuple[str, ...] = ()

    @property
    def has_uptime(self) -> bool:
        """True if the report measures its service in time, and not in requests."""
        return self.downtime_seconds is not None

    @property
    def recorded_seconds(self) -> float:
        """Its downtime in the report's period, planned and excluded too."""
        kinds = (self.downtime_seconds, self.planned_downtime_seconds, self.excluded_downtime_seconds)
        return sum(seconds or 0.0 for seconds in kinds)

    def overlaps(self, start: float, end: float) -> bool:
        """Return True if any of it lies in ``[start, end)``."""
        return self.began_at < end and (self.ended_at is None or self.ended_at >= start)


@dataclass(frozen=True, slots=True, kw_only=True)
class ReportedIncident:
    """One incident, as the report lists it."""

    id: str
    severity: str
    state: str
    scope: dict[str, str]
    operations: tuple[str, ...]
    side: str
    began_at: float
    paged_at: float | None
    closed_at: float | None
    duration_seconds: float | None
    summary: str
    episodes: tuple[tuple[float, float | None], ...] = ()
    """The first failure and the close of each episode. An ongoing episode has no close."""
    failing_seconds: float | None = None
    """The duration of its outages together. ``duration_seconds`` also includes the waits to confirm recovery."""
    tables: tuple[str, ...] = ()
    failures: int = 0
    attempts: int = 0
    category: str = "availability"
    folded_into: str | None = None
    notes: tuple[str, ...] = ()
    title: str = ""
    """The title of the latest episode."""
    earlier_titles: tuple[str, ...] = ()
    """The title of each earlier episode, which may have had another cause."""
    blip: bool = False
    """True for an outage that ended before it would have paged."""
    is_job: bool = False
    """True if it is about a scheduled job."""
    outages: tuple[Outage, ...] = ()
    updates: tuple[str, ...] = ()
    """What operators published on the status page, and have not retracted."""
    own_notes: tuple[str, ...] = ()
    """The ``notes`` that were not written for the status page."""
    services_of_notes: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """For each note that was written for only some of its services, those services."""
    published: tuple[TimelineEntry, ...] = ()
    """The timeline entries behind ``updates``, which also say whose customers may read each."""

    @classmethod
    def of(
        cls,
        incident: Incident,
        inventory: Inventory | None = None,
        catalogue: ServiceCatalogue | None = None,
        *,
        titled: bool = True,
        notified: Callable[[str], bool] | None = None,
    ) -> Self:
        """Summarise an incident with all its episodes.

        For many incidents, pass the inventory's ``catalogue``, so that it is not built each time. With ``titled=False``
        the title stays empty, which halves the time that this takes. ``notified`` says whether a service's pages went
        to any destination at the time. Without it, the inventory's settings apply.
        """
        episodes: tuple[Episode | Incident, ...] = (*incident.earlier, incident)
        page_times = [episode.paged_at for episode in episodes if episode.paged_at is not None]
        spans = tuple((episode.first_failure_at, episode.closed_at) for episode in episodes if outages_in(episode))
        scope_names = (incident.scope[key] for key in ("service", "table") if key in incident.scope)
        inventory = inventory or Inventory()
        notified = notified or inventory.notifies
        services = (catalogue or ServiceCatalogue(inventory.services)).services_of(incident)
        if services and not any(map(notified, services)):  # its page went to no destination
            page_times = []
        notes = [(entry, f"{entry.note} ({entry.by})") for entry in incident.timeline if entry.by and entry.note]
        own_notes = [(entry, text) for entry, text in notes if entry.event not in NOT_BY_ENGINEERS]
        failing = incident.outages()
        healthy = sum(healthy_seconds(episode.faults) for episode in episodes)
        # These are no outages. Their cost is among the scattered failures.
        if incident.is_about_standing_errors or incident.is_about_burn_rate:
            spans = ()
            failing = []
            services = []
        is_closed = incident.closed_at is not None
        return cls(
            id=incident.id,
            severity="page" if page_times else incident.severity,
            state=incident.state,
            scope=incident.scope,
            operations=incident.operations,
            side=incident.side,
            began_at=episodes[0].first_failure_at,
            paged_at=min(page_times, default=None),
            closed_at=incident.closed_at,
            duration_seconds=_seconds_of(spans) if is_closed else None,
            summary=incident.summary,
            episodes=spans,
            failing_seconds=_seconds_of(failing) - healthy if is_closed else None,
            tables=tuple(dict.fromkeys((*scope_names, *incident.services, *incident.blast_radius.resources))),
            failures=incident.evidence.failures,
            attempts=incident.evidence.attempts,
            category=incident.category,
            folded_into=incident.folded_into,
            notes=tuple(text for _, text in notes),
            title=title_of(incident, inventory) if titled else "",
            earlier_titles=tuple(_earlier_title(incident, each, inventory) for each in incident.earlier if titled),
            blip=incident.is_blip,
            is_job=incident.job is not None,
            own_notes=tuple(text for _, text in own_notes),
            services_of_notes={text: entry.services for entry, text in own_notes if entry.services},
            updates=tuple(entry.note for entry in incident.public_updates if entry.note),
            published=tuple(incident.public_updates),
            outages=tuple(
                each
                for service in dict.fromkeys(services)
                for outage in _outages(incident, service, notified)
                for each in _by_fault(outage, incident, inventory, notified)
            ),
        )

    def overlaps(self, start: float, end: float) -> bool:
        """Return True if it was failing or open at any time in ``[start, end)``."""
        spans = self.episodes or ((self.began_at, self.closed_at),)
        return any(began < end and (closed is None or closed >= start) for began, closed in spans)

    def title_during(self, outage: Outage) -> str:
        """Return the title of one of its outages: its own, or else that of its episode."""
        if outage.title:
            return outage.title
        if outage.episode < len(self.earlier_titles):
            return self.earlier_titles[outage.episode]
        return self.title or self.summary

    def notes_for(self, service: str) -> tuple[str, ...]:
        """Return the ``own_notes`` about one service."""
        return tuple(note for note in self.own_notes if service in self.services_of_notes.get(note, [service]))

    def updates_for(self, name: ServiceOrPart) -> tuple[str, ...]:
        """Return the updates that the customers of a service or part may read."""
        return tuple(update.note for update in self.published if update.note and is_in_report(update, name))

    def outages_of(self, service: str | None) -> list[Outage]:
        """Return one service's outages, or for None those of the whole incident, merged where several fail at once."""
        if service is not None:
            return [outage for outage in self.outages if outage.service == service]
        if not self.outages:  # it is about no service, but for example about a location
            return list(map(self._episode_as_outage, range(len(self.episodes))))
        if len({outage.service for outage in self.outages}) == 1:
            return list(self.outages)
        # Each group becomes one row. A group is a whole episode, except that a fault which begins after all earlier
        # outages have ended starts a new one. Only the outage of a single fault has a title.
        together: list[list[Outage]] = []
        episode = None
        latest_end = -inf
        for outage in sorted(self.outages, key=lambda each: (each.episode, each.began_at)):
            is_separate_fault = outage.title and outage.began_at > latest_end
            if outage.episode != episode or is_separate_fault:
                together.append([])
            together[-1].append(outage)
            episode = outage.episode
            latest_end = max(latest_end, outage.ended_at or inf)
        return [self._merge(pieces) for pieces in together]

    def _episode_as_outage(self, number: int) -> Outage:
        began, closed = self.episodes[number]
        return Outage(
            incident=self.id,
            episode=number,
            service="",
            began_at=began,
            ended_at=closed,
            duration_seconds=None if closed is None else closed - began,
            paged_at=None if number else self.paged_at,
            scope=self.scope,
        )

    def _merge(self, pieces: list[Outage]) -> Outage:
        """Merge the outages of one episode into one that spans them all, and has the highest of their costs."""
        if len(pieces) == 1:
            return pieces[0]
        began = min(piece.began_at for piece in pieces)
        ended = max(piece.ended_at or inf for piece in pieces)
        burned = max(piece.budget_burned or 0.0 for piece in pieces)
        # The remaining fields, such as the time of the page, come from the first piece that paged, or else the first.
        first_paged = max(pieces, key=lambda piece: piece.paged_at is not None)
        return replace(
            first_paged,
            service="",
            title="",
            began_at=began,
            ended_at=None if ended == inf else ended,
            duration_seconds=None if ended == inf else ended - began,
            budget_burned=burned if burned and ended != inf else None,
            scope=self.scope,
            cost=_leading_cost(
                [piece.cost for piece in pieces if piece.cost and piece.cost.budget_seconds is not None]
            ),
        )


def _seconds_of(spans: Iterable[tuple[float, float | None]]) -> float:
    """Return the total length of the times that have ended."""
    return sum((end or start) - start for start, end in spans)


def _leading_cost(costs: list[Cost]) -> Cost | None:
    """Return the cost that the console shows for several services: the worst part's, or else the longest downtime."""
    if not costs:
        return None
    longest = max(costs, key=lambda cost: cost.seconds or 0.0)
    of_worst_part = max(costs, key=lambda cost: cost.part_seconds)
    return of_worst_part if of_worst_part.part_stands_out_from(longest) else longest


def _earlier_title(incident: Incident, episode: Episode, inventory: Inventory) -> str:
    """Return an earlier episode's title.

    Of how such an episode failed, only its services' entries (``affected``) are kept. The title is therefore worded
    from a copy of the incident that has those entries in place of the present ones.
    """
    if not episode.affected or not all(each.summary for each in episode.affected):
        topic = describe(Situation(incident, inventory, incident.opened_at)).topic
        return f"{topic}: an earlier episode, whose details are not kept"
    scope = episode.affected[0].scope if len(episode.affected) == 1 else incident.scope
    return title_of(replace(incident, affected=episode.affected, scope=scope, cause=None), inventory)


def _cost(service: str, entry: AffectedService | None, *, has_ended: bool) -> Cost:
    """Return the downtime that a service's entry states. Until the outage ends, the stored figures are out of date."""
    if entry is None or not has_ended:
        return Cost(service=service)
    parts = entry.traffic.worst_parts if entry.traffic and entry.traffic.part_label else ()
    worst = max(parts, key=lambda part: part.downtime_seconds or 0.0, default=None)
    if worst is None or not worst.downtime_seconds:
        return Cost(service=service, seconds=entry.downtime_seconds)
    return Cost(service=service, seconds=entry.downtime_seconds, part=worst.name, part_seconds=worst.downtime_seconds)


def _outages(incident: Incident, service: str, notified: Callable[[str], bool]) -> Iterator[Outage]:
    """Yield a service's outages. If it had several in one episode, the first has the page and the last the cost."""
    evidence = incident.evidence
    ratio = evidence.failures / evidence.attempts if evidence.attempts and len(incident.affected) <= 1 else None
    for number, episode in enumerate(incident.episodes):
        # The service's own entry in the episode is preferred. Without one, the values are those of the whole episode.
        own = next((each for each in episode.affected if each.service == service), None)
        spans = outages_in(episode, service)
        burned = episode.budget_burned if isinstance(episode, Episode) else evidence.budget_burned
        if own is not None and own.budget_burned is not None:
            burned = own.budget_burned
        end_reason = (own.end_reason if own else None) or episode.closed_reason
        for began, ended in spans:
            # A service ``was_due`` if it was down for long enough to page.
            is_paged = began == spans[0][0] and (own is None or own.was_due)
            paged_at = acknowledged_at = None
            if is_paged and notified(service):
                paged_at, acknowledged_at = _page_times(incident, episode, own.service if own else None)
            is_last = began == spans[-1][0]
            yield Outage(
                incident=incident.id,
                episode=number,
                service=service,
                began_at=began,
                ended_at=ended,
                duration_seconds=None if ended is None else ended - began,
                paged_at=paged_at,
                acknowledged_at=acknowledged_at,
                recovered=ended is not None and (not is_last or end_reason in (None, *RECOVERY_REASONS)),
                budget_burned=burned if is_last and ended is not None else None,
                failure_ratio=ratio if episode is incident else None,
                scope=own.scope if own else incident.scope,
                checks=own.checks if own else incident.checks,
                locations=own.locations if own else (),
                cost=_cost(service, own, has_ended=ended is not None) if is_last else None,
            )


def _by_fault(
    outage: Outage, incident: Incident, inventory: Inventory, notified: Callable[[str], bool]
) -> Iterator[Outage]:
    """Yield a row for each fault in an outage, or the outage itself if its service had only one in the episode."""
    episode = incident.episodes[outage.episode]
    faults = [fault for fault in episode.faults if fault.service == outage.service]
    inside = [fault for fault in faults if outage.began_at <= fault.since <= (outage.ended_at or inf)]
    if len(faults) <= 1 or not inside:
        yield outage
        return
    timeline = [
        entry
        for entry in incident.timeline
        if entry.at <= (episode.closed_at or inf) and entry.is_about([outage.service])
    ]
    for fault in inside:
        ended_at = fault.until or outage.ended_at
        # The first fault may have joined an incident that had paged already. Any other needs a page of its own.
        has_joined_page = fault is inside[0] and (outage.paged_at or inf) <= fault.found_at
        ended_before_outage = (ended_at or inf) < (outage.ended_at or inf)
        page = outage.paged_at if has_joined_page else page_time(fault, faults, timeline)
        if not notified(outage.service):
            page = None
        acknowledgements = (each.at for each in timeline if each.event == "acknowledged" and each.at >= (page or inf))
        yield Outage(
            incident=outage.incident,
            episode=outage.episode,
            service=outage.service,
            title=f"{inventory.title_of(outage.service)}: {fault.summary}",
            began_at=fault.since,
            ended_at=ended_at,
            duration_seconds=None if ended_at is None else ended_at - fault.since,
            paged_at=page,
            acknowledged_at=next(acknowledgements, None),
            recovered=outage.recovered or ended_before_outage,
            budget_burned=outage.budget_burned if fault is inside[-1] else None,
            scope={"service": outage.service},
            checks=outage.checks,
            locations=outage.locations,
            cost=_cost_of_fault(fault, faults, outage.cost),
        )


def _cost_of_fault(fault: Fault, faults: list[Fault], episode_cost: Cost | None) -> Cost:
    """Return the cost of one of a service's ``faults``, without the service's seconds, which the report fills in.

    The worst part's downtime is known only for the whole episode. It is given to this fault if no other one hit that
    part. A fault that names no parts hit them all.
    """
    if episode_cost:
        hitting_worst_part = [each for each in faults if not each.parts or episode_cost.part in each.parts]
        if hitting_worst_part == [fault]:
            return replace(episode_cost, seconds=None)
    return Cost(service=fault.service)


def _page_times(
    incident: Incident, episode: Episode | Incident, service: str | None
) -> tuple[float | None, float | None]:
    """Return when an episode first paged someone, and when that page was acknowledged for ``service``, or for any.

    The timeline is preferred to ``paged_at``, which an earlier episode has even if a silence held its page back.
    """
    first: dict[str, float] = {}  # the time at which each kind of event first occurred in the episode
    for entry in incident.timeline:
        if service and not entry.is_about([service]):
            continue
        is_in_episode = episode.opened_at <= entry.at <= (episode.closed_at or inf)
        is_acknowledged_before_page = entry.event == "acknowledged" and "paged" not in first
        if is_in_episode and not is_acknowledged_before_page:
            first.setdefault(entry.event, entry.at)
    if "paged" in first:
        return first["paged"], first.get("acknowledged")
    paged_at = None if "muted" in first else episode.paged_at
    return paged_at, None
