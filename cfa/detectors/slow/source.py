"""Keep the latest responses that one source has timed, and open, raise and end its finding (pure)."""

import msgspec

from cfa.detectors.slow import rules
from cfa.detectors.slow.places import Places, fade
from cfa.detectors.slow.report import BUDGET_AT_RISK, MOSTLY_SLOW, SLOW, SLOW_DAY, Counts, Finding
from cfa.incidents.recovery_reasons import RECOVERED
from cfa.incidents.removal import NO_RECENT_RESULTS
from fivenines_core.wire.marks import NEVER, Timestamp

TICKET_SECONDS = 60.0
REPEAT_SECONDS = 2 * rules.DAY_SECONDS
REPEATED_TICKET_SECONDS = 600.0
"""Within ``REPEAT_SECONDS`` of a recovery, a miss must be worse and last so long. Each day's peak is then no ticket."""
PROBES_PAGE_SECONDS = 30.0
LOOSEST_OBJECTIVE = 0.9
"""Below this objective, half of the requests may be slow by chance."""
CALM_SECONDS = 60.0
"""The evidence for an end must cover so long, which gives every server time to be counted."""
CALM_EXPECTED_SLOW = 15
"""A ticket ends after so many responses that this many would have been slow at its own share."""
LEAST_CALM = 5
CEASED_SECONDS = 1_800.0
CEASED_PAUSES = 5
"""Responses have ceased after ``CEASED_SECONDS``, or after so many of the source's usual pauses if that is longer."""


class SourceResponses(msgspec.Struct, omit_defaults=True):
    """The successful responses of one service, as its checks, its servers or its clients have timed them."""

    are_probes: bool = False
    arriving: Counts | None = None
    """The responses since the last tick."""
    ticks: list[Counts] = []
    hours: list[Counts] = []
    """The last day. The slow responses of findings that have ended count as fast here, because they are no news."""
    fast_at: Timestamp = NEVER
    ended_at: Timestamp = NEVER
    """When its latest finding ended."""
    recovered_at: Timestamp = NEVER
    """When one last ended with a recovery."""
    down_at: Timestamp = NEVER
    """When the service was last down, which explains a lack of successes."""
    finding: Finding | None = None
    places: Places = {}

    def add(self, counts: Counts) -> None:
        """Count responses, which the next tick will judge."""
        if counts.total:
            self.arriving = self.arriving + counts if self.arriving else counts

    def judge(self, objective: float, now: float) -> str:
        """Apply a tick. Return the reason if its finding has ended, or else ""."""
        allowed = 1 - objective
        self.hours = [hour for hour in self.hours if now - hour.until < rules.DAY_SECONDS]
        if self.arriving:
            self._take_in(self.arriving, allowed)
            self.arriving = None
        if self.finding is None and not any(hour.slow for hour in self.hours):
            self.places = {}
            return ""

        if self._has_ceased(now):
            if self.finding is None:
                return ""
            self.forget(now)
            return NO_RECENT_RESULTS

        page = self._page(objective, now)
        if page is None or not (self.finding and self.finding.pages):
            self._open(page or self._ticket(allowed, now), now)
        if self.finding is None:
            if all(tick.share <= allowed for tick in self.ticks[-rules.KEPT_TICKS // 4 :]):
                self.places = {}
            return ""
        if page is None and self._has_recovered(self.finding, allowed):
            self._end(now)
            self.recovered_at = now
            return RECOVERED
        return ""

    def forget(self, now: float) -> None:
        """End the finding without a recovery. Only new responses can open another."""
        self._end(now)
        self.ticks = []

    def reset_counts(self, now: float) -> None:
        """Forget all responses, but keep the finding until new ones end it."""
        self.ticks = [Counts(now, now, total=0, slow=0)]  # from here, a lack of responses is measured
        self.fast_at = now
        self.hours = []
        self.places = {}

    def _end(self, now: float) -> None:
        self.finding = None
        self.ended_at = now
        self.hours = [Counts(hour.since, hour.until, hour.total, slow=0) for hour in self.hours]

    def _take_in(self, tick: Counts, allowed: float) -> None:
        if tick.slow < tick.total:
            self.fast_at = tick.until
        elif not self.ticks:
            self.fast_at = tick.since  # nothing is known of the time before
        self.ticks = [*self.ticks, tick][-rules.KEPT_TICKS :]
        if self.hours and tick.until - self.hours[-1].since < rules.HOUR_SECONDS:
            self.hours[-1] += tick
        else:
            self.hours.append(tick)
        fade(self.places)
        if finding := self.finding:
            share, responses = self._calm_needed(finding, allowed)
            finding.counts += tick
            # It is measured between arrivals, because one server's count of a minute says nothing of the others.
            arrival = Counts(tick.until, tick.until, tick.total, tick.slow)
            finding.calm = finding.calm + arrival if finding.calm else arrival
            if tick.share > share:
                finding.latest = tick
            if finding.calm.slow > share * max(responses, finding.calm.total):
                finding.calm = None

    # --- Opening ---

    def _page(self, objective: float, now: float) -> tuple[str, Counts] | None:
        """Return the reason and the responses of the first rule for a page that holds."""
        allowed = 1 - objective
        ticks = self._ticks_after(self.ended_at)  # what has had its all-clear is no reason for another page
        if self.are_probes:
            return self._page_for_probes(ticks, allowed)
        counts = rules.nothing_fast(ticks, self.fast_at, now)
        if counts is None and objective >= LOOSEST_OBJECTIVE:
            counts = rules.mostly_slow(ticks, now)
        return (MOSTLY_SLOW, counts) if counts else None

    def _page_for_probes(self, ticks: list[Counts], allowed: float) -> tuple[str, Counts] | None:
        if counts := rules.clear_miss(ticks, allowed, PROBES_PAGE_SECONDS, least_share=rules.PAGE_SHARE):
            return MOSTLY_SLOW, counts
        finding = self.finding
        is_slow_now = finding is not None and finding.reason == SLOW and finding.calm is None
        if finding and is_slow_now and rules.threatens_budget(finding.counts, allowed):
            return BUDGET_AT_RISK, finding.counts
        return None

    def _ticket(self, allowed: float, now: float) -> tuple[str, Counts] | None:
        """Return the reason and the responses for a new ticket, or for one whose share has tripled."""
        finding = self.finding
        if finding is None:
            if counts := self._clear_miss(allowed, now):
                return SLOW, counts
            counts = rules.slow_day(self.hours, allowed, now)
            return (SLOW_DAY, counts) if counts else None
        if finding.pages:
            return None
        tripled = rules.TRIPLE * finding.first_share
        # Each third must be well above the known share, so that one pause amid steady slowness is no news.
        counts = rules.clear_miss(self.ticks, 2 * finding.first_share, TICKET_SECONDS, least_share=tripled)
        if counts is None and self.hours and rules.summed(self.hours).share >= tripled:
            counts = rules.slow_day(self.hours, allowed, now)
        return (finding.reason, counts) if counts else None

    def _clear_miss(self, allowed: float, now: float) -> Counts | None:
        """Apply the quick rule. Real requests come in bursts, so slow ones prove less than slow probes do."""
        if self.are_probes:
            return rules.clear_miss(self._ticks_after(self.ended_at), allowed, TICKET_SECONDS)
        ticks = self._ticks_after(max(self.ended_at, now - rules.HOUR_SECONDS))
        if now - self.recovered_at < REPEAT_SECONDS:
            return rules.clear_miss(ticks, rules.TRIPLE * allowed, REPEATED_TICKET_SECONDS, least_slow=rules.LEAST_SLOW)
        return rules.clear_miss(ticks, allowed, TICKET_SECONDS, least_slow=rules.LEAST_SLOW)

    def _open(self, found: tuple[str, Counts] | None, now: float) -> None:
        if found:
            reason, counts = found
            latest = next((tick for tick in reversed(self.ticks) if tick.slow), counts)
            self.finding = Finding(reason, now, counts, first_share=counts.share, latest=latest)

    def _ticks_after(self, at: float) -> list[Counts]:
        return [tick for tick in self.ticks if tick.until > at]

    # --- Ending ---

    def _calm_needed(self, finding: Finding, allowed: float) -> tuple[float, float]:
        """Return the highest share of slow responses that ends a finding, and how many responses must show it."""
        if finding.pages and not self.are_probes:
            # A loose objective may allow more. The margin makes "at most" mean "under".
            return max(allowed, rules.STILL_SLOW_SHARE - 1e-9), rules.LEAST_SLOW
        return allowed, max(LEAST_CALM, CALM_EXPECTED_SLOW * (1 - finding.first_share) / finding.first_share)

    def _has_recovered(self, finding: Finding, allowed: float) -> bool:
        if finding.reason == SLOW_DAY and rules.is_day_still_slow(self.hours, allowed):
            return False
        _, responses = self._calm_needed(finding, allowed)
        return finding.calm is not None and finding.calm.total >= responses and finding.calm.seconds >= CALM_SECONDS

    def _has_ceased(self, now: float) -> bool:
        if not self.ticks:
            return True
        silent_seconds = now - max(self.ticks[-1].until, self.down_at)
        if self.finding and self.finding.reason == SLOW_DAY:
            return silent_seconds >= rules.DAY_SECONDS
        usual_pause = (self.ticks[-1].until - self.ticks[0].since) / len(self.ticks)
        return silent_seconds >= max(CEASED_SECONDS, CEASED_PAUSES * usual_pause)
