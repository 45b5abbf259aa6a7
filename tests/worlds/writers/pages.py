"""Each clear cause is one page in time, and nothing else is."""

from collections.abc import Iterator
from dataclasses import replace
from math import inf

from tests.worlds.rules.messages import Message
from tests.worlds.rules.truth import Violation
from tests.worlds.traffic.true_words import SHARE_OF_ALL
from tests.worlds.traffic.truth import MIN_WAIT, TICK
from tests.worlds.world import Event
from tests.worlds.writers.truth import Cause, WritersTruth

REPEAT_SECONDS = 120
"""A return must last so long, and an unacknowledged page must be so old before the next."""
PROVING_COUNTS = 2
"""A count of metrics does not say when its requests failed, so it may take so many more to show that a failure lasts."""


def known_to_last(truth: WritersTruth, failure: Event, seconds: float) -> float:
    """Return when all failing writers have shown so many seconds of a failure, or infinity if it is over by then."""
    times = []
    for timetable in truth.timetables_of(failure):
        needed = seconds + PROVING_COUNTS * timetable.blur
        until = timetable.after_backlog(truth.unmuted_from(failure, timetable.writer), needed) + needed
        outlasts_stall = timetable.delivery_of(until).at - timetable.writer.lag <= failure.end
        times.append(timetable.known_at(until) if outlasts_stall else inf)
    return max(times)


def page_deadline(truth: WritersTruth, cause: Cause) -> float:
    """Return the time by which a cause must have paged, or infinity. It waits for no writer that it does not need."""
    failure = cause.first
    enough = [failure]
    if cause is truth.causes[0]:
        enough += [replace(failure, host=each.name) for each in truth.fleet.at(failure.host)]
    wait = REPEAT_SECONDS if cause.is_return else 0
    due = min(
        known_to_last(truth, each, max(wait, truth.seconds_to_page(each, is_rise=cause.is_rise))) for each in enough
    )
    earlier = [each.at for each in truth.pages if each.at < due and not _may_report(truth, each, cause)]
    if earlier and not _is_dealt_with(truth, earlier[-1], due):
        due = max(due, earlier[-1] + REPEAT_SECONDS)
        if failure.end < due:
            return inf
    return truth.sent_by(failure.at, due + 2 * TICK)


def _is_dealt_with(truth: WritersTruth, paged_at: float, by: float) -> bool:
    taken = [act for act in truth.record.acts if act.kind == "acknowledge" and truth.service.name in act.services]
    return any(paged_at < each.at <= by for each in (*taken, *truth.endings))


def _may_report(truth: WritersTruth, page: Message, cause: Cause) -> bool:
    failure = cause.first
    # Until each earlier cause has had its page, this one must have lasted, so that theirs is not taken for its own.
    earlier_causes = sum(each.first.at < failure.at for each in truth.causes)
    earlier_pages = sum(each.at < page.at for each in truth.pages)
    seconds = 1 if earlier_pages >= earlier_causes else MIN_WAIT - TICK
    shown_at = min(each.delivery_of(failure.at + seconds).at for each in truth.timetables_of(failure))
    # Of tenants that fail at the same moment, one may be late to show.
    parts = [each.first.part for each in truth.causes if each.first.at == failure.at]
    return shown_at <= page.at and any(part in page.text for part in parts)


def lost_pages(truth: WritersTruth) -> Iterator[Violation]:
    """Yield the causes that page late or never."""
    for cause in truth.causes:
        deadline = page_deadline(truth, cause)
        if deadline > truth.world.seconds:
            continue
        page = next((each for each in truth.pages if _may_report(truth, each, cause)), None)
        if page is None:
            yield truth.violation(deadline, "lost_page", f"nobody is paged although {cause}")
        elif page.at > deadline:
            yield truth.violation(deadline, "late_page", f"the page is {page.at - deadline:.0f} s late: {cause}")


def needless_pages(truth: WritersTruth) -> Iterator[Violation]:
    """Yield the pages that have no cause of their own."""
    unpaged = list(truth.causes)
    for page in truth.pages:
        begun = [each for each in truth.causes if each.first.at + MIN_WAIT - TICK <= page.at]
        unmuted = [each for each in begun if not _is_muted(truth, each, page.at)]
        current = [each for each in unmuted if not _is_over(truth, each, page.at)]
        fresh = [each for each in current if each in unpaged]
        if fresh:
            unpaged.remove(min(fresh, key=lambda cause: cause.end))
        elif current:
            yield truth.violation(page.at, "needless_second_page", str(page))
        elif unmuted:
            yield truth.violation(page.at, "needless_when_over", str(page))
        elif begun:
            yield truth.violation(page.at, "needless_muted", str(page))
        else:
            yield truth.violation(page.at, "needless_healthy", str(page))


def _is_muted(truth: WritersTruth, cause: Cause, at: float) -> bool:
    return any(mute.at <= cause.first.at and min(at, cause.end) < mute.end for mute in truth.mutes_of(cause.first))


def _is_over(truth: WritersTruth, cause: Cause, at: float) -> bool:
    """Return whether each failing writer has shown the recovery, or has delivered the failure only as a backlog."""
    for timetable in truth.timetables_of(cause.first):
        recovery = timetable.known_at(cause.end + MIN_WAIT + PROVING_COUNTS * timetable.blur)
        is_backlog = timetable.is_history(cause.first.at + TICK) and timetable.is_history(cause.end)
        if not is_backlog and at <= truth.sent_by(cause.end, recovery + 2 * TICK):
            return False
    return True


def overstated_shares(truth: WritersTruth) -> Iterator[Violation]:
    """A slow writer's good requests weigh in between its deliveries, so no page doubles the share."""
    if truth.events("writer_stalls", "file_is_lost", "scale_in"):
        return
    for page in truth.pages:
        failures = [each for each in truth.events("requests_fail", "failure_goes_on") if each.at < page.at]
        share = sum(map(truth.share_of_all, failures))
        found = SHARE_OF_ALL.search(page.text)
        if failures and found and float(found[1]) / 100 > max(2 * share, share + 0.05):
            yield truth.violation(page.at, "true_share", f"{page}, but at most {100 * share:.0f} % fail")
