"""The rules about tickets: for a failure that too few locations see, one that is learned of late, and no canary."""

from collections.abc import Iterator

from tests.worlds.rules.hours import ticket_delivered_by
from tests.worlds.rules.messages import Message
from tests.worlds.rules.truth import CANARY_ABSENCES, CANARY_PAUSES, ENGINE_ABSENCES, LAPSE, SLACK, Truth, Violation
from tests.worlds.world import CLOCK_STEPS, MUTES, RELOADS, Destination, Event, Service

MIN_TICKET_SECONDS = 30.0
LATE_RESULTS_SECONDS = 20.0
"""The time in which the canaries' spools have arrived after a restart, and each location has reported for a while."""


def missing_tickets(truth: Truth) -> Iterator[Violation]:
    """Yield a violation for each ticket that was owed and did not come."""
    for service in truth.world.services:
        for destination in truth.own_destinations(service):
            for cut in truth.world.happenings(("cut",), service.name):
                yield from _ticket_for_cut(truth, service, cut, destination)
            for outage in truth.outages(service)[:1]:
                yield from _word_of_unseen_outage(truth, service, outage, destination)
    for destination in truth.world.destinations:
        yield from _word_of_blind_monitoring(truth, destination)


def _word_of_blind_monitoring(truth: Truth, destination: Destination) -> Iterator[Violation]:
    """Whoever is responsible for a service hears when the only canary has stopped."""
    checked = [each for each in truth.world.services if not each.is_job]
    if truth.world.locations > 1 or not any(map(destination.serves, checked)):
        return
    for absence in truth.acts(CANARY_ABSENCES):
        by = truth.delivered_by(destination, absence.at + LAPSE + 2 * SLACK)
        is_disturbed = truth.acts((*ENGINE_ABSENCES, *CLOCK_STEPS, "reload"), until=by)
        if by < min(absence.end, truth.world.seconds) and not is_disturbed:
            messages = [each for each in truth.messages[destination.name] if each.at <= by]
            is_told = any("monitoring is down" in each.text for each in messages)
            text = f"no canary reports, and {destination.name} does not know"
            yield from truth.check(is_told, Violation(by, "monitoring_down", text, destination=destination.name))


def _ticket_for_cut(truth: Truth, service: Service, cut: Event, destination: Destination) -> list[Violation]:
    """The other locations' next probes must show that the service works."""
    by = ticket_delivered_by(truth, destination, truth.page_due(service, cut.at, MIN_TICKET_SECONDS + service.every))
    if not destination.takes_tickets or by >= min(cut.end, truth.world.seconds):
        return []
    if truth.outages(service, by) or truth.acts((*MUTES, "silence_tickets", "restore", *CANARY_ABSENCES), cut.at, by):
        return []
    is_told = any(service.name in each.failing for each in truth.messages[destination.name] if each.at <= by)
    text = f"one location cannot reach {service.name}, and {destination.name} has no ticket"
    return truth.check(is_told, Violation(by, "ticket", text, service.name, destination.name))


def _word_of_unseen_outage(truth: Truth, service: Service, outage: Event, destination: Destination) -> list[Violation]:
    """An outage that would have paged, but came and went while the engine was away, is still announced."""
    kills = [act for act in truth.acts(("kill", "restart")) if act.at < outage.at and outage.end < act.end]
    if service.is_job or not kills or len(truth.outages(service)) > 1:
        return []
    for location in range(1, truth.world.locations + 1):
        failures = [hit.at for hit in truth.hits(service) if hit.answer != "ok" and hit.location == f"az{location}"]
        if not failures or failures[-1] - failures[0] < (service.page_after or 3) + 2:
            return []
    by = truth.delivered_by(
        destination, truth.after(kills[0].end, LATE_RESULTS_SECONDS + truth.seconds_to_recover(service))
    )
    others = (*CANARY_ABSENCES, *CANARY_PAUSES, *CLOCK_STEPS, *RELOADS, "restore")
    if by >= truth.world.seconds or truth.mutes(service) or truth.acts(others, until=by):
        return []
    is_told = any(
        service.name in each.text or each.is_vague for each in truth.messages[destination.name] if each.at <= by
    )
    text = f"{service.name} was down while the engine was away, and {destination.name} does not know"
    return truth.check(is_told, Violation(by, "learned_late", text, service.name, destination.name))


def needless_ticket(truth: Truth, destination: Destination, message: Message) -> Iterator[Violation]:
    """A ticket about a location goes only to those who take tickets, for a service of theirs that is not muted."""
    if message.kind != "ticket" or "cannot reach" not in message.text.partition("\n")[0] or not message.failing:
        return
    services = [truth.services[name] for name in message.failing]
    has_reason = any(
        destination.serves(each) and not truth.is_surely_muted(each, truth.decided_from(message), message.at)
        for each in services
    )
    violation = Violation(message.at, "needless_ticket", str(message), destination=destination.name)
    yield from truth.check(destination.takes_tickets and has_reason, violation)
