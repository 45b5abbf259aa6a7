"""A lesser loss and a server that cannot be read are tickets. What is harmless is none."""

from collections.abc import Iterator

from tests.worlds.missing.losses import due_at
from tests.worlds.missing.truth import Loss, MissingTruth, Owed
from tests.worlds.rules.messages import webhook_bodies
from tests.worlds.rules.truth import Violation
from tests.worlds.traffic.truth import TICK
from tests.worlds.writers.load import STALLS
from tests.worlds.writers.model import PAGES
from tests.worlds.writers.tickets import has_old_lines, late_tickets_beyond, missing_ticket, tickets_of, unreadable_by

FURTHER_PARTS_SECONDS = 30.0
"""The manual lets a part's ticket come so much later, in case further parts make it a page."""


def missing_tickets(truth: MissingTruth) -> Iterator[Violation]:
    """Yield the tickets that come late or never. People who have been paged for the whole service need none."""
    if _is_outside_hours(truth):
        return
    tickets = tickets_of(truth)
    for loss in truth.losses:
        follows_outage = any(not each.first.part and each.first.at < loss.event.at for each in truth.causes)
        if loss.owed is Owed.TICKET and not follows_outage:
            wait = FURTHER_PARTS_SECONDS if loss.event.part else 0.0
            yield from missing_ticket(truth, loss.event, due_at(truth, loss) + wait, tickets)

    if truth.fleet.kind == PAGES:
        no_crashes = [each.event for each in truth.losses if each.owed is Owed.NO_PAGE and not each.prolongs]
        for event in (*truth.events("network_fails", "scale_in"), *no_crashes):
            due = unreadable_by(truth, event) + TICK
            is_unreadable = event.kind == "scale_in" or due + 2 * TICK < event.end
            if is_unreadable and event.kind != "requests_vanish":
                yield from missing_ticket(truth, event, due, tickets)


def false_ticket_endings(truth: MissingTruth) -> Iterator[Violation]:
    """Yield each RESOLVED for the ticket about a loss that still goes on."""
    about_losses = {
        body["incident"]["id"]
        for body in webhook_bodies(truth.record)
        if body["commonAnnotations"].get("reason") == "traffic_stopped"
    }
    endings = [each for each in truth.chat if each.text.startswith("RESOLVED") and each.incident in about_losses]
    for loss in truth.losses:
        for ending in endings:
            if loss.owed is Owed.TICKET and loss.event.at < ending.at < loss.event.end:
                yield truth.violation(ending.at, "false_all_clear", f"{ending}, although {loss}")


def needless_tickets(truth: MissingTruth) -> Iterator[Violation]:
    """Yield the tickets that nothing explains, those that do not wait for the team's hours, and repeated ones."""
    tickets = tickets_of(truth)
    if _is_outside_hours(truth):
        for ticket in (*tickets, *truth.pager):
            if "monitoring was down" not in ticket.text and ticket.kind == "ticket":
                yield truth.violation(ticket.at, "ticket_outside_hours", str(ticket))
        return

    reasons = [*truth.events(*STALLS), *(each.event for each in truth.losses if _may_be_ticket(each))]
    if truth.fleet.kind == PAGES:  # a server that is configured by its address is missed in any case
        reasons += truth.events("scale_in")
    for ticket in tickets:
        if not has_old_lines(truth) and not any(each.at < ticket.at for each in reasons):
            yield truth.violation(ticket.at, "needless_ticket", str(ticket))

    yield from late_tickets_beyond(truth, max(0, len(truth.causes) - len(truth.pages)))


def _may_be_ticket(loss: Loss) -> bool:
    """A writer without requests may look lost, but the page for a crash replaces the ticket for its counters."""
    if loss.owed is Owed.PAGE:
        return loss.event.kind == "requests_vanish"
    return loss.owed is not Owed.NOTHING


def _is_outside_hours(truth: MissingTruth) -> bool:
    """A team of these worlds has either no hours, or none within the world."""
    return truth.world.team(truth.service.team).hours is not None
