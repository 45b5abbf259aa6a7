"""A lone client and a lost file are tickets. A writer that is only slow, quiet or gone is none."""

from collections.abc import Iterator

from tests.worlds.rules.messages import standing_tickets
from tests.worlds.rules.truth import Violation
from tests.worlds.traffic.truth import TICK
from tests.worlds.writers.pages import known_to_last
from tests.worlds.writers.timetable import BACKLOG_AGE
from tests.worlds.writers.truth import WritersTruth

UNREADABLE_SECONDS = 150
UNREADABLE_WITH_CHECKS_SECONDS = 600


def wrong_tickets(truth: WritersTruth) -> Iterator[Violation]:
    """Yield the missing and the needless tickets. Those for standing errors are left to the worlds with traffic."""
    standing = standing_tickets(truth.record)
    tickets = [each for each in truth.chat if each.kind == "ticket" and each.incident not in standing]
    tickets = [each for each in tickets if "monitoring was down" not in each.text]  # it was, if it has been stopped
    owed = {each: known_to_last(truth, each, truth.seconds_to_page(each)) for each in truth.lone_failures}
    for loss in truth.events("file_is_lost"):
        restarts = [act.end for act in truth.record.acts if act.kind in ("kill", "restart")]
        wait = UNREADABLE_WITH_CHECKS_SECONDS if truth.service.has_checks else UNREADABLE_SECONDS
        owed[loss] = max([loss.at + TICK, *restarts]) + wait
    for event, due in owed.items():
        deadline = truth.sent_by(event.at, due + 2 * TICK)
        if deadline < truth.world.seconds and not any(each.at <= deadline for each in tickets):
            yield truth.violation(deadline, "missing_ticket", f"there is no ticket although {event}")

    has_old_lines = any(each.lag + each.behind + each.timeout + each.every > BACKLOG_AGE for each in truth.timetables)
    if not (owed or has_old_lines or truth.events("writer_stalls")):
        for ticket in tickets:
            yield truth.violation(ticket.at, "needless_ticket", str(ticket))
