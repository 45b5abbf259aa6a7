"""The third promise at the end of a mute: services that it has held back for one cause are one page."""

from collections.abc import Iterator

from tests.worlds.record import Act
from tests.worlds.rules.needless import TOGETHER_SECONDS
from tests.worlds.rules.reach import surely_explains
from tests.worlds.rules.truth import CANARY_ABSENCES, CANARY_PAUSES, Truth, Violation
from tests.worlds.world import ABSENCES, CLOCK_STEPS, MUTES, Destination, Service

DISTURBANCES = (*CANARY_ABSENCES, *CANARY_PAUSES, *CLOCK_STEPS, "restore", "resolve", "acknowledge")


def pages_after_mutes(truth: Truth, destination: Destination) -> Iterator[Violation]:
    """Yield a violation for each mute whose end wakes a destination twice for one cause."""
    if truth.world.happenings(ABSENCES, destination.name):
        return
    for mute in truth.acts(MUTES):
        held = [service for service in truth.world.services if _is_held_back(truth, service, mute)]
        own = {service.name for service in held if destination.serves(service)}
        if len(own) < 2 or not _have_one_cause(truth, held):
            continue
        until = min(truth.outages(service)[0].end for service in held)
        if truth.acts(DISTURBANCES, until=until):
            continue
        pages = [
            message
            for message in truth.messages[destination.name]
            if message.kind == "page" and message.at < until and message.failing & own
            if not _names_others(message.failing, held) and not truth.may_be_sent_again(message)
        ]
        if pages:
            text = f"{destination.name} is woken {len(pages)} times for {', '.join(sorted(own))}, which fail together"
            violation = Violation(pages[-1].at, "one_page_after_mute", text, destination=destination.name)
            yield from truth.check(len(pages) == 1, violation)


def _names_others(names: frozenset[str], held: list[Service]) -> bool:
    return bool(names - {service.name for service in held})


def _is_held_back(truth: Truth, service: Service, mute: Act) -> bool:
    """Return whether a service's only outage would have paged in this mute, and outlasts it."""
    outages = truth.outages(service)
    if len(outages) != 1 or truth.worsenings(service) or truth.is_flaky(service):
        return False
    if mute.services.isdisjoint(each.name for each in (service, *truth.needed_by(service))):
        return False
    is_last_mute = max((each.end for each in truth.mutes(service)), default=None) == mute.end
    is_due_in_mute = truth.page_due(service, outages[0].at) < mute.end < outages[0].end
    return is_last_mute and is_due_in_mute and truth.is_muted_from_start(service, outages[0], mute.end - 2)


def _have_one_cause(truth: Truth, services: list[Service]) -> bool:
    """Return whether those that no other explains began within seconds of each other, or together at one address."""
    causes = [service for service in services if not _follows_one_of(truth, service, services)]
    outages = [truth.outages(service)[0] for service in causes]
    if len({(service.address, outage.at) for service, outage in zip(causes, outages, strict=True)}) == 1:
        return True
    starts = [truth.first_sign_of(service, outage) for service, outage in zip(causes, outages, strict=True)]
    return truth.world.locations == 1 and max(starts) - min(starts) <= TOGETHER_SECONDS


def _follows_one_of(truth: Truth, service: Service, others: list[Service]) -> bool:
    outage = truth.outages(service)[0]
    return any(
        truth.outages(needed)[0].at <= outage.at and surely_explains(truth, needed, outage.at, outage.end)
        for needed in truth.needed_by(service)
        if needed in others
    )
