"""Decide which failures of a service's traffic its open page covers, and which are news (pure).

This is the rule of :mod:`cfa.incidents.worsening` for traffic. A page covers:

* what it reported, until that recovers or becomes clearly worse;
* what began with it, and was only late to show;
* the same failed requests, counted again by the other source. Within a source, each belongs to one failure anyway.

Any other failure is *news*: it makes the alert worse, and so may page again. Each piece of news gets a number, under
which triage treats it like a further check that is down.

A failure's ``series`` is a part, or the whole service, as one source counts it. A failure is *general* if it is not
limited to certain parts. Throughout, ``told_at`` is when people last had a page or news, and ``known`` are the open
failures that they know of.
"""

from collections.abc import Sequence
from math import inf

import msgspec

from cfa.alerts.traffic.further_routes import NamedRoutes
from cfa.alerts.traffic.known_share import KnownShare
from cfa.detectors.traffic.model.report import WHOLE, TrafficFailure, TrafficReport, TrafficSeries
from cfa.detectors.traffic.model.thresholds import MANY_PARTS, SAME_START_SECONDS, SMALL_FRACTION
from cfa.incidents.evidence import TotalFailure
from cfa.incidents.worsening import CATCHING_UP_SECONDS, has_lasted_as_return, is_late_to_show
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.paging_limits import DOWN_SHARE
from cfa.statistics.shares import is_clearly_worse
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.traffic import MAX_WORST_PARTS


class _Covered(msgspec.Struct):
    """A failure that people know of."""

    news: int
    """The number of the news that it came with. That of the first page is zero."""
    known: KnownShare
    """How bad people know it to be."""
    is_failing: bool = True
    told_at: Timestamp | None = None
    """The time of the page or news that covers it."""


class Coverage(msgspec.Struct):
    """The failures that the pages of one alert cover."""

    told_at: Timestamp | None = NEVER
    """The time of the latest page or news. None makes the next tick treat its own time as that of the latest page."""
    covered: dict[TrafficSeries, _Covered] = {}
    recovered_at: dict[TrafficSeries, Timestamp] = {}
    passed_over_at: dict[TrafficSeries, Timestamp] = {}
    """The latest tick at which the failure of each series was muted."""
    news_of_checks: int | None = None
    """While people know that the service's checks fail, the number of the news that covers them. Otherwise None."""
    checks_recovered_at: Timestamp = NEVER
    zone: str | None = None
    """The zone to which the covered failures were last seen to be limited."""
    news_at: list[Timestamp] = []
    """The time of each piece of news after the first page. They are numbered from 1."""
    news_sources: set[str] = set()
    """The sources whose counts gave the latest news."""
    further_parts: list[str] = []
    """The latest few of the parts that failed after the first page. Each is worth an update, even if not a page."""
    routes: NamedRoutes = msgspec.field(default_factory=NamedRoutes)

    @property
    def _covers_checks(self) -> bool:
        return self.news_of_checks is not None

    @property
    def _latest_news(self) -> int:
        """The number of the latest news, or 0 if there has been only the first page."""
        return len(self.news_at)

    def follow(self, report: TrafficReport, checks: TotalFailure | None, paged_at: float, now: float) -> None:
        """Take in a tick, and record each of its failures as covered or as news once that can be decided.

        ``checks`` is the alert of the service's checks, if that would page by itself. ``paged_at`` is the time of the
        alert's latest page or update about a worsening, or ``now`` if its first page has yet to be sent.
        """
        told_at = now if self.told_at is None else max(self.told_at, paged_at)
        self._forget_ended(report, checks, now)
        # If the page has yet to be sent, as at the end of a mute, it will report all that fails by then.
        is_page_to_come = told_at >= now
        if is_page_to_come:
            for covered in self.covered.values():
                covered.told_at = now
        failures = [each for each in report.failures if not each.end_reason and not self._passes_over(each, now)]
        known = [failure for failure in failures if failure.series in self.covered]
        news = [failure for failure in known if self._has_grown(failure, report, told_at)]
        news += self._moved_to_another_zone(known, report)
        if not is_page_to_come:
            news += self._spread_to_further_routes(known, report)

        # A part that the page covers without having named it is still worth an update, unless very many fail.
        is_worth_update = bool(known) and len(failures) < MANY_PARTS
        for failure in failures:
            if failure.series in self.covered or not failure.is_due:
                continue
            if is_page_to_come or self._is_covered(failure, known, report, told_at):
                self._cover(failure, told_at, is_further=is_worth_update)
            elif self._has_lasted(failure):
                news.append(failure)

        if news:
            self._add_news(news, now)
            told_at = now
        self.told_at = told_at
        has_further_failures = sum(failure.series in self.covered for failure in failures) > len(known)
        if news or is_page_to_come or has_further_failures:
            self.routes.note_page(report.description.leads)
        if checks and not self._covers_checks:
            self._follow_checks(checks, known, told_at, now)

    def _add_news(self, failures: Sequence[TrafficFailure], now: float) -> None:
        """Record these failures as one piece of news, which covers them from now on."""
        self.news_at.append(now)
        self.news_sources = {failure.source for failure in failures}
        if any(failure.is_general for failure in failures):
            self.further_parts = []  # they would seem to be the reason for this page
        for failure in failures:
            self._cover(failure, now, is_further=True)

    def as_failures(self) -> list[TotalFailure]:
        """Return the news that still holds, each under a name of its own. The first page is no news."""
        # A piece of news holds while a failure that it covers goes on. Triage gets it as a check that is down.
        still_failing = {self.news_of_checks, *(each.news for each in self.covered.values() if each.is_failing)}
        return [
            TotalFailure(f"news {number}", since=at, worked_at=at, has_lasted=True)
            for number, at in enumerate(self.news_at, start=1)
            if number in still_failing
        ]

    # --- Failures that end, or deserve no page ---

    def _forget_ended(self, report: TrafficReport, checks: TotalFailure | None, now: float) -> None:
        if checks is None and self._covers_checks:
            self.news_of_checks = None
            self.checks_recovered_at = now
        ended = {failure.series for failure in report.failures if failure.end_reason}
        for series in self.covered.keys() & ended:
            self.recovered_at[series] = now
        # A failure of the whole also vanishes if it turns out to be that of some parts.
        still_open = {each.series for each in report.failures if each.is_due and not each.echo_of} - ended
        self.covered = {series: each for series, each in self.covered.items() if series in still_open}

    def _passes_over(self, failure: TrafficFailure, now: float) -> bool:
        """Return whether a failure cannot be news, and note the time if it is muted.

        It cannot be if it is muted, deserves only a ticket, or is an *echo* of the other source's failing parts.
        """
        if failure.is_muted:
            self.passed_over_at[failure.series] = now
            if covered := self.covered.get(failure.series):
                covered.is_failing = False
            return True
        return failure.is_ticket or bool(failure.echo_of)

    # --- Failures that people know of ---

    def _has_grown(self, failure: TrafficFailure, report: TrafficReport, told_at: float) -> bool:
        """Bring a covered failure's record up to date, and return whether it is clearly worse than its page said."""
        covered = self.covered[failure.series]
        covered.is_failing = failure.is_failing
        return covered.known.is_exceeded(failure, report, self._known_until(failure, told_at))

    def _known_until(self, failure: TrafficFailure, told_at: float) -> float:
        """Return the time up to which a failure's counts belong to the page, so that a higher share in them is no news.

        That is normally the tick before the page. It is later if the page came before the counts could show how bad the
        failure is.
        """
        has_just_begun = failure.began_by + failure.sample_seconds > told_at
        # A slow source's next count has only a part of a change that the checks or a quicker source have reported.
        is_behind_news = bool(self.news_at) and failure.source not in self.news_sources
        if has_just_begun or is_behind_news or self._covers_checks:
            # The first whole count after the page is then the first to show the failure's full size.
            return told_at + TICK_SECONDS + failure.sample_seconds
        return told_at - TICK_SECONDS

    def _moved_to_another_zone(self, known: Sequence[TrafficFailure], report: TrafficReport) -> list[TrafficFailure]:
        """Return the general failures if they are now in a zone that had worked. Their share alone does not show it."""
        general = [failure for failure in known if failure.is_general and failure.has_failed_in_tick]
        zone = report.description.zone
        if not general or zone is None:
            return []
        has_moved = self.zone not in (None, zone)
        self.zone = zone
        return general if has_moved else []

    def _spread_to_further_routes(self, known: Sequence[TrafficFailure], report: TrafficReport) -> list[TrafficFailure]:
        """Return the failures that now include a route or a host which would page by itself."""
        leads = report.description.leads
        failing = [failure for failure in known if failure.has_failed_in_tick and not failure.is_stop]
        if not failing or leads is None:
            return []
        has_spread = self.routes.follow(leads, paging_share=min(failure.limit for failure in failing))
        return failing if has_spread else []

    # --- New failures ---

    def _is_covered(
        self, failure: TrafficFailure, known: Sequence[TrafficFailure], report: TrafficReport, told_at: float
    ) -> bool:
        """Return whether the latest page covers a failure that it did not report.

        ``known`` are the failures that it covers already.
        """
        if failure.is_stop:
            return self._explains_stop(failure, known, told_at, report.dark_at)
        worked_at = max(failure.worked_at, self.passed_over_at.get(failure.series, NEVER))
        if worked_at > told_at:
            return False
        # While nothing works, the servers may get no requests that could fail.
        is_late = is_late_to_show(failure.traced_to, worked_at, max(told_at, report.dark_at))
        if is_late and (self._began_with(failure, known) or _repeats_parts(failure, known, report)):
            return True
        # Whoever was paged for many parts expects one more small part to fail too.
        shares = [each.share_of_all for each in known if each.source == failure.source and not each.is_stop]
        if len(shares) >= MANY_PARTS and failure.share_of_all <= SMALL_FRACTION * sum(shares):
            return True
        # The same part may be known already from the other source, which counts the same requests.
        at_other_source = (each for each in known if each.part == failure.part)
        return any(not is_clearly_worse(failure.share, each.share) for each in at_other_source)

    def _explains_stop(
        self, stop: TrafficFailure, known: Sequence[TrafficFailure], told_at: float, dark_at: float
    ) -> bool:
        """Return whether requests have stopped because of the outage that has paged."""
        have_checks_paged = self._covers_checks or not known
        has_stopped_with_checks = have_checks_paged and is_late_to_show(stop.since, stop.worked_at, told_at)
        have_callers_given_up = any(each.is_general and each.share >= DOWN_SHARE for each in known)
        # A quiet part is found to be locked out later than the busy ones with which it began.
        # Only a page about a stop counts for that, and not a later one about failed requests.
        stops_told_at = [self.covered[each.series].told_at or told_at for each in known if each.is_stop]
        is_late_part = stop.part != WHOLE and stop.since <= max(stops_told_at, default=NEVER)
        return dark_at > stop.since or has_stopped_with_checks or have_callers_given_up or is_late_part

    def _began_with(self, failure: TrafficFailure, known: Sequence[TrafficFailure]) -> bool:
        """Return whether a failure may be the same fault as one that has paged.

        It may if it neither began clearly before that one, nor long after that one's page.
        """
        # Without a known failure, this one has taken the place of what has paged, as after a new ``part`` setting.
        if self._covers_checks or not known:
            return True
        for paged in known:
            if failure.is_general and not paged.is_general:  # a page about some tenants says nothing of the rest
                continue
            if paged.is_stop and not failure.is_general:  # nor does one about missing requests, of a part's errors
                continue
            # ``traced_to`` is the earliest start that a failure's counts suggest. ``down_by`` and ``began_by`` are
            # times by which it had certainly begun. The former is earlier, and is set if a quiet part was found late.
            certainly_began_by = failure.down_by or failure.began_by
            its_page_at = self.covered[paged.series].told_at or inf
            is_older = certainly_began_by < paged.traced_to - SAME_START_SECONDS
            is_newer = failure.traced_to > its_page_at + CATCHING_UP_SECONDS
            if not is_older and not is_newer:
                return True
        return False

    def _has_lasted(self, failure: TrafficFailure) -> bool:
        """Return whether a failure that no page covers has gone on for long enough to be news."""
        may_have_ended_while_muted = failure.failed_after < self.passed_over_at.get(failure.series, NEVER)
        if not failure.has_failed_in_tick or may_have_ended_while_muted:
            return False
        recovered_at = self.recovered_at.get(failure.series, NEVER)
        return has_lasted_as_return(failure.since, failure.until - failure.since, recovered_at)

    def _cover(self, failure: TrafficFailure, told_at: float, *, is_further: bool) -> None:
        """Record that people know of a failure.

        ``is_further`` means that it is worth an update. Its part then joins ``further_parts``, unless a failure of that
        part is covered already.
        """
        is_named = any(TrafficSeries(source, failure.part) in self.covered for source in ("servers", "clients"))
        if is_further and failure.part != WHOLE and not is_named:
            others = [part for part in self.further_parts if part != failure.part]
            self.further_parts = [*others, failure.part][-MAX_WORST_PARTS:]
        share = KnownShare(share=failure.share, requests=failure.level.requests, shown=failure.shown_time)
        self.covered[failure.series] = _Covered(news=self._latest_news, known=share, told_at=told_at)

    def _follow_checks(self, checks: TotalFailure, known: Sequence[TrafficFailure], told_at: float, now: float) -> None:
        """Decide whether checks that have begun to fail are news, and record them as covered.

        A page for a general failure covers them, since probes are requests like any other. After a page for only some
        parts, they are news even if only one address fails, or only some probes do.
        """
        are_like_any_request = any(failure.is_general for failure in known)
        # A page that has gone out about locked-out parts does not say that anything fails.
        is_about_lock_outs = told_at < now and bool(known) and all(failure.is_stop for failure in known)
        are_late_to_show = not is_about_lock_outs and is_late_to_show(checks.since, checks.worked_at, told_at)
        are_covered = are_like_any_request or are_late_to_show
        if not are_covered:
            if not has_lasted_as_return(checks.since, checks.seconds, self.checks_recovered_at):
                return  # they fail again soon after a recovery, which is news only once it has lasted
            self.news_at.append(now)
            self.told_at = now
        self.news_of_checks = self._latest_news


def _repeats_parts(failure: TrafficFailure, known: Sequence[TrafficFailure], report: TrafficReport) -> bool:
    """Return whether a general failure is only the failed requests of the parts that have paged at the other source.

    If the servers also count healthy anonymous requests, they see three tenants fail where a balancer sees everybody.
    The shares of the two differ, so the numbers of their failed requests are compared.
    """
    failing = [each for each in report.failures if each.series.kind == "requests" and each.is_failing]
    # These include parts that are not yet due. Each of those is judged by itself once it is.
    parts = [each for each in failing if each.source != failure.source and each.part != WHOLE]
    margin_seconds = SAME_START_SECONDS + failure.sample_seconds
    has_same_start = any(abs(failure.traced_to - each.traced_to) <= margin_seconds for each in parts if each in known)
    has_further_parts = not report.parts_failing_alike <= {each.part for each in parts}
    if not failure.is_general or not has_same_start or has_further_parts:
        return False
    own_rate = sum(each.level.failed_per_second for each in failing if each.source == failure.source)
    return own_rate <= (1 + SMALL_FRACTION) * sum(each.level.failed_per_second for each in parts)
