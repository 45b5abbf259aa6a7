"""The four ways in which successes go missing at a source (pure). Each returns what it finds, or None.

``seconds`` is for how long they must have been missing. Rates are in requests a second.
"""

from typing import NamedTuple

from cfa.detectors.traffic.counts.writers import share_of_lost
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.stops import expectation
from cfa.detectors.traffic.stops.shortfall import Shortfall
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.model.time_units import MINUTE_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.traffic import StopKind

ABOVE_PROBES_FACTOR = 4
"""Traffic must be so many times our own probes in it, or a lull could pass for a stop."""


class Missing(NamedTuple):
    """Good requests that came at a ``rate`` have been missing ``since`` a time. It pages only if ``is_serious``."""

    kind: StopKind
    since: float
    rate: float
    is_serious: bool
    writers: tuple[str, ...] = ()
    ignored_statuses: tuple[str, ...] = ()
    """The deliberate statuses, if the other 4xx explain a refusal by themselves."""


def stop(shortfall: Shortfall, seconds: float, now: float) -> Missing | None:
    """Find that a fifth or less is left of the traffic. That is serious if last week says that it is to be expected."""
    flow = shortfall.flow
    expected = expectation.expected_rate(flow.volume, now)
    # If last week gives no expectation, a source that has just been busy can still have a stop, but not a serious one.
    rate = expected or expectation.busy_rate(flow.volume, flow.probe_rate, now)
    if rate is None or not flow.can_trust_silence(shortfall.source, seconds, now):
        return None
    # A server that cannot be read may still serve its share, so that share is not expected in the counts. If it has
    # been unreadable for long, the usual volume lacks it already.
    lost = shortfall.source.writers.lost(now).values()
    unread = [each for each in lost if (each.unread_since or 0.0) >= flow.volume.until - INTERVAL_SECONDS]
    readable_share = 1 - share_of_lost(unread)
    rate *= readable_share
    if readable_share < thresholds.LEAST_WRITER_SHARE or rate < ABOVE_PROBES_FACTOR * flow.probe_rate:
        return None
    # The traffic must be missing right now, and also over all of ``seconds``.
    if shortfall.latest_rate(thresholds.BACK_SECONDS) > thresholds.STOPPED_FRACTION * rate:
        return None
    left = shortfall.latest_rate(seconds)
    # At first the expected rate comes from the ledger, which takes 4xx for successes. So they count here too.
    if flow.volume.until < flow.began_at + 2 * INTERVAL_SECONDS:
        left = shortfall.totals.between(now - seconds, now).requests / seconds - flow.probe_rate
    if left > thresholds.STOPPED_FRACTION * rate:
        return None
    since = shortfall.fell_at(thresholds.KEPT_FRACTION * rate, now)
    if since > now - seconds:
        return None
    # Requests that new settings leave out, such as health checks, go missing too.
    may_be_left_out = since <= shortfall.source.counting_changed_at + MINUTE_SECONDS
    is_serious = bool(expected) and not may_be_left_out and not expectation.may_begin_day_off(flow.volume, now)
    # If the requests are being refused, that makes the more helpful message. The rule for refusals waits for the
    # counts and may be a tick behind, so it is asked here with half the time.
    if refused := refusal(shortfall, seconds / 2, now):
        return refused._replace(is_serious=is_serious or refused.is_serious)
    return Missing("stop", since, rate, is_serious)


def refusal(shortfall: Shortfall, seconds: float, now: float) -> Missing | None:
    """Find that half of the good requests are missing, and that further 4xx make up half of the loss.

    For example, 100 good requests a second have fallen to 40, and there are at least 30 more 4xx a second than before.
    If it takes deliberate statuses to explain the loss, that is serious only if at most a fifth is left.
    """
    end = shortfall.history.until
    span = (end - seconds, end)
    # Most ticks end here: even the mildest refusal has one 4xx for every two other requests.
    least_refusals = max(thresholds.TELLING_FAILURES / seconds, shortfall.rate_between(*span) / 2)
    if shortfall.refusal_rate(*span) < least_refusals or now - end > seconds:
        return None
    # It began when the rate fell below the middle between the usual one and the most that a refusal leaves.
    middle_rate = (1 + thresholds.KEPT_FRACTION) / 2 * shortfall.rate_before(end - seconds)
    since = shortfall.fell_at(middle_rate, end)
    rate = shortfall.rate_before(since)
    left = max(shortfall.rate_between(*span), shortfall.rate_between(end - thresholds.BACK_SECONDS, end))
    if not rate or since > end - seconds or left > thresholds.KEPT_FRACTION * rate:
        return None
    if since < shortfall.flow.began_at + TICK_SECONDS:  # earlier counts have their 4xx among the successes
        return None
    # The 4xx must have come with the loss. A scanner that begins in a lull has not caused it.
    onset = (since, since + seconds / 2)

    def is_explained(usual_refusals: float, without: tuple[str, ...] = ()) -> bool:
        return all(
            shortfall.refusal_rate(*each, without) - usual_refusals >= (rate - shortfall.rate_between(*each)) / 2
            for each in (span, onset)
        )

    usual = shortfall.baseline(since)
    is_busy = rate * INTERVAL_SECONDS >= thresholds.BUSY_REQUESTS
    if is_explained(usual.refusals - usual.deliberate, without=thresholds.DELIBERATE_STATUSES):
        return Missing("refusal", since, rate, is_serious=is_busy, ignored_statuses=thresholds.DELIBERATE_STATUSES)
    if is_explained(usual.refusals):
        return Missing("refusal", since, rate, is_serious=is_busy and left <= thresholds.STOPPED_FRACTION * rate)
    return None


def crash(shortfall: Shortfall, seconds: float, now: float) -> Missing | None:
    """Find that the servers which had the requests are down, in the middle of their work."""
    writers = shortfall.source.writers.by_name
    down = {name: writer for name, writer in writers.items() if writer.is_down and not writer.has_left}
    surviving_share = 1 - share_of_lost(down.values())
    if surviving_share >= thresholds.LEAST_WRITER_SHARE or shortfall.flow.is_often_shut_down(now):
        return None
    since = max(writer.counted_until for writer in down.values())
    # Servers that were stopped long ago do not explain why the traffic is low now.
    if not seconds <= now - since <= thresholds.SHUTDOWN_SECONDS or since < shortfall.flow.settled_until:
        return None
    earliest = max(since - INTERVAL_SECONDS, shortfall.history.since)
    requests = shortfall.totals.between(earliest, since).requests
    if requests < thresholds.BUSY_REQUESTS:
        return None
    rate = requests / (since - earliest)
    if shortfall.rate_between(since, now) > thresholds.STOPPED_FRACTION * rate:
        return None
    return Missing("crash", since, rate, is_serious=True, writers=tuple(sorted(down)))


def lost_writers(shortfall: Shortfall, now: float) -> Missing | None:
    """Find the busy files, shippers and replicas whose requests have been missing from the total for five minutes."""
    writers = shortfall.source.writers.by_name.values()
    if any(each.unread_since and each.unread_since < now - thresholds.IDLE_SECONDS for each in writers):
        return None  # the collector has a ticket for what it cannot read
    lost = {}
    for name, writer in shortfall.source.writers.lost(now).items():
        is_large = writer.silence and writer.silence.was_busy and writer.silence.share >= thresholds.LEAST_WRITER_SHARE
        # Only files, shippers and replicas have a clock of their own.
        if writer.clock and is_large and shortfall.source.writers.is_given_up(name, now):
            lost[name] = writer
    if not lost:
        return None
    since = min(writer.counted_until for writer in lost.values())
    rate = sum(writer.silence.per_second for writer in lost.values() if writer.silence)
    return Missing("lost_writer", since, rate, is_serious=False, writers=tuple(sorted(lost)))
