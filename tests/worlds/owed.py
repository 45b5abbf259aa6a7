"""The first and fourth promise: what each destination is owed for each outage, whatever other services do.

A message is demanded only if the outage has lasted for all the time that the promise allows, and still lasts.
"""

from collections.abc import Iterator
from math import inf
from typing import NamedTuple

from tests.worlds.hours import ticket_delivered_by
from tests.worlds.messages import Message
from tests.worlds.truth import CANARY_ABSENCES, SLACK, STAYS_DOWN, Truth, Violation
from tests.worlds.world import ABSENCES, CLOCK_STEPS, FALLBACK_SECONDS, Destination, Event, Service

MIN_TICKET_SECONDS = 30.0


class Spell(NamedTuple):
    """A part of an outage in which nothing excuses a destination's page. ``cause`` is the excuse that has ended."""

    since: float
    until: float
    cause: str


def unpaid(truth: Truth) -> Iterator[Violation]:
    """Yield a violation for each message that was owed and did not come."""
    for service in truth.world.services:
        for destination in truth.own_destinations(service):
            for outage in truth.outages(service):
                yield from _Debt(truth, service, outage, destination).violations()
            for cut in truth.world.happenings(("cut",), service.name):
                yield from _missing_ticket(truth, service, cut, destination)


class _Debt:
    """What one outage owes one of its service's destinations."""

    def __init__(self, truth: Truth, service: Service, outage: Event, destination: Destination) -> None:
        self.truth, self.service, self.outage, self.destination = truth, service, outage, destination
        self.began_at = truth.began_at(service, outage, is_held=True)
        self.is_return = truth.may_be_return(service, outage)

    def violations(self) -> Iterator[Violation]:
        """Yield what is missing."""
        truth, service = self.truth, self.service
        if service.is_job and truth.acts(CLOCK_STEPS, self.outage.at - service.every, self.outage.end):
            return  # a job's deadline is a time of day
        for spell in self._spells(self._excuses()):
            due_at = truth.after(spell.since, truth.seconds_to_page(service, spell.since))
            yield from self._named(spell, due_at)
        for spell in self._spells(self._excuses() + self._times_as_follower()):
            seconds = truth.seconds_to_page(service, spell.since)
            due_at, stays_down_at = truth.after(spell.since, seconds), truth.after(spell.since, seconds + STAYS_DOWN)
            seen_due_at = inf if spell.cause else truth.due_once_seen(service, self.outage)
            if missing := [*self._paged(spell, due_at)] or [*self._paged(spell, seen_due_at, "paged_once_seen")]:
                yield from missing
                continue
            yield from self._paged_again(spell, due_at)
            yield from self._stays_down(spell, stays_down_at)
            yield from self._fallback(spell, due_at)
            yield from self._escalation(spell, stays_down_at if self.is_return else due_at)
            yield from self._reminders(spell)
            yield from self._acknowledgement(spell)

    def _excuses(self) -> list[tuple[float, float, str]]:
        truth = self.truth
        acts = [*truth.acts_on(self.service, "silence"), *truth.acts_on(self.service, "resolve")]
        return [(act.at, act.end, act.kind) for act in (*acts, *truth.acts(("restore",)))]

    def _times_as_follower(self) -> list[tuple[float, float, str]]:
        """Return the times in which a needed service that concerns this destination may count as failing."""
        truth = self.truth
        return [
            (since, truth.after(until, truth.seconds_to_recover(needed)), "needs")
            for needed in truth.needed_by(self.service)
            for outage in truth.outages(needed)
            if truth.may_concern(self.destination, needed, outage.end)
            # A backup may bring an outage back until the next probe.
            for since, until in [(each.at, each.end) for each in (outage, *truth.acts(("restore",), outage.end))]
        ]

    def _spells(self, excuses: list[tuple[float, float, str]]) -> Iterator[Spell]:
        since, cause, end = self.outage.at, "", min(self.outage.end, self.truth.world.seconds)
        for start, until, kind in sorted(excuses):
            if since < min(start, end):
                yield Spell(since, min(start, end), cause)
            if until >= since:
                since, cause = until, kind
        if since < end:
            yield Spell(since, end, cause)

    def _broken(self, rule: str, at: float, what: str, destination: Destination | None = None) -> Violation:
        name = (destination or self.destination).name
        return Violation(
            at, rule, f"{self.service.name} is down since {self.outage.at:.1f} s, and {name} has had no {what}"
        )

    def _naming(self, since: float, until: float) -> list[Message]:
        return self.truth.naming(self.destination, self.service, since, until)

    def _is_acknowledged(self, since: float, until: float) -> bool:
        return bool(self.truth.acts_on(self.service, "acknowledge", since, until))

    def _may_be_spared(self, destination: Destination) -> bool:
        """Return whether this service may follow another from a separate incident, as when either is a job.

        A pager has the page of the needed one, and no alert in which to name the follower.
        """
        needed = list(self.truth.needed_by(self.service))
        return destination.is_pager and bool(needed) and any(each.is_job for each in (self.service, *needed))

    def _wakes(self, message: Message) -> bool:
        """Return whether a message is a page, or rides on one that came after the service was last seen healthy."""
        seen_from = self.truth.began_at(self.service, self.outage, is_held=False)
        pages = [each for each in self.truth.messages[self.destination.name] if each.kind == "page"]
        is_late = any(act.incident == message.incident for act in self.truth.acts(("acknowledge",), until=seen_from))
        earliest = seen_from - (0 if is_late else min(self.service.every, STAYS_DOWN) + SLACK)
        return any(page.incident == message.incident and earliest <= page.at <= message.at for page in pages)

    def _named(self, spell: Spell, due_at: float) -> Iterator[Violation]:
        """A follower is at least mentioned, and a webhook that was away hears of an outage that is over.

        For a pager, the page of the needed service counts: it may have no alert in which to mention the follower.
        """
        by = self.truth.delivered_by(self.destination, due_at)
        is_kept = self.destination.kind == "webhook" and due_at < spell.until and by < self.truth.world.seconds
        is_follower = by < spell.until and self._times_as_follower()
        is_owed = (is_follower and not self.destination.is_pager) or (is_kept and by >= spell.until)
        if is_owed and not self._naming(self.began_at, by) and not self.truth.acts(("restore",), spell.since, by):
            yield self._broken("paged", by, "word of it")

    def _paged(self, spell: Spell, due_at: float, rule: str = "paged") -> Iterator[Violation]:
        by = self.truth.delivered_by(self.destination, due_at)
        is_paged = any(
            self._wakes(message) or self.is_return
            for belief in self.truth.beliefs[self.destination.name]
            if belief.service == self.service.name and belief.until > by - 1
            for message in self._naming(max(belief.first.at, self.began_at), by)
        )
        if by < spell.until and not is_paged:
            yield self._broken(rule, by, "page for it")

    def _paged_again(self, spell: Spell, due_at: float) -> Iterator[Violation]:
        """The end of a silence pages unless somebody has acknowledged, and a restore pages if somebody had."""
        truth, service = self.truth, self.service
        by = truth.delivered_by(self.destination, due_at)
        if spell.cause == "silence":
            is_owed = truth.is_surely_muted(service, spell.since - 3, spell.since - 2) and not self.is_return
            had_paged = any(
                each.kind == "page" and len(each.failing) == 1 for each in self._naming(self.outage.at, spell.since - 1)
            )
            is_owed = is_owed and had_paged and not self._is_acknowledged(self.began_at, by)
        else:
            backups = truth.acts(("backup",), until=spell.since)[-1:] if spell.cause == "restore" else []
            is_owed = any(
                backup.at < outage.end
                and truth.is_surely_acknowledged(service, outage, backup.at - 1)
                and not truth.acts_on(service, "resolve", outage.at, backup.at)
                for backup in backups
                for outage in truth.outages(service, backup.at)
            )
        # After a silence, a pager still has the alert that woke somebody. An acknowledged one must be opened anew.
        may_be_quiet = self.destination.is_pager and spell.cause == "silence"
        is_paged = any(each.kind == "page" or may_be_quiet for each in self._naming(spell.since - 1, by))
        if is_owed and by < spell.until and not is_paged and not self._is_acknowledged(spell.since, by):
            yield self._broken(f"paged_after_{spell.cause}", by, f"page after the {spell.cause}")

    def _stays_down(self, spell: Spell, due_at: float) -> Iterator[Violation]:
        by = self.truth.delivered_by(self.destination, due_at)
        since = self.truth.began_at(self.service, self.outage, is_held=False)
        is_paged = any(map(self._wakes, self._naming(since, by)))
        is_excused = self._is_acknowledged(since, by) or self.truth.acts(("restore",), since, by)
        if by < spell.until and not is_paged and not is_excused:
            yield self._broken("stays_down", by, "page, although this return has lasted")

    def _fallback(self, spell: Spell, due_at: float) -> Iterator[Violation]:
        truth = self.truth
        if not self.destination.fallback or self._may_be_spared(truth.destinations[self.destination.fallback]):
            return
        fallback = truth.destinations[self.destination.fallback]
        overdue_at = truth.after(due_at, FALLBACK_SECONDS + 2 * self.destination.group_seconds)
        by = truth.delivered_by(fallback, overdue_at)
        absences = truth.world.happenings(ABSENCES, self.destination.name)
        is_away = any(absence.at <= self.outage.at and by < absence.end for absence in absences)
        is_told = self._naming(self.began_at, by) or truth.naming(fallback, self.service, self.began_at, by)
        if is_away and by < spell.until and not is_told and not self._is_acknowledged(self.began_at, by):
            yield self._broken("fallback", by, f"page in place of {self.destination.name}", fallback)

    def _escalation(self, spell: Spell, due_at: float) -> Iterator[Violation]:
        truth = self.truth
        paged_at = truth.delivered_by(self.destination, due_at)
        for name, wait in truth.world.escalations(self.service).items():
            target = truth.destinations[name]
            by = truth.delivered_by(target, truth.after(paged_at, wait))
            is_excused = self._is_acknowledged(self.began_at, by) or self._may_be_spared(target)
            if by < spell.until and not is_excused and not truth.naming(target, self.service, self.began_at, by):
                yield self._broken("escalation", by, "page, although nobody has acknowledged", target)

    def _reminders(self, spell: Spell) -> Iterator[Violation]:
        truth, calls = self.truth, ("page", "reminder")
        due_at = truth.after(spell.since, truth.seconds_to_page(self.service, spell.since))
        for last in [] if self.destination.is_pager else self._naming(spell.since, spell.until):
            by = truth.delivered_by(self.destination, truth.after(max(last.at, due_at), self.service.remind))
            is_repeated = any(each.kind in calls for each in self._naming(last.at + 0.001, by))
            is_own_page = not last.is_vague and (len(last.failing) == 1 or not self.is_return)
            is_owed = last.kind in calls and is_own_page and by < spell.until
            if is_owed and not is_repeated and not self._is_acknowledged(self.began_at, by):
                yield self._broken("reminder", by, "reminder")

    def _acknowledgement(self, spell: Spell) -> Iterator[Violation]:
        """Whoever was paged for an incident of one service hears that it is acknowledged. Alertmanager cannot."""
        truth = self.truth
        for act in truth.acts_on(self.service, "acknowledge", spell.since, spell.until)[:1]:
            by = truth.delivered_by(self.destination, act.at)
            is_owed = len(act.services | act.others) == 1 and truth.is_surely_acknowledged(
                self.service, self.outage, act.at
            )
            messages = [each for each in truth.messages[self.destination.name] if self.began_at <= each.at <= by]
            is_told = any(each.kind == "acknowledge" or "acknowledged by" in each.text.lower() for each in messages)
            if is_owed and by < spell.until and not is_told and self.destination.kind != "alertmanager":
                yield self._broken("acknowledgement", by, "word of the acknowledgement")


def _missing_ticket(truth: Truth, service: Service, cut: Event, destination: Destination) -> Iterator[Violation]:
    """A failure that too few locations see is a ticket. The others' next probes must show that the service works."""
    seconds = MIN_TICKET_SECONDS + truth.seconds_to_page(service, cut.at) + service.every
    by = ticket_delivered_by(truth, destination, truth.after(cut.at, seconds))
    is_excused = truth.outages(service, by) or truth.acts(("silence", "restore", *CANARY_ABSENCES), cut.at, by)
    is_told = any(service.name in each.failing for each in truth.messages[destination.name] if each.at <= by)
    if destination.takes_tickets and by < min(cut.end, truth.world.seconds) and not is_excused and not is_told:
        yield Violation(by, "ticket", f"one location cannot reach {service.name}, and {destination.name} has no ticket")
