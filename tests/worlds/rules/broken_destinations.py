"""A destination that takes no page for a minute is itself an incident, of which the others hear, and only then."""

from collections.abc import Iterator

from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.messages import Message
from tests.worlds.rules.truth import ENGINE_ABSENCES, RESPONSE_TIMEOUT, SLACK, Truth, Violation
from tests.worlds.world import ABSENCES, CLOCK_STEPS, RELOADS, Destination, Event

BROKEN_AFTER_SECONDS = 60.0


def wrong_news_of_broken_destinations(truth: Truth) -> Iterator[Violation]:
    """Yield a violation for each such page that is missing or comes too early."""
    for destination in truth.world.destinations:
        for absence in truth.world.happenings(ABSENCES, destination.name):
            yield from _missing(truth, destination, absence)
        for page in _pages_about_destinations(truth, destination):
            yield from _needless(truth, page)


def _pages_about_destinations(truth: Truth, reader: Destination) -> list[Message]:
    pages = [each for each in truth.messages[reader.name] if each.kind == "page"]
    return [each for each in pages if "accept notifications" in each.text.partition("\n")[0]]


def _missing(truth: Truth, broken: Destination, absence: Event) -> Iterator[Violation]:
    """Everybody who is responsible for a service hears that a page has waited for a minute."""
    if truth.acts(("restore", "acknowledge", "resolve", *CLOCK_STEPS, *RELOADS)):
        return
    for service in filter(broken.serves, truth.world.services):
        for outage in truth.outages(service)[:1]:
            if outage.at < absence.at or service.needs or truth.mutes(service):
                continue
            refused_at = truth.page_due(service, outage.at) + 2 * broken.group_seconds
            if absence.kind == "stall":
                refused_at += RESPONSE_TIMEOUT
            for reader in _others_in_charge(truth, broken):
                by = truth.delivered_by(reader, truth.after(refused_at, BROKEN_AFTER_SECONDS))
                if by < min(outage.end, absence.end, truth.world.seconds):
                    is_told = any(each.at <= by for each in _pages_about_destinations(truth, reader))
                    text = f"{broken.name} takes no page for {service.name}, and {reader.name} does not know"
                    yield from truth.check(is_told, Violation(by, "broken_destination", text, destination=reader.name))


def _others_in_charge(truth: Truth, broken: Destination) -> list[Destination]:
    return [each for each in truth.world.destinations if each != broken and any(map(each.serves, truth.world.services))]


def _needless(truth: Truth, page: Message) -> list[Violation]:
    if truth.allows(Allowance.TIMER_STARTS_AGAIN, truth.acts(CLOCK_STEPS, until=page.at)):
        return []
    # A page also waits while the engine is away.
    engine_away_seconds = sum(act.end - act.at + SLACK for act in truth.acts(ENGINE_ABSENCES, until=page.at))
    away_by = page.at - BROKEN_AFTER_SECONDS + engine_away_seconds + Allowance.ROUNDING.seconds
    has_reason = any(
        # A page may have waited in a digest before its destination went away.
        absence.at - 2 * other.group_seconds <= away_by
        for other in truth.world.destinations
        if other.name != page.destination
        for absence in truth.world.happenings(ABSENCES, other.name)
    )
    text = f"no other destination has been away for a minute, but {page}"
    return truth.check(has_reason, Violation(page.at, "needless_broken", text, destination=page.destination))
