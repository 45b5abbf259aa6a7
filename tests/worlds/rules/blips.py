"""The first promise for blips: their downtime adds up, and pages once ten minutes hold ``page_after`` of it."""

from collections.abc import Iterator

from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.failures import WINDOW_SECONDS, runs_of_failures
from tests.worlds.rules.truth import SLACK, Truth, Violation
from tests.worlds.world import ABSENCES, Service


def missing_pages_for_blips(truth: Truth) -> Iterator[Violation]:
    """Yield a violation for each destination that has not heard of a service whose blips have added up."""
    for service in truth.world.services:
        if not _is_undisturbed(truth, service):
            continue
        due_at = _added_up_at(truth, service)
        if due_at is None:
            continue
        for destination in truth.own_destinations(service):
            by = truth.delivered_by(destination, due_at)
            if by >= truth.world.seconds or truth.world.happenings(ABSENCES, destination.name):
                continue
            text = f"the blips of {service.name} have added up, and {destination.name} has had no page"
            is_paged = truth.naming(destination, service, 0.0, by)
            yield from truth.check(is_paged, Violation(by, "paged", text, service.name, destination.name))


def _is_undisturbed(truth: Truth, service: Service) -> bool:
    """Return whether the requests from one location say exactly how much downtime fivenines has counted."""
    is_plain_check = not (service.is_job or service.needs) and len(service.targets) == 1
    kinds_of_trouble = {event.kind for event in truth.world.events if event.subject == service.name}
    return (
        is_plain_check
        and service.page_after is not None
        and kinds_of_trouble == {"error"}
        and truth.world.locations == 1
        and not truth.record.acts
    )


def _added_up_at(truth: Truth, service: Service) -> float | None:
    """Return when several blips together reach ``page_after``, provided that the last goes on long enough to page."""
    earlier_seconds = 0.0
    for run in runs_of_failures(truth.hits(service)):
        times = [hit.at for hit in run]
        # A failure in the same second as a success counts as neither.
        counted_from = times[0] + Allowance.ROUNDING.seconds
        for at in times:
            has_added_up = earlier_seconds + at - counted_from >= service.page_after
            if earlier_seconds and has_added_up and at + SLACK < times[-1] and at < WINDOW_SECONDS:
                return at
        earlier_seconds += max(0.0, times[-1] - counted_from)
    return None
