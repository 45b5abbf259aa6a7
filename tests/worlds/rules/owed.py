"""The first and fourth promise: what each destination is owed for each outage, whatever other services do.

A message is demanded only if the outage has lasted for all the time that the promise allows, and still lasts.
"""

from collections.abc import Iterator
from dataclasses import replace
from math import inf
from typing import NamedTuple

from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.messages import Message
from tests.worlds.rules.reach import may_explain
from tests.worlds.rules.truth import PAGE_AGAIN, SLACK, STAYS_DOWN, Truth, Violation
from tests.worlds.world import ABSENCES, FALLBACK_SECONDS, MUTES, Destination, Event, Service


class Excuse(NamedTuple):
    """A time in which no page is owed. ``kind`` is that of the act behind it, or ``needs``."""

    since: float
    until: float
    kind: str


class Spell(NamedTuple):
    """A part of an outage in which nothing excuses a destination's page. ``follows`` is the kind of excuse before it."""

    since: float
    until: float
    follows: str


def missing_messages(truth: Truth) -> Iterator[Violation]:
    """Yield a violation for each message that was owed and did not come."""
    for service in truth.world.services:
        for destination in truth.own_destinations(service):
            for outage in truth.outages(service):
                yield from _OwedMessages(truth, service, outage, destination).violations()


class _OwedMessages:
    """What one of a service's destinations must get for one outage."""

    def __init__(self, truth: Truth, service: Service, outage: Event, destination: Destination) -> None:
        self.truth, self.service, self.outage, self.destination = truth, service, outage, destination
        self.began_at = truth.began_at(service, outage, is_held=True)
        self.is_return = truth.may_be_return(service, outage)

    def violations(self) -> Iterator[Violation]:
        """Yield what is missing."""
        truth, service = self.truth, self.service
        for spell in self._spells(self._excuses()):
            yield from self._named(spell, truth.page_due(service, spell.since))
        for spell in self._spells(self._excuses() + self._times_as_follower()):
            due_at = truth.page_due(service, spell.since)
            seen_due_at = inf if spell.follows else truth.due_once_seen(service, self.outage)
            rule = "paged_beyond_needs" if self._is_beyond_reach(due_at) else "paged"
            if missing := self._paged(spell, due_at, rule) or self._paged(spell, seen_due_at, "paged_once_seen"):
                yield from missing  # everything else would only repeat this
                continue
            due_at = min(due_at, seen_due_at)
            stays_down_at = truth.page_due(service, spell.since, STAYS_DOWN)
            yield from self._paged_after_mute(spell, due_at)
            yield from self._paged_after_resolve(spell, due_at)
            yield from self._paged_after_restore(spell, due_at)
            yield from self._paged_when_worse(spell, due_at)
            yield from self._stays_down(spell, stays_down_at)
            yield from self._fallback(spell, due_at)
            yield from self._fallback_after_recovery(spell, due_at)
            yield from self._escalation(spell, stays_down_at if self.is_return else due_at)
            yield from self._reminders(spell, due_at)
            yield from self._acknowledgement(spell)

    # --- When a page is owed ---

    def _excuses(self) -> list[Excuse]:
        truth = self.truth
        acts = [*truth.mutes(self.service), *truth.acts_on(self.service, "resolve"), *truth.acts(("restore",))]
        excuses = [Excuse(act.at, act.end, act.kind) for act in acts]
        # Resolving gives up a stuck run. With run ids, the job's other runs go on succeeding.
        if self.outage.kind == "stuck" and self.service.has_run_ids:
            excuses += [Excuse(act.at, inf, act.kind) for act in truth.acts_on(self.service, "resolve", self.outage.at)]
        return excuses

    def _times_as_follower(self) -> list[Excuse]:
        """Return the times in which this destination has the page for a needed service, or that page is on its way."""
        truth, excuses = self.truth, []
        for needed in truth.needed_by(self.service):
            for outage in self._explaining_outages(needed):
                until = truth.after(outage.end, truth.seconds_to_recover(needed))
                since = self._told_from(needed, outage, until)
                if truth.allows(Allowance.FOLLOWER, since < until):
                    excuses.append(Excuse(since, until, "needs"))
                    # A backup may bring that outage back until the next probe.
                    for restore in truth.acts(("restore",), outage.end):
                        until = truth.after(restore.end, truth.seconds_to_recover(needed))
                        excuses.append(Excuse(restore.at, until, "needs"))
        return excuses

    def _explaining_outages(self, needed: Service) -> Iterator[Event]:
        """Yield a needed service's outages, as far as they may explain this one."""
        for outage in self.truth.outages(needed):
            for since, until in may_explain(self.truth, needed, outage, self.service, self.began_at):
                yield replace(outage, at=since, seconds=until - since)

    def _is_beyond_reach(self, at: float) -> bool:
        """Return whether a needed service is down at this time, but too narrowly or since too long to explain this one."""
        return any(
            any(each.at < at < each.end for each in self.truth.outages(needed))
            and not any(each.at < at < each.end for each in self._explaining_outages(needed))
            for needed in self.truth.needed_by(self.service)
        )

    def _told_from(self, needed: Service, outage: Event, until: float) -> float:
        """Return the earliest time at which fivenines may have told this destination of an outage, or infinity."""
        truth = self.truth
        was_away = any(each.at < until for each in truth.world.happenings(ABSENCES, self.destination.name))
        if truth.believes(self.destination, needed, outage.at):
            return outage.at
        if was_away and truth.may_concern(self.destination, needed, until):
            return outage.at
        messages = truth.naming(self.destination, needed, outage.at, truth.delivered_by(self.destination, until))
        return max(outage.at, min(map(truth.decided_from, messages), default=inf))

    def _spells(self, excuses: list[Excuse]) -> Iterator[Spell]:
        since, follows = self.outage.at, ""
        end = min(self.outage.end, self.truth.world.seconds)
        for excuse in sorted(excuses):
            if since < min(excuse.since, end):
                yield Spell(since, min(excuse.since, end), follows)
            if excuse.until >= since:
                since, follows = excuse.until, excuse.kind
        if since < end:
            yield Spell(since, end, follows)

    # --- What the destination has ---

    def _demand(
        self, has_come: object, rule: str, by: float, what: str, destination: Destination | None = None
    ) -> list[Violation]:
        name = (destination or self.destination).name
        text = f"{self.service.name} is down since {self.outage.at:.1f} s, and {name} has had no {what}"
        return self.truth.check(has_come, Violation(by, rule, text, self.service.name, name))

    def _naming(self, since: float, until: float) -> list[Message]:
        return self.truth.naming(self.destination, self.service, since, until)

    def _is_acknowledged(self, since: float, until: float) -> bool:
        return bool(self.truth.acknowledgements(self.service, since, until))

    def _may_be_left_out(self, destination: Destination, until: float) -> bool:
        """Return whether a pager may have the page of a needed service only, because one of the two is a job."""
        truth = self.truth
        needed = truth.needed_by(self.service)
        has_job = any(each.is_job for each in (self.service, *needed))
        has_cause = any(truth.naming(destination, each, 0.0, until) for each in needed)
        return truth.allows(Allowance.FOLLOWER_IN_OWN_INCIDENT, destination.is_pager and has_job and has_cause)

    def _wakes(self, message: Message) -> bool:
        """Return whether a message is a page, or adds to one that came after the service was last seen healthy."""
        seen_from = self.truth.began_at(self.service, self.outage, is_held=False)
        pages = [each for each in self.truth.messages[self.destination.name] if each.kind == "page"]
        is_late = any(act.incident == message.incident for act in self.truth.acts(("acknowledge",), until=seen_from))
        earliest = seen_from - (0 if is_late else min(self.service.every, STAYS_DOWN) + SLACK)
        return any(page.incident == message.incident and earliest <= page.at <= message.at for page in pages)

    def _is_in_page_since(self, message: Message, since: float) -> bool:
        """Return whether a message is a page, or adds to one that came at ``since`` or later."""
        pages = [each for each in self.truth.messages[self.destination.name] if each.kind == "page"]
        return any(page.key == message.key and since <= page.at <= message.at for page in pages)

    # --- Pages ---

    def _named(self, spell: Spell, due_at: float) -> list[Violation]:
        """A chat hears of a follower, and a webhook that was away hears of an outage that is over."""
        truth = self.truth
        by = truth.delivered_by(self.destination, due_at)
        is_follower = by < spell.until and not self.destination.is_pager and self._times_as_follower()
        is_over = self.destination.kind == "webhook" and due_at < spell.until <= by < truth.world.seconds
        if not (is_follower or is_over):
            return []
        if truth.allows(Allowance.RESTORE_FORGETS, truth.acts(("restore",), spell.since, by)):
            return []
        return self._demand(self._naming(self.began_at, by), "paged", by, "word of it")

    def _paged(self, spell: Spell, due_at: float, rule: str) -> list[Violation]:
        truth = self.truth
        by = truth.delivered_by(self.destination, due_at)
        if by >= spell.until:
            return []
        is_paged = any(
            self._wakes(message) or truth.allows(Allowance.RETURN_IS_AN_UPDATE, self.is_return)
            for belief in truth.beliefs[self.destination.name]
            if belief.service == self.service.name and belief.until > by - 1
            for message in self._naming(max(belief.first.at, self.began_at), by)
        )
        return self._demand(is_paged, rule, by, "page for it")

    def _paged_after_mute(self, spell: Spell, due_at: float) -> list[Violation]:
        """The end of a silence or a window pages, also a second time, unless somebody has acknowledged."""
        truth = self.truth
        by = truth.delivered_by(self.destination, due_at)
        if spell.follows not in MUTES or by >= spell.until or self.is_return:
            return []
        earlier = self._naming(self.outage.at, spell.since - 1)
        is_first = not earlier and not self.service.needs
        had_paged = any(each.kind == "page" and len(each.failing) == 1 for each in earlier)
        was_muted = any(
            self.service.name in act.services for act in truth.acts(MUTES, spell.since - 1, spell.since - 3)
        ) and truth.is_surely_muted(self.service, spell.since - 3, spell.since - 2)
        if not (was_muted and (is_first or had_paged)) or self._is_acknowledged(self.began_at, by):
            return []
        later = self._naming(spell.since - 1, by)
        is_paged = any(
            self._is_in_page_since(each, spell.since - 1) or (is_first and self._wakes(each)) for each in later
        )
        return self._demand(is_paged, f"paged_after_{spell.follows}", by, f"page after the {spell.follows}")

    def _paged_after_resolve(self, spell: Spell, due_at: float) -> list[Violation]:
        """A service that is resolved by hand while it is down pages as a new outage, and not as a return."""
        truth = self.truth
        by = truth.delivered_by(self.destination, due_at)
        if spell.follows != "resolve" or by >= spell.until or self.is_return:
            return []
        resolved = {act.incident for act in truth.acts(("resolve",), spell.since, spell.since)}
        later = self._naming(spell.since, by)
        is_paged = any(self._is_in_page_since(each, spell.since) or each.incident not in resolved for each in later)
        return self._demand(is_paged, "paged_after_resolve", by, "page after it was resolved by hand")

    def _paged_after_restore(self, spell: Spell, due_at: float) -> list[Violation]:
        """An acknowledgement in a backup may be about another outage, so a restore pages again."""
        truth, service = self.truth, self.service
        by = truth.delivered_by(self.destination, due_at)
        if spell.follows != "restore" or by >= spell.until or self._is_acknowledged(spell.since, by):
            return []
        was_acknowledged = any(
            backup.at < outage.end
            and truth.is_surely_acknowledged(service, outage, backup.at - 1)
            and not truth.acts_on(service, "resolve", outage.at, backup.at)
            for backup in truth.acts(("backup",), until=spell.since)[-1:]
            for outage in truth.outages(service, backup.at)
        )
        if not was_acknowledged:
            return []
        is_paged = any(each.kind == "page" for each in self._naming(spell.since - 1, by))
        return self._demand(is_paged, "paged_after_restore", by, "page after the restore")

    def _paged_when_worse(self, spell: Spell, due_at: float) -> Iterator[Violation]:
        """A check that goes down everywhere after the page pages again, unless somebody acknowledges after that."""
        truth, service = self.truth, self.service
        if self.is_return or service.needs:
            return
        for worse in truth.worsenings(service, spell.until):
            has_worked_since_page = due_at + service.every < worse.at
            if not has_worked_since_page:
                continue
            # The addresses that failed first are probed again only after an interval.
            again_at = truth.page_due(service, worse.at, service.every)
            if not truth.is_surely_acknowledged(service, self.outage, worse.at - 1):
                again_at = max(again_at, truth.timer(due_at, PAGE_AGAIN))
            by = truth.delivered_by(self.destination, again_at)
            until = min(spell.until, worse.end)
            if by < until and not self._is_acknowledged(truth.first_sign_of(service, worse), by):
                pages = [each for each in self._naming(worse.at, by) if each.kind == "page"]
                yield from self._demand(pages, "paged_when_worse", by, "page since it has got worse")
                for page in pages[-1:]:
                    yield from self._escalation_of(page, until)

    def _stays_down(self, spell: Spell, due_at: float) -> list[Violation]:
        truth = self.truth
        by = truth.delivered_by(self.destination, due_at)
        since = truth.began_at(self.service, self.outage, is_held=False)
        if not self.is_return or by >= spell.until or self._is_acknowledged(since, by):
            return []
        if truth.allows(Allowance.RESTORE_FORGETS, truth.acts(("restore",), since, by)):
            return []
        is_paged = any(map(self._wakes, self._naming(since, by)))
        return self._demand(is_paged, "stays_down", by, "page, although this return has lasted")

    # --- What follows a page ---

    def _fallback(self, spell: Spell, due_at: float) -> Iterator[Violation]:
        """A page that its destination does not accept goes to the fallback: at once if it was rejected for good."""
        truth, destination = self.truth, self.destination
        if not destination.fallback:
            return
        fallback = truth.destinations[destination.fallback]
        for absence in truth.world.happenings(ABSENCES, destination.name):
            wait = 0 if absence.kind == "404" and absence.at <= self.outage.at - 1 else FALLBACK_SECONDS
            by = truth.delivered_by(fallback, truth.after(due_at, wait + 2 * destination.group_seconds))
            is_away = absence.at <= spell.since and by < absence.end
            if not is_away or by >= spell.until or self._is_acknowledged(self.began_at, by):
                continue
            if not self._may_be_left_out(fallback, by):
                since = self._news_since(spell)
                is_accepted = any(each.is_answered for each in self._naming(since, by))
                is_told = is_accepted or truth.naming(fallback, self.service, since, by)
                yield from self._demand(is_told, "fallback", by, f"page in place of {destination.name}", fallback)

    def _fallback_after_recovery(self, spell: Spell, due_at: float) -> Iterator[Violation]:
        """A fallback also hears of an outage that is over before the page has waited for long enough."""
        truth, destination, service = self.truth, self.destination, self.service
        is_plain = len(truth.outages(service)) == 1 and not service.needs and not self._excuses()
        if not (destination.fallback and is_plain) or due_at >= spell.until:
            return
        fallback = truth.destinations[destination.fallback]
        for absence in truth.world.happenings(ABSENCES, destination.name):
            by = truth.delivered_by(fallback, truth.after(due_at, FALLBACK_SECONDS + 2 * destination.group_seconds))
            is_away = absence.at <= spell.since and by < absence.end
            if is_away and spell.until <= by < truth.world.seconds and not self._is_acknowledged(self.began_at, by):
                messages = [each for each in truth.messages[fallback.name] if spell.since <= each.at <= by]
                is_told = any(service.name in each.text or each.is_vague for each in messages)
                yield from self._demand(is_told, "fallback", by, f"word in place of {destination.name}", fallback)

    def _news_since(self, spell: Spell) -> float:
        """Return the time before which no message can stand for this spell's page."""
        is_own_mute = any(self.service.name in act.services for act in self.truth.acts(MUTES, spell.since, spell.since))
        if (
            is_own_mute
            and not self.is_return
            and self.truth.is_surely_muted(self.service, spell.since - 3, spell.since - 2)
        ):
            return spell.since - 1
        return self.began_at

    def _escalation(self, spell: Spell, due_at: float) -> Iterator[Violation]:
        """Each step counts from the page. Nothing but an acknowledgement, a mute or a recovery holds it back."""
        truth = self.truth
        latest_page_at = truth.delivered_by(self.destination, due_at)
        pages = [each for each in self._naming(spell.since, latest_page_at) if self._is_own_page(each)]
        paged_at = pages[0].at if pages else latest_page_at
        answerable_from = self._answerable_from(latest_page_at)
        for name, wait in truth.world.escalations(self.service).items():
            target = truth.destinations[name]
            by = truth.delivered_by(target, truth.timer(paged_at, wait))
            if by >= spell.until or self._is_acknowledged(answerable_from, by):
                continue
            if not self._may_be_left_out(target, by):
                is_told = truth.naming(target, self.service, self.began_at, by)
                yield from self._demand(is_told, "escalation", by, "page, although nobody has acknowledged", target)

    def _escalation_of(self, message: Message, until: float) -> Iterator[Violation]:
        """The page for a worse outage is escalated anew, whatever was acknowledged or escalated before it."""
        truth = self.truth
        since = truth.decided_from(message)
        for name, wait in truth.world.escalations(self.service).items():
            target = truth.destinations[name]
            by = truth.delivered_by(target, truth.timer(message.at, wait))
            if by < until and not self._is_acknowledged(since, by):
                is_paged = any(each.kind == "page" for each in truth.naming(target, self.service, since, by))
                yield from self._demand(is_paged, "escalation", by, "new page, although nobody has answered", target)

    def _answerable_from(self, until: float) -> float:
        """Return the time from which an acknowledgement counts. It does not cover a later page."""
        if self.destination.is_pager:  # its "page" may be only the same alert, sent anew
            return self.began_at
        pages = [each for each in self._naming(self.outage.at, until) if self._is_own_page(each)]
        is_new_page = len(pages) == 1 and self.service.needs
        return self.truth.decided_from(pages[0]) if is_new_page else self.began_at

    def _is_own_page(self, message: Message) -> bool:
        """Return whether a message is surely this service's page, and not another's that names it early."""
        if message.kind != "page" or message.failing != {self.service.name}:
            return False
        # Until a return has stayed down, a page is a pager's first trigger, or a late one about the earlier outage.
        return not self.is_return or (not self.destination.is_pager and message.at >= self.outage.at + STAYS_DOWN)

    def _reminders(self, spell: Spell, due_at: float) -> Iterator[Violation]:
        """A chat is reminded one interval after the page and after each reminder. Pagers do that themselves."""
        if self.service.remind is None:
            return
        fallbacks = [each for each in self.truth.world.destinations if each.name == self.destination.fallback]
        for destination in (self.destination, *self._escalation_targets(), *fallbacks):
            if not destination.is_pager:
                yield from self._reminders_at(destination, spell, due_at)

    def _reminders_at(self, destination: Destination, spell: Spell, due_at: float) -> Iterator[Violation]:
        truth, service, calls = self.truth, self.service, ("page", "reminder")
        for last in truth.naming(destination, service, spell.since, spell.until):
            is_alone = len(last.failing) == 1
            is_own_call = is_alone or (destination is self.destination and not self.is_return)
            is_call = last.kind in calls or self._announces_return(last)
            if not is_call or last.is_vague or not is_own_call:
                continue
            # A restore may send the page of an earlier outage again.
            is_replayed = truth.acts(("restore",), last.at - SLACK, last.at) and truth.outages(service, self.outage.at)
            if truth.allows(Allowance.RESTORE_FORGETS, is_replayed):
                continue
            counted_from = last.at if is_alone else max(last.at, due_at)
            by = truth.delivered_by(destination, truth.timer(counted_from, service.remind))
            if by < spell.until and not self._is_acknowledged(self._latest_news_at(last.at), by):
                later = truth.naming(destination, service, last.at + 0.001, by)
                yield from self._demand(
                    any(each.kind in calls for each in later), "reminder", by, "reminder", destination
                )

    def _latest_news_at(self, until: float) -> float:
        """Return when the outage began, or last got worse and paged for that. That page ends an acknowledgement."""
        for worse in reversed(self.truth.worsenings(self.service, until)):
            pages = filter(self._is_own_page, self._naming(worse.at, until))
            if self.began_at < worse.at and any("worse" in page.text for page in pages):
                return worse.at
        return self.began_at

    def _announces_return(self, message: Message) -> bool:
        """Return whether a message is the first word of a return, after the destination has had the all-clear."""
        beliefs = self.truth.beliefs[self.destination.name]
        return self.is_return and not self.service.needs and any(each.first is message for each in beliefs)

    def _escalation_targets(self) -> list[Destination]:
        return [self.truth.destinations[name] for name in self.truth.world.escalations(self.service)]

    def _acknowledgement(self, spell: Spell) -> Iterator[Violation]:
        """Whoever was paged for an incident of one service hears that it is acknowledged. Alertmanager cannot."""
        truth = self.truth
        for act in truth.acts_on(self.service, "acknowledge", spell.since, spell.until)[:1]:
            known_at = truth.known_by(act)
            if not truth.is_surely_acknowledged(self.service, self.outage, known_at):
                continue
            for destination in (self.destination, *self._escalation_targets()):
                by = truth.delivered_by(destination, known_at)
                messages = [each for each in truth.messages[destination.name] if self.began_at <= each.at <= by]
                named = {name for each in messages if each.incident == act.incident for name in each.failing}
                was_paged = truth.naming(destination, self.service, self.outage.at, act.at - 1)
                is_alone = named == act.services | act.others == {self.service.name}
                if was_paged and is_alone and by < spell.until and destination.kind != "alertmanager":
                    is_told = any(
                        each.kind == "acknowledge" or "acknowledged by" in each.text.lower() for each in messages
                    )
                    yield from self._demand(is_told, "acknowledgement", by, "word of the acknowledgement", destination)
