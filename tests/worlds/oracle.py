"""Judge a record by the promises of paging. Nothing here knows how fivenines works inside.

1. A service that is down and not muted is paged at each of its destinations in time (``owed.py``).
2. An all-clear follows real recovery, and reaches everyone who was paged.
3. There is no page for a muted service or a blip, and news is repeated only after a crash or a lost response.
4. Nothing about one service prevents or delays a message about another. So every rule looks at one service.

``evidence.py`` and ``probes.py`` have the rules about the requests that services receive, and ``downtime.py``
those about the downtime that fivenines shows.
"""

import re
from collections.abc import Iterator

from tests.worlds.downtime import wrong_downtime
from tests.worlds.evidence import unproven_recovery
from tests.worlds.hours import ticket_out_of_hours
from tests.worlds.messages import Message
from tests.worlds.owed import unpaid
from tests.worlds.probes import wrong_probes
from tests.worlds.record import Record
from tests.worlds.truth import RETURN, SLACK, STAYS_DOWN, Belief, Truth, Violation
from tests.worlds.world import Destination, Event, Service

ALERT_LIFETIME = 240.0
"""Alertmanager drops an alert that it is not sent again for this long."""
SAYS_WHY = re.compile(r"escalat|nobody (has )?ack|not acknowledged|unacknowledged", re.IGNORECASE)


def judge(record: Record) -> list[Violation]:
    """Return the broken promises, earliest first."""
    truth = Truth(record)
    violations = [Violation(record.world.seconds, "no_exception", error) for error in record.errors[:1]]
    violations += [*unpaid(truth), *wrong_probes(truth), *wrong_downtime(truth)]
    for destination in record.world.destinations:
        for belief in truth.beliefs[destination.name]:
            if _is_paged_for(truth, destination, belief):
                violations += _false_all_clear(truth, destination, belief)
                violations += unproven_recovery(truth, destination, belief)
                violations += _missing_all_clear(truth, destination, belief)
        for number, message in enumerate(messages := truth.messages[destination.name]):
            violations += _needless_page(truth, destination, message)
            violations += _not_escalated(truth, destination, message)
            violations += ticket_out_of_hours(truth, destination, message)
            violations += _duplicate(truth, message, messages[:number])
            violations += _wrong_for_pager(truth, destination, message, messages[:number])
    return sorted(set(violations))


# --- All-clears ---


def _is_paged_for(truth: Truth, destination: Destination, belief: Belief) -> bool:
    """Return whether a service concerns a destination, and was not merely named to it as the cause of others."""
    service, first = truth.services[belief.service], belief.first
    is_cause = any(service in truth.needed_by(truth.services[name]) for name in first.failing)
    is_own = destination.serves(service) or (len(first.failing) == 1 and not is_cause)
    return is_own and not first.is_vague


def _was_due(truth: Truth, belief: Belief, outage: Event, by: float) -> bool:
    """Return whether a service has paged by then. One that is only named early, beside others, may never do so."""
    service = truth.services[belief.service]
    due_at = truth.after(outage.at, truth.seconds_to_page(service, outage.at))
    is_held_back = truth.acts_on(service, "silence", outage.at, due_at) or (service.is_job and service.needs)
    is_alone = belief.first.kind == "page" and len(belief.first.failing) == 1
    return is_alone or (due_at < min(by, outage.end) and not is_held_back)


def _false_all_clear(truth: Truth, destination: Destination, belief: Belief) -> Iterator[Violation]:
    service, ending = truth.services[belief.service], belief.ending
    if ending is None or ending.is_vague or (ending.kind == "expired" and _was_away(truth, destination, ending.at)):
        return
    decided_at = truth.decided_from(ending)
    for outage in truth.outages(service, belief.last.at)[-1:]:
        is_seen = truth.after(outage.at, truth.seconds_to_page(service, outage.at)) < decided_at
        is_down = ending.at < outage.end and _was_due(truth, belief, outage, decided_at)
        is_down = is_down and (is_seen or outage is truth.outages(service)[0])
        is_by_hand = truth.acts_on(service, "resolve", outage.at, ending.at)
        is_renewed = truth.believes(destination, service, truth.delivered_by(destination, ending.at))
        is_renewed = is_renewed or truth.naming(
            destination, service, ending.at, truth.delivered_by(destination, ending.at)
        )
        is_renewed = is_renewed or any(
            (each.kind, each.key) == ("page", ending.key) and ending.at <= each.at <= ending.at + SLACK
            for each in truth.messages[destination.name]
        )
        is_cut_short = truth.delivered_by(destination, ending.at) > min(outage.end, truth.world.seconds)
        # A pager's alert ends with the outages that paged. One that was muted from its start is not among them.
        is_untold = truth.acts(("restore",), outage.at, ending.at) or truth.is_surely_muted(
            service, outage.at, ending.at
        )
        if is_down and not (is_by_hand or (destination.is_pager and (is_untold or is_renewed or is_cut_short))):
            yield Violation(ending.at, "false_all_clear", f"{destination.name} is told that {service.name} is back")


def _was_away(truth: Truth, destination: Destination, at: float) -> bool:
    return truth.after(at - ALERT_LIFETIME, ALERT_LIFETIME, destination) > at + SLACK + 0.01


def _missing_all_clear(truth: Truth, destination: Destination, belief: Belief) -> Iterator[Violation]:
    """A chat hears of each recovery, and a pager's alert ends with the last of the services that concern it."""
    service, first = truth.services[belief.service], belief.first
    is_forgotten = any(
        truth.acts(("backup",), until=belief.last.at + SLACK) for _ in truth.acts(("restore",), first.at)
    )
    if is_forgotten or "intermittent" in first.text + belief.last.text:  # chronic failures end after an hour or more
        return
    sharing = [
        each for each in truth.beliefs[destination.name] if each.first.key == first.key and each.until == belief.until
    ]
    services = [truth.services[each.service] for each in (sharing if destination.is_pager else [belief])]
    services += _held_in_alert(truth, destination, belief) if destination.is_pager else []
    services = [each for each in services if truth.may_concern(destination, each, belief.until)]
    outages = [
        (each, outage)
        for each in services
        for outage in truth.outages(each) + truth.world.happenings(("cut",), each.name)
    ]
    # A backup brings back an alert without the results that ended it, so its recovery must be seen again.
    restores = truth.acts(("restore",), first.at - SLACK, first.at)
    over_at = truth.after(first.at, truth.seconds_to_recover(service)) if restores else first.at
    for each, outage in sorted(outages, key=lambda pair: pair[1].at):
        if outage.at <= truth.delivered_by(destination, over_at):
            over_at = max(over_at, truth.recovered_by(each, outage, is_held=True))
    by = truth.delivered_by(destination, truth.after(over_at, 0.0 if destination.is_pager else 10.0))
    is_owed = destination.is_pager or any(
        _was_due(truth, belief, each, by) for each in truth.outages(service, first.at)[-1:]
    )
    if is_owed and by < min(belief.until, truth.world.seconds):
        yield Violation(by, "all_clear", f"{service.name} has recovered, and {destination.name} does not know")


def _held_in_alert(truth: Truth, destination: Destination, belief: Belief) -> list[Service]:
    """Return the services that a pager's alert says it is watching. An acknowledged one does not show them fail."""
    messages = (each for each in truth.messages[destination.name] if belief.first.at <= each.at < belief.until)
    text = "\n".join(each.text for each in messages if each.key == belief.first.key)
    return [each for each in truth.world.services if f"\n{each.name}  recovered; watching" in text]


# --- Needless messages ---


def _needless_page(truth: Truth, destination: Destination, message: Message) -> Iterator[Violation]:
    """A page or a reminder is needless if it is so for every service that it names."""
    if message.kind not in ("page", "reminder") or message.is_ticket or message.is_vague:
        return
    faults = {
        name: _why_needless(truth, destination, truth.services[name], message) for name in sorted(message.failing)
    }
    if faults and all(faults.values()):
        rule = min(
            faults.values(), key=["muted", "repeated", "return", "acknowledged", "early", "blip", "not_theirs"].index
        )
        listed = ", ".join(f"{name} ({fault})" for name, fault in faults.items())
        yield Violation(message.at, f"needless_{rule}", f"{destination.name} is woken for {listed}")
    is_first = message is next(each for each in truth.messages[destination.name] if each.incident == message.incident)
    is_escalated = any(destination.name in truth.world.escalations(truth.services[name]) for name in faults)
    if is_escalated and is_first and not SAYS_WHY.search(message.text):
        yield Violation(
            message.at, "escalation_says_why", f"{destination.name} is not told that nobody has acknowledged"
        )


def _not_escalated(truth: Truth, destination: Destination, message: Message) -> Iterator[Violation]:
    """A team without services hears only of incidents in which a service was escalated to it."""
    world = truth.world
    if not world.team(destination.team) or any(map(destination.serves, world.services)):
        return
    first = next(each for each in truth.messages[destination.name] if each.key == message.key)
    if first.is_ticket or not any(
        destination.name in world.escalations(truth.services[name]) for name in first.failing
    ):
        yield Violation(message.at, "not_escalated", f"{destination.team} owns nothing, but {message}")


def _why_needless(truth: Truth, destination: Destination, service: Service, page: Message) -> str | None:
    """Return why a page has no reason in this service, or None if it may have one."""
    decided_at, outages = truth.decided_from(page), truth.outages(service, page.at)
    if not truth.may_concern(destination, service, page.at):
        return "not_theirs"
    if truth.is_surely_muted(service, decided_at, page.at):
        return "muted"
    if not truth.may_have_paged(service, page):
        return "blip"
    if truth.acts(("restore",), until=page.at) or truth.acts_on(service, "resolve", until=page.at):
        return None
    if len(outages) != 1:
        return "return" if _is_short_return(truth, destination, service, page) else None
    wait = truth.world.escalations(service).get(destination.name)
    if wait and page.at < _earliest_escalation(truth, page, wait):
        return "early"
    if _is_repeated(truth, destination, service, page):
        return "repeated"
    is_first = not wait and page.kind == "page"
    is_acknowledged = not is_first and truth.is_surely_acknowledged(service, outages[0], decided_at)
    return "acknowledged" if is_acknowledged and not _has_expired(truth, page) else None


def _is_short_return(truth: Truth, destination: Destination, service: Service, page: Message) -> bool:
    """Return whether a chat is paged for a service that has come back, before it has stayed down."""
    is_plain = page.kind == "page" and "intermittent" not in page.text and not service.needs
    is_prompt = truth.decided_from(page) >= page.at - SLACK - 0.01 and not truth.acts_on(service, "silence")
    if destination.is_pager or not (is_plain and is_prompt and destination.serves(service)):
        return False
    return any(
        belief.first.kind == "page"
        and belief.first.failing == {service.name}
        and page.at - RETURN + SLACK < truth.decided_from(belief.ending)
        and all(
            page.at < each.at + STAYS_DOWN
            for each in truth.outages(service)
            if each.end > truth.decided_from(belief.ending)
        )
        for belief in truth.beliefs[destination.name]
        if belief.until < page.at
    )


def _earliest_escalation(truth: Truth, page: Message, wait: int) -> float:
    """Only the time of day outlives a process, so after a restart a step forward counts as time waited."""
    has_restarted = truth.acts(("kill", "restart", "reload"), until=page.at)
    steps = [event.seconds for event in truth.world.happenings(("clock_ahead",), "") if event.at < page.at]
    return _first_failure_at(truth, page) + wait - (sum(steps) if has_restarted else 0)


def _first_failure_at(truth: Truth, page: Message) -> float:
    """Return the earliest start of an outage of any service in a page's incident."""
    messages = [each for messages in truth.messages.values() for each in messages if each.incident == page.incident]
    return min(event.at for event in truth.world.events if any(event.subject in each.failing for each in messages))


def _is_repeated(truth: Truth, destination: Destination, service: Service, page: Message) -> bool:
    """Return whether the destination has had a page for a service's only outage, with no reason for another."""
    outage = truth.outages(service)[0]
    due_at = truth.after(outage.at, truth.seconds_to_page(service, outage.at))
    return (
        page.kind == "page"
        and not _has_expired(truth, page)
        and any(
            each.kind == "page"
            and each is not page
            and not each.is_vague
            and (
                len(each.failing) == 1
                or each.failing == page.failing
                or (due_at < each.at and destination.serves(service) and not service.needs)
            )
            and not _may_be_sent_again(truth, each)
            and not truth.acts_on(service, "silence", truth.decided_from(each), page.at)
            for each in truth.naming(destination, service, outage.at, page.at)
        )
    )


def _has_expired(truth: Truth, page: Message) -> bool:
    return any(each.kind == "expired" and each.at <= page.at for each in truth.messages[page.destination])


def _may_be_sent_again(truth: Truth, message: Message) -> bool:
    """Return whether fivenines may not know that a message has arrived."""
    is_lost = truth.acts(("restore",), message.at) or truth.acts(("kill",), message.at, message.at + 0.1)
    return bool(is_lost) or not message.is_answered


def _duplicate(truth: Truth, message: Message, earlier: list[Message]) -> Iterator[Violation]:
    same = [each for each in earlier if message.identity and each.identity == message.identity]
    if same and not _may_be_sent_again(truth, same[-1]):
        yield Violation(message.at, "duplicate", f"{message.destination} gets the same message again")


def _wrong_for_pager(
    truth: Truth, destination: Destination, message: Message, earlier: list[Message]
) -> Iterator[Violation]:
    if message.kind == "stray":
        yield Violation(message.at, "stray_resolve", f"{destination.name} never had the alert {message.key}")
    openings = [each for each in earlier if each.key == message.key and each.kind in ("page", "ticket")]
    if destination.is_pager and message.kind == "update" and not message.is_ticket and openings[-1].is_ticket:
        yield Violation(message.at, "ticket_key", f"{destination.name} adds a page to the open alert of a ticket")
    for belief in truth.beliefs[destination.name] if message.kind == "acknowledge" else ():
        service = truth.services[belief.service]
        if belief.first.key != message.key or not belief.first.at <= message.at < belief.until or service.needs:
            continue
        for outage in truth.outages(service, min(belief.last.at, message.at))[-1:]:
            is_paged = _is_paged_for(truth, destination, belief) and _was_due(
                truth, belief, outage, truth.decided_from(message)
            )
            since = truth.began_at(service, outage, is_held=True)
            is_excused = truth.acts_on(service, "acknowledge", since, message.at) or truth.acts(
                ("restore",), until=message.at
            )
            if is_paged and message.at < outage.end and not is_excused:
                yield Violation(message.at, "acknowledged_for_all", f"nobody has acknowledged {service.name}")
