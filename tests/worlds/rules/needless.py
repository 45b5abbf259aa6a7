"""The third promise: no page or reminder is needless, and only a crash or a lost response repeats a message."""

import re
from collections.abc import Iterator
from math import inf

from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.messages import Message
from tests.worlds.rules.reach import surely_explains
from tests.worlds.rules.truth import (
    CANARY_ABSENCES,
    CANARY_PAUSES,
    ENGINE_RESTARTS,
    RETURN,
    SLACK,
    STAYS_DOWN,
    Truth,
    Violation,
)
from tests.worlds.world import ABSENCES, CLOCK_STEPS, FALLBACK_SECONDS, MUTES, RELOADS, Destination, Event, Service

SAYS_WHY = re.compile(r"escalat|nobody (has )?ack|not acknowledged|unacknowledged", re.IGNORECASE)
TOGETHER_SECONDS = 8.0
"""Outages share a page if they began within ten seconds of each other. This leaves room for rounding."""
NEVER_SENT = ("not_theirs", "muted", "blip", "acknowledged", "return")
"""Faults that no right message comes near. They are tested where a message was withheld, not where one was sent."""


def needless_page(truth: Truth, destination: Destination, message: Message) -> Iterator[Violation]:
    """A page or a reminder is needless if it is so for every service that it names."""
    if message.kind not in ("page", "reminder") or message.is_ticket or message.is_vague:
        return
    faults = {
        name: _Call(truth, destination, truth.services[name], message).fault() for name in sorted(message.failing)
    }
    if message.kind == "reminder" and not faults:
        faults = dict.fromkeys(sorted(message.recovered), "recovered")
    if faults and all(faults.values()):
        service = min(faults, key=lambda name: faults[name] in ("blip", "not_theirs"))  # these may be only mentioned
        listed = ", ".join(f"{name} ({fault})" for name, fault in faults.items())
        text = f"{destination.name} is woken for {listed}"
        yield Violation(message.at, f"needless_{faults[service]}", text, service, destination.name)


def unexplained_escalation(truth: Truth, destination: Destination, message: Message) -> list[Violation]:
    """The first message to somebody outside a service's team says why they get it."""
    if message.kind != "page" or message.is_ticket or message.is_vague:
        return []
    first = next(each for each in truth.messages[destination.name] if each.incident == message.incident)
    is_escalated = any(destination.name in truth.world.escalations(truth.services[name]) for name in message.failing)
    if message is not first or not is_escalated:
        return []
    text = f"{destination.name} is not told that nobody has acknowledged"
    return truth.check(SAYS_WHY.search(message.text), Violation(message.at, "escalation_says_why", text))


def not_escalated(truth: Truth, destination: Destination, message: Message) -> list[Violation]:
    """A team without services hears only of incidents in which a service was escalated to it."""
    world = truth.world
    if not world.team(destination.team) or any(map(destination.serves, world.services)):
        return []
    # If a team's only destination is broken, somebody else must hear of that. ``broken_destinations`` judges it.
    if "destination" in message.incident:
        return []
    first = next(each for each in truth.messages[destination.name] if each.key == message.key)
    is_escalated = any(destination.name in world.escalations(truth.services[name]) for name in first.failing)
    violation = Violation(message.at, "not_escalated", f"{destination.team} owns nothing, but {message}")
    return truth.check(is_escalated and not first.is_ticket, violation)


def duplicate(truth: Truth, message: Message, earlier: list[Message]) -> list[Violation]:
    """The same news comes twice only if fivenines cannot know that it has arrived."""
    if not message.identity:
        return []
    same = [each for each in earlier if each.identity == message.identity]
    violation = Violation(message.at, "duplicate", f"{message.destination} gets the same message again")
    return truth.check(not same or truth.may_be_sent_again(same[-1]), violation)


def count_withheld_pages(truth: Truth) -> None:
    """Count the outages that would have woken somebody, but for one of the rules in ``NEVER_SENT``."""
    for service in truth.world.services:
        for outage in truth.outages(service):
            due_at = truth.page_due(service, outage.at)
            end = min(outage.end, truth.world.seconds)
            waits = [service.remind or inf, *truth.world.escalations(service).values()]
            next_call_at = due_at + min(waits)
            failures = sum(outage.at <= hit.at < end for hit in truth.hits(service))
            has_others = any(each.team and not each.serves(service) for each in truth.world.destinations)
            withheld = {
                "not_theirs": due_at < end and has_others,
                "muted": due_at < end and truth.is_surely_muted(service, outage.at, due_at),
                "blip": failures > 1 and outage.seconds < (service.page_after or 3),
                "acknowledged": next_call_at < end and truth.is_surely_acknowledged(service, outage, next_call_at),
                "return": due_at < end and truth.may_be_return(service, outage),
            }
            truth.tested.update(f"needless_{fault}" for fault in NEVER_SENT if withheld[fault])


class _Call:
    """A page or a reminder, as far as it is about one service.

    Each ``_is_`` method returns whether the message has one fault, or None if the story leaves that open.
    """

    def __init__(self, truth: Truth, destination: Destination, service: Service, message: Message) -> None:
        self.truth, self.destination, self.service, self.message = truth, destination, service, message
        self.decided_at = truth.decided_from(message)
        self.outages = truth.outages(service, message.at)
        self.escalation_wait = truth.world.escalations(service).get(destination.name)

    def fault(self) -> str | None:
        """Return why this service is no reason for the message, or None if it may be one."""
        truth, service, message = self.truth, self.service, self.message
        if not truth.may_concern(self.destination, service, message.at):
            return "not_theirs"
        if truth.is_surely_muted(service, self.decided_at, message.at) or self._was_muted_throughout():
            return "muted"
        if not truth.may_have_paged(service, message):
            return "blip"
        if not self.outages or self._may_have_started_over():
            return None
        if self._is_short_return():
            return "return"
        tests = {"reminder": self._is_early_reminder, "recovered": self._is_recovered}
        if self._is_about_latest_outage():
            tests |= {"early": self._is_early_escalation, "fallback": self._is_needless_fallback}
            tests |= {"repeated": self._is_repeated, "separate": self._is_separate}
        for fault, test in tests.items():
            has_fault = test()
            if has_fault is not None:
                truth.tested[f"needless_{fault}"] += 1
            if has_fault:
                return fault
        return "acknowledged" if self._is_about_latest_outage() and self._is_acknowledged() else None

    @property
    def _outage(self) -> Event:
        return self.outages[-1]

    def _was_muted_throughout(self) -> bool:
        """Return whether the only outage of a service with checks began and ended in one mute."""
        if len(self.outages) != 1 or self.truth.acts(("restore", *CLOCK_STEPS), until=self.message.at):
            return False
        return self.truth.is_muted_from_start(self.service, self._outage, self._outage.end)

    def _may_have_started_over(self) -> bool:
        """Return whether a restore or an operator may have made fivenines take this outage for a new one."""
        truth, until = self.truth, self.message.at
        since = truth.began_at(self.service, self._outage, is_held=True)
        is_restored = truth.acts(("restore",), until=until) and (
            len(self.outages) > 1 or truth.acts(("restore",), since, until)
        )
        if truth.allows(Allowance.RESTORE_FORGETS, is_restored):
            return True
        return truth.allows(Allowance.RESOLVED_BY_HAND, truth.acts_on(self.service, "resolve", until=until))

    def _is_about_latest_outage(self) -> bool:
        """Return whether every earlier outage was surely over before the message was decided."""
        if len(self.outages) == 1:
            return True
        is_apart = self.truth.began_at(self.service, self._outage, is_held=True) == self._outage.at
        return is_apart and self._outage.at <= self.decided_at

    def _has_expired(self) -> bool:
        messages = self.truth.messages[self.destination.name]
        has_expired = any(each.kind == "expired" and each.at <= self.message.at for each in messages)
        return self.truth.allows(Allowance.EXPIRED_ALERT, has_expired)

    def _earlier(self, service: Service, since: float) -> list[Message]:
        """Return the earlier messages in which the destination read that a service fails."""
        naming = self.truth.naming(self.destination, service, since, self.message.at)
        return [each for each in naming if each is not self.message and not each.is_vague]

    def _is_short_return(self) -> bool:
        """A chat is paged for a service that has come back, before it has stayed down."""
        truth, service, page = self.truth, self.service, self.message
        is_plain = page.kind == "page" and "intermittent" not in page.text and not service.needs
        is_prompt = self.decided_at >= page.at - SLACK - 0.01 and not truth.mutes(service)
        if self.destination.is_pager or not (is_plain and is_prompt and self.destination.serves(service)):
            return False
        return len(self.outages) > 1 and any(
            belief.first.kind == "page"
            and belief.first.failing == {service.name}
            and page.at - RETURN + SLACK < truth.decided_from(belief.ending)
            and all(
                page.at < each.at + STAYS_DOWN
                for each in truth.outages(service)
                if each.end > truth.decided_from(belief.ending)
            )
            for belief in truth.beliefs[self.destination.name]
            if belief.until < page.at
        )

    def _is_early_reminder(self) -> bool | None:
        """A reminder comes sooner than ``remind`` after the last one or the page, or although they are turned off."""
        truth, service = self.truth, self.service
        if self.message.kind != "reminder":
            return None
        if service.remind is None:
            return True
        if truth.allows(Allowance.TIMER_STARTS_AGAIN, truth.acts(CLOCK_STEPS, until=self.message.at)):
            return None
        calls = [
            each
            for each in self._earlier(service, 0.0)
            if each.incident == self.message.incident and not truth.may_be_sent_again(each)
            if each.kind == "reminder" or (each.kind == "page" and each.failing == {service.name})
        ]
        last_call_at = max(map(truth.decided_from, calls), default=-inf)
        return self.message.at < last_call_at + service.remind if calls else None

    def _is_recovered(self) -> bool | None:
        """A reminder or an escalation comes although every location has seen the service work again."""
        truth, service = self.truth, self.service
        is_follow_up = self.message.kind == "reminder" or (self.escalation_wait and not self._earlier(service, 0.0))
        if not is_follow_up or service.is_job or truth.world.happenings(("cut",), service.name):
            return None
        if truth.acts((*CANARY_ABSENCES, *CANARY_PAUSES, *CLOCK_STEPS), self._outage.end, self.message.at):
            return None
        if truth.allows(Allowance.INTERMITTENT, truth.may_be_intermittent(service, self.message.at)):
            return None
        good = [hit for hit in truth.record.hits if hit.service == service.name and self._outage.end <= hit.at]
        checks = {(hit.location, hit.target) for hit in good if hit.at + service.within < self.decided_at}
        return len(checks) == truth.world.locations * len(service.targets)

    def _is_early_escalation(self) -> bool | None:
        """An escalation comes before its wait, which counts from the incident's first page."""
        truth, page = self.truth, self.message
        if not self.escalation_wait or page.kind != "page":
            return None
        messages = [each for own in truth.messages.values() for each in own if each.incident == page.incident]
        named = {name for each in messages for name in each.failing}
        paged_from = min(event.at for event in truth.world.events if event.subject in named)
        pages = [each for each in messages if each.kind == "page" and each.destination != self.destination.name]
        if pages and not any(event.kind in ABSENCES and event.at < page.at for event in truth.world.events):
            paged_from = min(map(truth.decided_from, pages))
        steps = [event.seconds for event in truth.world.happenings(("clock_ahead",), "") if event.at < page.at]
        if truth.allows(Allowance.TIMER_STARTS_AGAIN, steps and truth.acts(ENGINE_RESTARTS, until=page.at)):
            paged_from -= sum(steps)
        return page.at < paged_from + self.escalation_wait

    def _is_needless_fallback(self) -> bool | None:
        """A fallback is paged before the page has waited for long enough, or after its own destination took it."""
        truth, page, service = self.truth, self.message, self.service
        if (
            page.kind != "page"
            or self.destination.serves(service)
            or self.escalation_wait
            or self._earlier(service, 0.0)
        ):
            return None
        for original in truth.world.destinations:
            if original.fallback != self.destination.name or not truth.may_concern(original, service, page.at):
                continue
            for absence in truth.world.happenings(ABSENCES, original.name):
                wait = 0 if absence.kind == "404" else FALLBACK_SECONDS
                # A page may have waited in a digest before the destination went away.
                waiting_from = max(self._outage.at, absence.at - 2 * original.group_seconds)
                has_waited = waiting_from + wait <= page.at + Allowance.ROUNDING.seconds
                is_behind = len(self.outages) > 1 or len(page.failing) > 1 or service.needs  # an older message waits
                back_at = truth.delivered_by(original, absence.end)
                if (has_waited or is_behind) and page.at <= truth.delivered_by(self.destination, back_at):
                    return False
        return True

    def _is_repeated(self) -> bool | None:
        """The destination has had a page for this outage, and there is no reason for another."""
        truth, service, page = self.truth, self.service, self.message
        if page.kind != "page" or self._has_expired():
            return None
        due_at = truth.page_due(service, self._outage.at)
        counted_from = self._outage.at
        if truth.may_be_return(service, self._outage):  # a fallback is paged for a return, and again if it stays down
            counted_from = truth.page_due(service, self._outage.at, STAYS_DOWN)
        return any(
            each.kind == "page"
            and (len(self.outages) == 1 or counted_from <= truth.decided_from(each))
            and (
                len(each.failing) == 1
                or each.failing == page.failing
                or (due_at < each.at and self.destination.serves(service) and not service.needs)
            )
            and not truth.may_be_sent_again(each)
            and not truth.mutes(service, truth.decided_from(each), page.at)
            and not self._was_taken_without_this_service(each)
            and not self._has_got_worse_since(each)
            and not self._has_outlasted_what_was_acknowledged(each)
            for each in self._earlier(service, self._outage.at)
        )

    def _has_outlasted_what_was_acknowledged(self, earlier: Message) -> bool:
        """Return whether an earlier page may have been acknowledged in a needed service's outage, which is over."""
        truth, service, page = self.truth, self.service, self.message
        # The page for that is escalated like any other, also if another service's escalation has just listed this one.
        since = self._outage.at if self.escalation_wait else truth.decided_from(earlier)
        acts = truth.acts(("acknowledge", "acknowledge_in_pager"), since, page.at)
        is_acknowledged = any(service.name in act.services | act.others for act in acts)
        if not is_acknowledged and not self.destination.is_pager:  # a pager reports that late, or never
            return False
        outages = [each for needed in truth.needed_by(service) for each in truth.outages(needed, page.at)]
        return any(self._outage.at < each.end < page.at for each in outages)

    def _has_got_worse_since(self, earlier: Message) -> bool:
        """Return whether a further check has been down everywhere for ``page_after`` since an earlier page."""
        truth, service = self.truth, self.service
        wait = (service.page_after or 3) - Allowance.ROUNDING.seconds
        worsenings = truth.worsenings(service, self.message.at - wait)
        # The page for that is escalated like any other, also to somebody who has had the earlier page late.
        if self.escalation_wait:
            return any(worse.at + self.escalation_wait <= self.message.at for worse in worsenings)
        return any(truth.decided_from(earlier) < worse.at + wait - SLACK for worse in worsenings)

    def _was_taken_without_this_service(self, earlier: Message) -> bool:
        """Return whether an escalation was acknowledged only for another service, so that this one escalates by itself."""
        acts = self.truth.acts(("acknowledge",), earlier.at, self.message.at)
        taken = {name for act in acts for name in act.services | act.others}
        return bool(self.escalation_wait and taken & earlier.failing) and self.service.name not in taken

    def _is_separate(self) -> bool | None:
        """One cause is one page: the destination has the page of a service that fails together with this one."""
        truth, service, page = self.truth, self.service, self.message
        if page.kind != "page" or not self.destination.serves(service) or len(self.outages) > 1 or self._has_expired():
            return None
        if truth.acts((*CANARY_ABSENCES, *CANARY_PAUSES, *CLOCK_STEPS, "add", "remove", "resolve"), until=page.at):
            return None
        is_repeated_after_mute = self._earlier(service, 0.0) and truth.mutes(service)
        if is_repeated_after_mute or any(event.kind == "cut" for event in truth.world.events):
            return None
        verdicts = []
        for other in truth.world.services:
            outages = truth.outages(other, page.at)
            if other is service or len(outages) != 1 or outages[0].end < page.at or not self.destination.serves(other):
                continue
            if other.is_job or any(truth.edits(each, kind) for each in (service, other) for kind in RELOADS):
                continue
            pages = [each for each in self._earlier(other, 0.0) if each.kind == "page" and each.is_answered]
            if released_at := self._released_with(other, outages[0]):
                verdicts.append(any(released_at <= each.at < page.at and len(each.failing) == 1 for each in pages))
            elif not truth.mutes(other) and not truth.mutes(service):
                pages = [each for each in pages if each.at < self.decided_at and not truth.may_be_sent_again(each)]
                if other in truth.needed_by(service):
                    if surely_explains(truth, other, self._outage.at, page.at):
                        verdicts.append(any(each.failing == {other.name} for each in pages))
                elif self._began_with(other):
                    first_failure_at = self._first_failure_at(service)
                    verdicts.append(any(first_failure_at < truth.decided_from(each) for each in pages))
        return any(verdicts) if verdicts else None

    def _released_with(self, other: Service, outage: Event) -> float | None:
        """Return the end of a mute that has held back both services' pages, if one of them needs the other."""
        truth, service = self.truth, self.service
        if other not in truth.needed_by(service) and service not in truth.needed_by(other):
            return None
        began_at = min(outage.at, self._outage.at)
        due_at = max(truth.page_due(other, outage.at), truth.page_due(service, self._outage.at))
        for mute in truth.acts(MUTES, due_at, began_at):
            is_on_both = all(truth.is_surely_muted(each, mute.end - 3, mute.end - 2) for each in (service, other))
            if is_on_both and mute.end < self.message.at:
                return mute.end
        return None

    def _began_with(self, other: Service) -> bool:
        """Return whether only these two services have failed so far, and their first failures came within seconds."""
        truth = self.truth
        failed = [each for each in truth.world.services if truth.outages(each, self.message.at)]
        if len(failed) > 2 or truth.world.locations > 1 or self.service.is_job or truth.acts(("acknowledge",)):
            return False
        return abs(self._first_failure_at(self.service) - self._first_failure_at(other)) <= TOGETHER_SECONDS

    def _first_failure_at(self, service: Service) -> float:
        failures = (hit.at for hit in self.truth.record.hits if hit.service == service.name and hit.answer != "ok")
        return min(failures, default=inf)

    def _is_acknowledged(self) -> bool:
        """A reminder or an escalation comes after the service's own team has acknowledged its page."""
        if self.message.kind == "page" and not self.escalation_wait:
            return False
        is_acknowledged = self.truth.is_surely_acknowledged(self.service, self._outage, self.decided_at)
        return is_acknowledged and not self._has_expired()
