"""The promises about slow requests, judged by the requests that were really made and by the team's chat."""

from collections.abc import Iterator

import numpy as np

from tests.worlds.record import Record
from tests.worlds.rules.messages import Message, read_messages
from tests.worlds.rules.truth import Violation
from tests.worlds.traffic.draft import MAIN
from tests.worlds.traffic.model import WHOLE

CHAT = "red-chat"
RETURN_SECONDS = 1_800
RETURN_PAGE_SECONDS = 120
WARM_UP_SECONDS = 120


class Truth:
    """The slow and the successful requests of each second, and the chat's messages."""

    def __init__(self, record: Record) -> None:
        self.world = record.world
        source = self.world.service(MAIN).traffic.sources[0]
        self._slow = np.cumsum([0, *record.slow[MAIN, source]])
        self._good = np.cumsum([0, *(each.requests - each.failed for each in record.counts[MAIN, source, WHOLE])])
        self.outages = self.world.happenings(("requests_fail",), MAIN)
        self.lag = 2 * self.world.scrape_every + 45
        """The time in which a request is counted, waits for our probes and is judged, with a restart in between."""
        self.messages = [each for each in read_messages(record) if each.destination == CHAT and MAIN in each.text]
        self.pages = [each for each in self.messages if each.kind == "page"]
        paged = {page.incident for page in self.pages}
        self.all_clears = [each for each in self.messages if each.kind == "resolved" and each.incident in paged]

    def counts(self, since: float, until: float) -> tuple[int, int]:
        """Return the slow successes of a time, and all."""
        first, last = max(0, int(since)), max(0, int(until))
        return int(self._slow[last] - self._slow[first]), int(self._good[last] - self._good[first])

    def share(self, since: float, until: float) -> float:
        """Return the slow share of a time's successes."""
        slow, good = self.counts(since, until)
        return slow / max(1, good)

    def is_page_due(self, at: int, margin: float) -> bool:
        """Return whether one of the two rules holds, with its shares raised by ``margin``."""
        slow, good = self.counts(at - 300, at)
        if at >= 300 and slow == good >= 20:
            return True
        thirds = [self.share(at - age - 200, at - age) for age in (0, 200, 400)]
        return self.share(at - 600, at) >= 0.5 + margin and min(thirds) >= 0.25 + margin

    def is_paged(self, at: float) -> bool:
        """Return whether the chat has a page without an all-clear."""
        return any(
            not any(end.incident == page.incident and page.at < end.at <= at for end in self.all_clears)
            for page in self.pages
            if page.at <= at
        )


def judge_slow(record: Record) -> list[Violation]:
    """Return the broken promises, earliest first."""
    truth = Truth(record)
    violations = [Violation(record.world.seconds, "no_exception", error) for error in record.errors[:1]]
    for rule in (_lost_page, _needless_pages, _false_all_clears, _lost_all_clear, _outages):
        violations += rule(truth)
    failing_seconds = sum(outage.seconds + truth.lag for outage in truth.outages)
    if (downtime := record.downtime[MAIN].seconds) > failing_seconds:
        violations.append(Violation(record.world.seconds, "slow_is_no_downtime", f"it is {downtime:.0f} s"))
    return sorted(violations)


def _lost_page(truth: Truth) -> Iterator[Violation]:
    """Once a rule has held for as long as it takes to notice, the chat has an open page."""
    due_since = None
    for at in range(0, int(truth.world.seconds), 10):
        is_slow_now = truth.share(at - 60, at) >= 0.5
        due_since = (due_since or at) if truth.is_page_due(at, margin=0.05) and is_slow_now else None
        if due_since is None or truth.is_paged(at):
            continue
        wait = truth.lag
        if ends := [each.at for each in truth.all_clears if at - RETURN_SECONDS < each.at <= at]:
            if any("(acknowledged)" in each.text and ends[-1] < each.at <= at for each in truth.messages):
                continue  # whoever acknowledges a return knows that it may last
            # After an outage, the service may warm up. A return must last.
            due_since = max(due_since, ends[-1])
            wait += WARM_UP_SECONDS if truth.outages else RETURN_PAGE_SECONDS
        if at - due_since >= wait:
            yield Violation(at, "lost_page", f"requests have deserved a page since {due_since:.0f} s")
            return


def _needless_pages(truth: Truth) -> Iterator[Violation]:
    for page in filter(_is_about_slowness, truth.pages):
        lately = range(int(page.at) - truth.lag - RETURN_PAGE_SECONDS, int(page.at) + truth.world.scrape_every, 5)
        if not any(truth.is_page_due(min(at, int(truth.world.seconds)), margin=-0.1) for at in lately):
            yield Violation(page.at, "needless_page", str(page))


def _false_all_clears(truth: Truth) -> Iterator[Violation]:
    """An incident that has paged as slow is not resolved while requests fail, or while a quarter are slow."""
    slow_incidents = {page.incident for page in truth.pages if _is_about_slowness(page)}
    for end in truth.all_clears:
        is_failing = any(outage.at + truth.lag <= end.at < outage.end for outage in truth.outages)
        shares = (truth.share(end.at - truth.lag, end.at), truth.share(end.at - 30, end.at))
        is_slow = end.incident in slow_incidents and min(shares) >= 0.35
        if end.text.startswith("RESOLVED") and (is_failing or is_slow):
            yield Violation(end.at, "false_all_clear", str(end))


def _lost_all_clear(truth: Truth) -> Iterator[Violation]:
    """Every world ends with a fast time. Only the recovery of a return is watched for longer."""
    has_returned = any("failing again" in message.text for message in truth.messages)
    if truth.is_paged(truth.world.seconds) and not has_returned:
        yield Violation(truth.world.seconds, "lost_all_clear", "the page is still open")


def _outages(truth: Truth) -> Iterator[Violation]:
    """An outage pages: in the incident of an open page for slowness, and otherwise in a new one."""
    for outage in truth.outages:
        pages = [page for page in truth.pages if page.at >= outage.at and not _is_about_slowness(page)]
        # A page that nobody has acknowledged is not repeated at once, but updated.
        if not any("(acknowledged)" in each.text and each.at < outage.at for each in truth.messages):
            pages += [each for each in truth.messages if each.at >= outage.at and "(worse)" in each.text]
            pages = sorted((each for each in pages if not _is_about_slowness(each)), key=lambda each: each.at)
        if not pages or pages[0].at > outage.end + truth.lag:
            yield Violation(outage.end, "lost_page", f"{outage}, and nobody is paged")
            continue
        earlier = [each for each in truth.messages if each.at < pages[0].at and _is_about_slowness(each)]
        paged = {each.incident for each in earlier if each.kind == "page"}
        if paged and pages[0].incident not in paged:
            yield Violation(pages[0].at, "one_incident", str(pages[0]))
        if not paged and pages[0].incident in {each.incident for each in earlier}:
            yield Violation(pages[0].at, "own_incident", str(pages[0]))


def _is_about_slowness(message: Message) -> bool:
    return "slow responses" in message.text.partition("\n")[0]
