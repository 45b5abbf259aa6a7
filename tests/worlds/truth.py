"""What was true in a world, what each destination believed, and how long the promises allow things to take."""

from dataclasses import dataclass, replace
from itertools import pairwise
from math import inf
from typing import NamedTuple

from tests.worlds.failures import Failures
from tests.worlds.messages import Message, read_messages
from tests.worlds.record import Act, Hit, Record
from tests.worlds.world import (
    ABSENCES,
    CLOCK_STEPS,
    JOB_GRACE_SECONDS,
    OUTAGES,
    RETRY_AFTER_SECONDS,
    STOPPED_SHARE,
    Destination,
    Event,
    Service,
)

SLACK = 4.0
"""The time that a result may take to become a message. The promises leave it out."""
RECOVERY, STAYS_DOWN, HOLD, RETURN = 10.0, 120.0, 600.0, 1800.0
MAX_BACKOFF, RESPONSE_TIMEOUT = 60.0, 30.0
LAPSE = 15.0
"""A location's vote lapses after this much silence."""
ENGINE_ABSENCES = ("kill", "restart", "restore", "pause")
CANARY_STOPS = ("canary_kill", "canary_restart")
CANARY_PAUSES = ("canary_pause", "canary_throttle")
CANARY_ABSENCES = (*CANARY_STOPS, "canary_pause")


class Violation(NamedTuple):
    """A broken promise. ``rule`` names it, and ``text`` says how."""

    at: float
    rule: str
    text: str


@dataclass
class Belief:
    """A destination takes a service for failing, from the message ``first`` until the message ``ending``."""

    service: str
    first: Message
    last: Message
    ending: Message | None = None

    @property
    def until(self) -> float:
        """The time of the ending, or infinity."""
        return self.ending.at if self.ending else inf


class Truth:
    """Answers the oracle's questions about a record."""

    def __init__(self, record: Record) -> None:
        self.record, self.world = record, record.world
        self.services = {service.name: service for service in self.world.services}
        self.destinations = {destination.name: destination for destination in self.world.destinations}
        messages = read_messages(record)
        self.messages = {name: [each for each in messages if each.destination == name] for name in self.destinations}
        self.beliefs = {name: _beliefs(each, self.messages[name]) for name, each in self.destinations.items()}
        self._hits = {name: [] for name in self.services}
        for hit in record.hits:
            self._hits[hit.service] += [] if hit.is_extra_check else [hit]
        self._outages = {name: self._find_outages(service) for name, service in self.services.items()}

    # --- Services ---

    def _find_outages(self, service: Service) -> list[Event]:
        """Return the times in which a watched service gave no good response, and those in which a job failed."""
        added = [act.end for act in self.edits(service, "add")] or [inf] * len(
            self.world.happenings(("add",), service.name)
        )
        since, until = max(added, default=0.0), min((act.at for act in self.edits(service, "remove")), default=inf)
        good = [hit.at for hit in self.record.hits if hit.service == service.name and hit.answer == "ok"]
        outages = []
        for event in self.world.happenings((*OUTAGES, "stuck"), service.name):
            start, end = max(event.at, since), min(event.end, until)
            if event.kind == "stuck":  # it has failed, for all to see, once its grace is over
                start = (
                    next((hit.at for hit in self.hits(service) if hit.at >= event.at - 0.001), inf) + JOB_GRACE_SECONDS
                )
            gasps = [at for at in good if start <= at < end] if event.kind == "last_gasp" else []
            if outages and not service.is_job and start < min(end, outages[-1].end + 0.11):
                start = outages.pop().at
            spans = pairwise([start, *gasps, end])
            outages += [replace(event, at=at, seconds=over - at) for at, over in spans if at < over]
        return outages

    def hits(self, service: Service) -> list[Hit]:
        """Return the requests of a service's first check, which fails in each of its outages."""
        return self._hits[service.name]

    def ended_by(self, hit: Hit) -> float:
        """Return the time by which a request's canary has the result."""
        seconds = self.services[hit.service].within if hit.answer == "hang" else 0.0
        return self._stretched(hit.at, seconds + 0.1, ("canary_pause",))

    def lateness(self, location: str | None = None) -> float:
        """Return how long after its planned start a probe may be sent. Its result bears the planned time."""
        pauses = self.acts(CANARY_PAUSES)
        return 2.1 if any(location in (None, act.location) for act in pauses) else 0.1

    def is_lost(self, hit: Hit) -> bool:
        """Return whether a request's canary may have ended before it had the result."""
        stops = self.acts(CANARY_STOPS, hit.at, self.ended_by(hit))
        return any(act.location == hit.location and act.at >= hit.at for act in stops)

    def outages(self, service: Service, before: float = inf) -> list[Event]:
        """Return the outages of a service that began before a time."""
        return [event for event in self._outages[service.name] if event.at < before]

    def needed_by(self, service: Service) -> list[Service]:
        """Return the services that one needs, also through others."""
        return [self.services[service.needs], *self.needed_by(self.services[service.needs])] if service.needs else []

    def seconds_to_page(self, service: Service, at: float) -> float:
        """Return the longest time from a failure that is there at ``at`` to its page."""
        if service.is_job:
            is_reported = any(each.kind != "hang" and each.at == at for each in self.outages(service))
            is_excused = is_reported is False and self.acts(ENGINE_ABSENCES)
            missing = service.every * (3 if is_excused else 1) + JOB_GRACE_SECONDS
            return service.run_seconds + (0.0 if is_reported else missing)
        probing = service.every * (1 if service.retries != 0 else 2) + 2 * service.within
        return self._longest_wait(service, at) + probing + self._retry_after(service)

    def _longest_wait(self, service: Service, at: float) -> float:
        had_short_outage = any(each.at + HOLD < at + service.every + 60 for each in self.outages(service, at))
        has_one_late_retry = service.retry_limit == 2 and service.every > 60  # it falls on the longer wait
        return service.page_after or (30 if had_short_outage or has_one_late_retry else 3)

    def _retry_after(self, service: Service) -> float:
        return RETRY_AFTER_SECONDS if self.world.happenings(("busy",), service.name) else 0.0

    def _has_hung(self, service: Service) -> bool:
        return bool(self.world.happenings(("hang", "last_gasp"), service.name))

    def due_once_seen(self, service: Service, outage: Event) -> float:
        """Return the time by which retries have led from the first failed request to a page, or infinity.

        They promise that for each outage that follows a good response, unless too few of them are left.
        """
        limit = service.retry_limit
        hits = [hit for hit in self.hits(service) if outage.at <= hit.at < outage.end and hit.answer != "ok"]
        seen = next((hit for hit in hits if not self.is_lost(hit)), None)
        if service.is_job or not seen or self.world.happenings(("cut",), service.name):
            return inf
        if outage is not self.outages(service)[0] and not self._begins_afresh(service, outage, seen):
            return inf
        # Another location begins only when it is asked, one timeout later.
        timeouts = (2 if self.world.locations == 1 else 3) * service.within * self._has_hung(service)
        # A failure that was seen while something was away counts once its location has been back for a while.
        settling = LAPSE if self.acts((*ENGINE_ABSENCES, *CANARY_ABSENCES), until=outage.end) else 0.0
        wait = self._longest_wait(service, outage.at) if limit is None else service.page_after or 30
        seconds = wait + max(timeouts, settling)
        seconds += self._retry_after(service) * self.world.locations
        due_at = self.after(seen.at, seconds)
        for change in self.edits(service, "change", seen.at):
            due_at = self.after(change.end, seconds) if change.at < due_at else due_at
        return due_at if limit is None or self._has_retries_until(service, hits, due_at) else inf

    def _begins_afresh(self, service: Service, outage: Event, seen: Hit) -> bool:
        """Return whether each location has seen the end of the previous outage, and has requests left for this one.

        It takes three to page. A location must have two more to answer another's call, because one is kept for its
        planned probe. A failure soon after a good response may be that of a retry, which a check with limited retries
        has then spent.
        """
        needed = 3 if self.world.locations == 1 else 5
        for location in {hit.location for hit in self.hits(service)}:
            earlier = [hit for hit in self.hits(service) if hit.location == location and hit.at < outage.at]
            if not earlier or earlier[-1].answer != "ok" or self.is_lost(earlier[-1]):
                return False
            if sum(hit.at > seen.at - 60 for hit in earlier) + needed > service.max_per_minute:
                return False
            if service.retry_limit is not None and seen.at - earlier[-1].at < RECOVERY + SLACK:
                return False
        return True

    def _has_retries_until(self, service: Service, failures: list[Hit], due_at: float) -> bool:
        """Return whether limited retries surely last from the first of these failures to the page.

        One that is lost with its canary is spent. So is one that another location or a related check has asked for.
        """
        began_at, limit = failures[0].at, service.retry_limit
        dead = {act.location for act in self.acts(CANARY_ABSENCES, due_at, began_at)}
        agreeing = {hit.location for hit in failures if hit.at < began_at + service.within + 1}
        is_alone, is_rare = len(dead) == self.world.locations - 1, service.every > 60
        is_first_probe = began_at < 1 or self.edits(service, "change", began_at - 1, began_at)
        is_enough = limit >= 2 - (is_alone and is_rare) and (is_alone or is_rare)
        is_planned = service.writes or is_first_probe or not self._may_be_asked_for(service, began_at)
        is_intact = is_planned and not any(self.is_lost(hit) for hit in failures if hit.at < due_at)
        return bool(is_enough and is_intact) and len(dead | agreeing) == self.world.locations

    def _may_be_asked_for(self, service: Service, at: float) -> bool:
        """Return whether a check that only reads may just have been probed for another's failure, or after an absence."""
        since = at - service.within - RECOVERY - SLACK
        others = [hit for hit in self.record.hits if hit.service != service.name or hit.is_extra_check]
        has_failed = any(
            hit.answer != "ok" and hit.at <= at and since <= self.ended_by(hit) for hit in others if hit.location
        )
        return has_failed or bool(self.acts((*CANARY_STOPS, *CANARY_PAUSES), since, at))

    def may_have_paged(self, service: Service, page: Message) -> bool:
        """Return whether a service may have met one of the rules for a page, in the trouble that this one is about."""
        at, outages = page.at, self.outages(service, page.at)
        if service.is_job:
            return bool(outages or self.acts(("clock_ahead",), until=at))
        cuts = self.world.happenings(("cut",), service.name)
        if cuts and any(self._may_be_quorum(service, cuts, t) for t in range(int(at) + 1)):
            return True
        is_distorted = self.acts(("restore", *CLOCK_STEPS), until=at)  # good results are lost, or times are wrong
        if is_distorted and len(outages) > 1:
            return True
        latest = self.outages(service, self.decided_from(page))[-1:]
        since = self.began_at(service, latest[0], is_held=True) if latest else 0.0
        waits = (service.page_after,) if service.page_after else (3, 30)
        if any(min(outage.end, at) - outage.at >= waits[0] for outage in outages if outage.at >= since):
            return True
        failures = self._failures(service, at)
        is_chronic = "intermittent" in page.text and failures.may_be_chronic(self.world.locations)
        is_met = is_chronic or failures.have_added_up(waits[0], since) or any(map(failures.may_be_partial, waits))
        return len(outages) + bool(cuts) > 1 and is_met

    def _failures(self, service: Service, until: float) -> Failures:
        """Return the failures in a service's outages, and the good responses that fivenines surely knows of."""
        outages = self.world.happenings(OUTAGES, service.name)
        hits = [
            hit if any(each.at <= hit.at < each.end for each in outages) else hit._replace(answer="ok")
            for hit in self.record.hits
            if hit.service == service.name and hit.at < until and not (hit.answer == "ok" and self.is_lost(hit))
        ]
        return Failures(service, hits, self.lateness())

    def _may_be_quorum(self, service: Service, cuts: list[Event], at: float) -> bool:
        """Return whether the living locations that are cut off may outnumber those that surely vote for the service."""
        stale = service.every + service.within + SLACK
        absences = self.acts(CANARY_ABSENCES, at - stale, at)
        dead = {act.location for act in absences if act.at + LAPSE + SLACK < at < act.end}
        failing = {cut.location for cut in cuts if cut.at <= at < cut.end + stale} - dead
        # A short absence costs no vote, unless it costs a probe that is not made up for.
        unsure = {act.location for act in absences if act.end - act.at > LAPSE - 5 or service.retry_limit is not None}
        good = {hit.location for hit in self.hits(service) if hit.answer == "ok" and hit.at < at - 1}
        is_forgotten = self.acts(("restore", *CLOCK_STEPS), until=at)
        return len(failing) > (0 if is_forgotten or service.quorum == 1 else len(good - failing - unsure - dead))

    def seconds_to_recover(self, service: Service) -> float:
        """Return the longest time from the end of an outage until its recovery is confirmed."""
        is_watched = service.retry_limit is None and not self.acts(("restore",))
        if service.is_job:
            return RECOVERY + service.run_seconds + (service.every if self.acts(("restore",)) else 0)
        # The results that a restore has lost can make an outage look like a partial failure, which ends later.
        spans = 3 * max(service.every, service.page_after or 30) if self.acts(("restore",)) else 0
        timeouts = 0 if is_watched and not self._has_hung(service) else 2 * service.within
        return (min(service.every, 60) if is_watched else service.every) + timeouts + RECOVERY + spans

    def recovered_by(self, service: Service, outage: Event, *, is_held: bool) -> float:
        """Return the time by which an outage is known to be over. A return ``is_held`` open for ten healthy minutes."""
        is_return = is_held and self.may_be_return(service, outage)
        hold = max(HOLD, 0 if service.is_job else 3 * service.every) if is_return else 0.0
        return self.after(outage.end, self.seconds_to_recover(service) + hold)

    def may_be_return(self, service: Service, outage: Event) -> bool:
        """Return whether the flapping rule may apply to an outage."""
        return any(
            outage.at < self.recovered_by(service, each, is_held=False) + HOLD + RETURN
            for each in self.outages(service, outage.at)
        )

    def began_at(self, service: Service, outage: Event, *, is_held: bool) -> float:
        """Return the start of the earliest outage that fivenines may take this one to continue."""
        for previous in self.outages(service, outage.at)[-1:]:
            if outage.at <= self.recovered_by(service, previous, is_held=is_held):
                return self.began_at(service, previous, is_held=is_held)
        return outage.at

    # --- People ---

    def acts(self, kinds: tuple[str, ...], since: float = -inf, until: float = inf) -> list[Act]:
        """Return the acts of these kinds that touch a span of time."""
        return [act for act in self.record.acts if act.kind in kinds and act.end >= since and act.at <= until]

    def acts_on(self, service: Service, kind: str, since: float = -inf, until: float = inf) -> list[Act]:
        """Return the acts of a kind that may apply to a service."""
        return [act for act in self.acts((kind,), since, until) if service.name in act.services | act.others]

    def edits(self, service: Service, kind: str, since: float = -inf, until: float = inf) -> list[Act]:
        """Return the reloads that did this to a service."""
        return [act for act in self.acts((kind,), since, until) if act.edited == service.name]

    def is_surely_muted(self, service: Service, since: float, until: float) -> bool:
        """Return whether one silence covers a service throughout. A restore or the clock may end it early."""
        return any(
            service.name in act.services
            and act.at < since
            and until < act.end - 1
            and not self.acts(("restore", "clock_ahead"), act.at, until)
            for act in self.acts(("silence",))
        )

    def is_surely_acknowledged(self, service: Service, outage: Event, by: float) -> bool:
        """Return whether its own team acknowledged an outage by then, after all of its destinations were paged."""
        return not service.needs and any(
            service.name in act.services
            and not self.acts(("restore",), act.at, by)
            and len({self.services[name].team for name in act.services | act.others}) == 1
            and all(
                any(
                    each.kind == "page" and each.is_answered and not each.is_vague and each.incident == act.incident
                    for each in self.naming(destination, service, outage.at, act.at - 1)
                )
                for destination in self.own_destinations(service)
            )
            for act in self.acts(("acknowledge",), outage.at, by)
        )

    # --- Destinations ---

    def own_destinations(self, service: Service) -> list[Destination]:
        """Return the destinations to which a service is routed."""
        return [destination for destination in self.world.destinations if destination.serves(service)]

    def may_concern(self, destination: Destination, service: Service, at: float) -> bool:
        """Return whether a destination may have been told of a service by then: by route, escalation or fallback."""
        stands_in = any(
            each.fallback == destination.name
            and any(absence.at < at for absence in self.world.happenings(ABSENCES, each.name))
            and self.may_concern(each, service, at)
            for each in self.world.destinations
        )
        return destination.serves(service) or destination.name in self.world.escalations(service) or stands_in

    def naming(self, destination: Destination, service: Service, since: float, until: float) -> list[Message]:
        """Return the messages, other than tickets, in which a destination read that a service fails."""
        messages = self.messages[destination.name]
        return [
            each
            for each in messages
            if service.name in each.failing and since <= each.at <= until and not each.is_ticket
        ]

    def believes(self, destination: Destination, service: Service, at: float) -> bool:
        """Return whether a destination takes a service for failing at a time."""
        return any(
            each.service == service.name and each.first.at <= at < each.until for each in self.beliefs[destination.name]
        )

    # --- Time ---

    def after(self, at: float, seconds: float, destination: Destination | None = None) -> float:
        """Return the end of the first undisturbed span of this length, and the slack, that begins at ``at`` or later."""
        spans = self._disturbances(destination) + ([] if destination else self._blind_spans())
        for since, until in sorted(spans):
            if since <= self._stretched(at, seconds + SLACK):
                at = max(at, until)
        return self._stretched(at, seconds + SLACK)

    def _stretched(self, at: float, seconds: float, stops: tuple[str, ...] = ("reload",)) -> float:
        """Return the time by which fivenines has run for this long. Reloads and throttling only add their own time."""
        end = at + seconds
        for act in self.acts((*stops, "canary_throttle"), at):
            if act.at <= end and act.kind in stops:
                end += act.end - max(act.at, at)
            elif act.at <= end:
                end += (min(act.end, end) - max(act.at, at)) * STOPPED_SHARE / (1 - STOPPED_SHARE)
        return end

    def _blind_spans(self) -> list[tuple[float, float]]:
        """Return the spans in which no canary probed, or the vote of one that left or came back was out of date."""
        spans, absences = [], self.acts(CANARY_ABSENCES)
        for act in absences:
            away = [each for each in absences if each.at <= act.at < each.end]
            is_last = len({each.location for each in away}) == self.world.locations
            until = min(each.end for each in away) if is_last else min(act.end, act.at + LAPSE)
            spans += [(act.at, until + SLACK), (act.end, act.end + SLACK)]
        return spans

    def delivered_by(self, destination: Destination, at: float) -> float:
        """Return the time by which a message that is due at ``at`` has arrived."""
        return self.after(at, 2 * destination.group_seconds, destination)

    def decided_from(self, message: Message) -> float:
        """Return the earliest time at which fivenines may have decided to send a message."""
        destination = self.destinations[message.destination]
        usual = 2 * destination.group_seconds + SLACK
        standing_in_for = [each for each in self.world.destinations if each.fallback == destination.name]
        spans = [span for each in (destination, *standing_in_for) for span in self._disturbances(each)]
        at = message.at
        for since, until in sorted(spans, key=lambda span: -span[1]):
            if until >= at - usual:
                at = min(at, since)
        return at - usual

    def _disturbances(self, destination: Destination | None) -> list[tuple[float, float]]:
        """Return the spans in which the engine, or the destination until its next retry, was away."""
        spans = [(act.at, act.end + SLACK) for act in self.acts((*ENGINE_ABSENCES, *CLOCK_STEPS))]
        absences = self.world.happenings(ABSENCES, destination.name) if destination else []
        backoff = min(MAX_BACKOFF, sum(each.seconds + RESPONSE_TIMEOUT * (each.kind == "stall") for each in absences))
        return spans + [(each.at, each.end + backoff + RESPONSE_TIMEOUT * (each.kind == "stall")) for each in absences]


def _beliefs(destination: Destination, messages: list[Message]) -> list[Belief]:
    """Return a destination's beliefs. A chat ends one by naming the service, and a pager by closing the alert."""
    beliefs: list[Belief] = []
    for message in messages:
        if message.is_ticket:
            continue
        current = [each for each in beliefs if each.ending is None]
        for belief in current:
            has_key = belief.first.key == message.key
            if destination.is_pager:
                is_ended = has_key and message.kind in ("resolved", "expired")
            else:
                is_ended = belief.service in message.recovered and (has_key or not message.is_vague)
            if is_ended:
                belief.ending = message
            elif has_key and belief.service in message.failing:
                belief.last = message
        known = {each.service for each in current if each.first.key == message.key}
        beliefs += [Belief(name, message, message) for name in sorted(message.failing - known)]
    return beliefs
