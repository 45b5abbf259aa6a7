"""A refusal is one page, one ticket or nothing. It ends when everybody is served again, hides nothing, and is no downtime."""

from collections.abc import Iterator
from copy import copy

from tests.worlds.missing.losses import known_by
from tests.worlds.missing.truth import BACK_SECONDS, STOP_SECONDS, Owed
from tests.worlds.ordinary.refusal_truth import Refusal, RefusalTruth
from tests.worlds.rules.messages import Message, webhook_bodies
from tests.worlds.rules.truth import Violation
from tests.worlds.traffic.truth import TICK
from tests.worlds.writers.all_clears import ends_by, false_all_clears
from tests.worlds.writers.oracle import differences_at_pager
from tests.worlds.writers.pages import lost_pages
from tests.worlds.writers.tickets import tickets_of

TICKET_WAIT_SECONDS = 30.0
"""The manual says that the ticket for locked-out parts waits half a minute."""


def wrong_messages_for_refusals(truth: RefusalTruth) -> Iterator[Violation]:
    """Apply every rule to one service."""
    for refusal in truth.refusals:
        yield from _wrong_pages(truth, refusal)
        yield from _wrong_tickets(truth, refusal)
        yield from _false_all_clears(truth, refusal)
    yield from _wrong_for_failures(truth)
    yield from _missing_all_clears(truth)
    yield from _false_downtime(truth)
    yield from differences_at_pager(truth)


def _deadline(truth: RefusalTruth, refusal: Refusal, wait: float = 2 * TICK) -> float:
    """Return when the message is due, because the last tenant is known to have been refused for three minutes."""
    clock_ahead = max(0, *(-each.behind for each in truth.timetables))  # such a writer dates the start later
    known_at = known_by(truth, refusal.events[-1].at + STOP_SECONDS)
    return truth.sent_by(refusal.at, known_at + clock_ahead + wait)


def _wrong_pages(truth: RefusalTruth, refusal: Refusal) -> Iterator[Violation]:
    pages = truth.about(refusal, truth.pages)
    if refusal.owed not in (Owed.PAGE, Owed.ANYTHING):
        for page in pages:
            yield truth.violation(page.at, "needless_page", f"{page}, but {refusal.owed.value} is owed: {refusal}")
        return

    rule = "needless_after_resolve" if truth.is_resolved_by_hand(refusal) else "needless_second_page"
    for page in pages[1:]:
        yield truth.violation(page.at, rule, str(page))
    if pages and str(refusal.status) not in pages[0].text:
        yield truth.violation(pages[0].at, "unnamed_status", f"{pages[0]}, although {refusal}")

    deadline = _deadline(truth, refusal)
    if refusal.owed is Owed.PAGE and not pages:
        yield truth.violation(deadline, "lost_page", f"nobody is paged although {refusal}")
    elif refusal.owed is Owed.PAGE and pages[0].at > deadline:
        yield truth.violation(deadline, "late_page", f"the page is {pages[0].at - deadline:.0f} s late: {refusal}")


def _tickets_about(truth: RefusalTruth, refusal: Refusal) -> list[Message]:
    """Leave out those about other things, such as a writer's clock."""
    bodies = webhook_bodies(truth.record)
    about_losses = {each["notice"] for each in bodies if each["commonAnnotations"].get("reason") == "traffic_stopped"}
    return truth.about(refusal, [each for each in tickets_of(truth) if each.identity in about_losses])


def _wrong_tickets(truth: RefusalTruth, refusal: Refusal) -> Iterator[Violation]:
    """All tenants share one ticket. It may come before a page, because the first is seen before the third."""
    tickets = _tickets_about(truth, refusal)
    deadline = _deadline(truth, refusal, wait=TICKET_WAIT_SECONDS if refusal.events[0].part else 2 * TICK)
    if refusal.owed is Owed.TICKET and not any(each.at <= deadline for each in tickets):
        yield truth.violation(deadline, "missing_ticket", f"there is no ticket although {refusal}")

    pages = truth.about(refusal, truth.pages)
    for ticket in tickets:
        is_repeated = ticket.identity != tickets[0].identity or any(each.at < ticket.at for each in pages)
        if refusal.owed is Owed.NOTHING or is_repeated:
            yield truth.violation(ticket.at, "needless_ticket", f"{ticket}, for {refusal}")


def _false_all_clears(truth: RefusalTruth, refusal: Refusal) -> Iterator[Violation]:
    """A page waits for all tenants. A ticket may be CLOSED, or RESOLVED for those that it names."""
    if truth.is_resolved_by_hand(refusal):
        return
    paged = {each.incident for each in truth.about(refusal, truth.pages)}
    ticketed = {each.incident for each in _tickets_about(truth, refusal)}
    lag = min(each.lag for each in truth.timetables)
    for ending in truth.chat:
        if ending.kind == "resolved" and ending.incident in paged:
            ended = refusal.events
        elif ending.text.startswith("RESOLVED") and ending.incident in ticketed:
            ended = [each for each in refusal.events if each.part in ending.text] or refusal.events
        else:
            continue
        if any(ending.at < each.end + lag for each in ended):
            yield truth.violation(ending.at, "false_all_clear", f"{ending}, although {refusal}")


def _wrong_for_failures(truth: RefusalTruth) -> Iterator[Violation]:
    """Each failure is one page, apart from those of the refusals."""
    of_refusals = [page for each in truth.refusals for page in truth.about(each, truth.pages)]
    rest = copy(truth)
    rest.pages = [each for each in truth.pages if each not in of_refusals]
    rest.endings = [each for each in truth.endings if any(page.at < each.at for page in rest.pages)]
    yield from lost_pages(rest)
    # A tenant that is refused has no successes, so its failure may page within seconds.
    early = [each for each in rest.pages if not any(cause.first.at < each.at for cause in truth.causes)]
    for page in early:
        yield truth.violation(page.at, "needless_healthy", str(page))
    for page in [each for each in rest.pages if each not in early][len(truth.causes) :]:
        yield truth.violation(page.at, "needless_second_page", str(page))
    yield from false_all_clears(rest)


def _missing_all_clears(truth: RefusalTruth) -> Iterator[Violation]:
    """Every page and ticket ends once all is over. Nothing waits for a refusal that somebody has accepted."""
    ends = [ends_by(truth, each) for each in truth.causes]
    for refusal in truth.refusals:
        if not truth.is_resolved_by_hand(refusal):
            ends.append(truth.sent_by(refusal.end, known_by(truth, refusal.end + BACK_SECONDS) + 2 * TICK))
    deadline = max(ends, default=truth.world.seconds)
    if deadline > truth.world.seconds:
        return
    ended_at = {each.incident: each.at for each in truth.chat if each.kind == "resolved"}
    tickets = [ticket for each in truth.refusals for ticket in _tickets_about(truth, each)]
    for opening in (*truth.pages, *tickets):
        if opening.incident not in ended_at:
            yield truth.violation(deadline, "missing_all_clear", f"this is still open: {opening}")
        elif ended_at[opening.incident] > deadline:
            late = ended_at[opening.incident] - deadline
            yield truth.violation(deadline, "late_all_clear", f"the end is {late:.0f} s late: {opening}")


def _false_downtime(truth: RefusalTruth) -> Iterator[Violation]:
    """By the manual, even a background error may make a refusal next to it downtime. So no request may have failed."""
    if truth.causes or truth.failed_outside_causes():
        return
    name = truth.service.name
    charged = {name: truth.record.downtime[name].seconds} | truth.record.part_downtime.get(name, {})
    for subject, seconds in charged.items():
        if seconds:
            yield truth.violation(truth.world.seconds, "false_downtime", f"{subject} has {seconds:.0f} s of downtime")
