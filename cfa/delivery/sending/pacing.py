"""Group, rate-limit and retry the notifications for one destination (pure).

A notification that may not be sent yet waits, and is later combined with the others that are waiting if the destination
supports that. When a destination works again after failed deliveries, it *catches up*: the waiting notifications of
each incident are condensed into one, and all incidents that have ended meanwhile share one message.

Each pending notification is a *row* of the outbox table, and an incident's rows are its *backlog*. :meth:`Pacer.choose`
picks the *batches* of rows to send now, and :meth:`Pacer.messages` turns a batch into notifications.

A destination may have several recipients, such as mail addresses. If a delivery reaches only some of them, the row
stays pending, and its ``notification.only`` lists the recipients that are left.

A fire drill (a test page) never delays a real notification. It is sent alone and last, and counts towards neither
grouping nor the rate limit.
"""

from collections import deque
from collections.abc import Collection, Iterable, Sequence
from itertools import groupby
from math import inf

from cfa.delivery.sending.catching_up import condensed
from cfa.incidents.notification import Notification, PendingNotification
from fivenines_core.model.grouping import group_by
from fivenines_core.model.retrying import backoff_seconds
from fivenines_core.model.time_units import MINUTE_SECONDS

MAX_POLL_SECONDS = 5.0
BACKOFF_FIRST_SECONDS = 0.5
MAX_BACKOFF_SECONDS = 60.0
MAX_BATCH_SIZE = 100
"""Maximum notifications in one message. The rest go into the next message."""

type Batch = tuple[PendingNotification, ...]
"""The pending notifications that go out in one attempt."""
type Backlog = Sequence[PendingNotification]
"""The pending notifications of one incident, in order."""


class Pacer:
    """The grouping and rate limit of one destination, with the times of its recent messages.

    ``can_batch`` is true for a destination that people read, such as a chat, where one message can show several
    incidents. ``can_condense`` is true if one notification may replace several about the same incident. It is false for
    a webhook or the log, which must get every notification.
    """

    def __init__(
        self,
        *,
        can_batch: bool,
        can_condense: bool = False,
        group_seconds: float = 0.0,
        most_per_minute: int | None = None,
    ) -> None:
        self._can_batch = can_batch
        self._can_condense = can_condense
        self._group_seconds = group_seconds
        self._max_per_minute = most_per_minute
        self._send_times: deque[float] = deque()
        self._paged_at = -inf
        self._last_sent_at = -inf
        self._drill_id: str | None = None
        """The id of the last fire drill that was sent."""

    @property
    def is_batching(self) -> bool:
        """True if notifications are combined and sent one message at a time."""
        return self._can_batch and (self._group_seconds > 0 or self._max_per_minute is not None)

    def choose(
        self, waiting: Sequence[PendingNotification], busy: Collection[str], now: float, *, slow: Collection[str] = ()
    ) -> tuple[list[Batch], float]:
        """Return the batches to send now, one message each, and the seconds until the next check.

        ``busy`` holds the ids of the incidents with a delivery in flight. ``slow`` is the subset that has waited so
        long for a response that other messages should no longer wait for it.
        """
        backlogs = [backlog for incident_id, backlog in _by_incident(waiting).items() if incident_id not in busy]
        waits_for_retries = [_next_at(backlog) - now for backlog in backlogs if _next_at(backlog) > now]
        wait = min([MAX_POLL_SECONDS, *waits_for_retries])
        due = _due_backlogs(backlogs, now)
        if not due:
            return [], wait

        quota = self._remaining_quota(now)
        if quota <= 0:
            quota_returns_at = self._send_times[0] + MINUTE_SECONDS
            return [], min(wait, quota_returns_at - now)

        # ``attempts`` counts a row's failed deliveries.
        is_catching_up = self._can_condense and any(pending.attempts for pending in waiting)
        if not self.is_batching:
            batches = self._catch_up_batches(due, backlogs) if is_catching_up else [_first_of(each) for each in due]
            allowed_count = int(min(quota, len(batches)))  # the quota may be infinite
            return batches[:allowed_count], wait

        # One message at a time, so that whatever arrives meanwhile is combined.
        awaits_response = any(incident_id != self._drill_id and incident_id not in slow for incident_id in busy)
        if awaits_response:
            return [], wait
        # ``due`` holds a fire drill only if no real notification is due.
        if _is_fire_drill(due[0]):
            return [_first_of(due[0])], wait
        held_until = self._held_until(due, now)
        if held_until > now:
            return [], min(wait, held_until - now)
        # With only a rate limit, notifications go out singly for as long as the limit has room for all of them.
        if not self._group_seconds and len(due) <= quota and not is_catching_up:
            return [_first_of(due[0])], 0.0  # no wait, so that the next one can follow at once
        return [_together(due)], wait

    def _catch_up_batches(self, due: Sequence[Backlog], backlogs: Sequence[Backlog]) -> list[Batch]:
        """Return a batch for each due incident. Those that have ended share the last one, if the destination can batch.

        ``backlogs`` also has the backlogs that are not ``due``.
        """
        ended = [backlog for backlog in due if _has_ended(backlog)]
        if not ended or not self._can_batch:
            return [_together([backlog]) for backlog in due]
        still_open = [_together([backlog]) for backlog in due if not _has_ended(backlog)]
        # Ended incidents whose retry is not due yet are included too. Otherwise news of outages that are over would
        # arrive in separate messages over the next minute.
        ended += [backlog for backlog in backlogs if _has_ended(backlog) and backlog not in ended]
        return [*still_open, _together(ended)]

    def messages(self, batch: Batch, at: float) -> dict[tuple[int, ...], Notification]:
        """Return the notifications to send for a batch, each keyed by the numbers of the rows that it covers."""
        # A digest, the message that grouping makes of several notifications, lists each of them. Notifications are
        # condensed only if they piled up after a failed delivery.
        is_fresh_digest = self.is_batching and not any(pending.attempts for pending in batch)
        if is_fresh_digest or not self._can_condense:
            return {(pending.number,): pending.notification for pending in batch}
        messages = {}
        for backlog in _by_incident(batch).values():
            # Rows that are left for different recipients cannot become one message.
            for _, group in groupby(backlog, key=lambda pending: pending.notification.only):
                rows = list(group)
                numbers = tuple(pending.number for pending in rows)
                messages[numbers] = condensed([pending.notification for pending in rows], at)
        return messages

    def resume(self, sent_at: float, paged_at: float) -> None:
        """Take over the times of the last message and the last page, so that a reload does not cut grouping short."""
        self._last_sent_at = max(self._last_sent_at, sent_at)
        self._paged_at = max(self._paged_at, paged_at)

    def record_sent(self, batch: Batch, now: float) -> None:
        """Record that a message is being sent."""
        if _is_fire_drill(batch):
            self._drill_id = batch[0].notification.incident.id
            return
        # Retries to one broken recipient must not hold back the messages to the others.
        for_everybody = [pending for pending in batch if _is_for_everybody(pending)]
        if not for_everybody:
            return
        self._send_times.append(now)
        self._last_sent_at = now
        if _has_page(for_everybody):
            self._paged_at = now

    def _remaining_quota(self, now: float) -> float:
        """Return how many more messages the limit per minute allows now."""
        if self._max_per_minute is None:
            return inf
        while self._send_times and self._send_times[0] <= now - MINUTE_SECONDS:
            self._send_times.popleft()
        return self._max_per_minute - len(self._send_times)

    def _held_until(self, due: Sequence[Backlog], now: float) -> float:
        """Return the time until which grouping holds the due notifications back.

        A new page waits ``group_seconds`` after the last page. Anything else waits that long after the last message.
        """
        if not self._group_seconds:
            return now
        if any(_has_page(backlog) for backlog in due):
            return self._paged_at + self._group_seconds
        return self._last_sent_at + self._group_seconds


def _due_backlogs(backlogs: Sequence[Backlog], now: float) -> list[Backlog]:
    """Return the backlogs to send now: those with an open page first, and those of ended incidents last.

    Fire drills are returned only if nothing else is due.
    """
    due = [backlog for backlog in backlogs if _next_at(backlog) <= now]
    # If a retry without an open page is due, the open pages are sent too, even if their own retry is not due. Otherwise
    # a destination that works again could get a mere update before a page.
    is_lesser_retry_due = any(backlog[0].attempts and not _has_open_page(backlog) for backlog in due)
    if is_lesser_retry_due:
        due = [backlog for backlog in backlogs if _next_at(backlog) <= now or _has_open_page(backlog)]
    real = [backlog for backlog in due if not _is_fire_drill(backlog)]
    return sorted(real or due, key=_sending_order)


def _sending_order(backlog: Backlog) -> tuple[bool, bool, int]:
    """Return a sort key that puts open pages first and ended incidents last, and otherwise older rows first."""
    return (not _has_open_page(backlog), _has_ended(backlog), backlog[0].number)


def _next_at(backlog: Backlog) -> float:
    """Return when an incident's backlog is next due.

    That is normally when its first row is due. But if that row only waits to retry some recipients, a later row for all
    recipients makes the backlog due earlier.
    """
    for pending in backlog:
        if _is_for_everybody(pending):
            return min(backlog[0].next_at, pending.next_at)
    return backlog[0].next_at


def _is_for_everybody(pending: PendingNotification) -> bool:
    return not pending.notification.only


def _is_fire_drill(backlog: Backlog) -> bool:
    return backlog[0].notification.incident.is_test


def _has_ended(backlog: Backlog) -> bool:
    return backlog[-1].notification.is_end


def _has_page(rows: Iterable[PendingNotification]) -> bool:
    """Return whether one of the rows is a page, which is a notification of the kind "trigger"."""
    return any(pending.notification.notify == "trigger" for pending in rows)


def _has_open_page(backlog: Backlog) -> bool:
    return _has_page(backlog) and not _has_ended(backlog)


def _by_incident(waiting: Iterable[PendingNotification]) -> dict[str, list[PendingNotification]]:
    return group_by(waiting, lambda pending: pending.notification.incident.id)


def _first_of(backlog: Backlog) -> Batch:
    return (backlog[0],)


def _together(backlogs: Sequence[Backlog]) -> Batch:
    """Return the rows of these backlogs as one batch, up to the limit of ``MAX_BATCH_SIZE``.

    Rows that are left for only some recipients do not count towards the limit, so that retries to a broken recipient
    cannot crowd out new notifications.
    """
    rows = [pending for backlog in backlogs for pending in backlog]
    for_everybody = [pending for pending in rows if _is_for_everybody(pending)]
    surplus = {pending.number for pending in for_everybody[MAX_BATCH_SIZE:]}
    return tuple(pending for pending in rows if pending.number not in surplus)


def retry_at(*, attempts: int, now: float, jitter: float) -> float:
    """Return the time of the next attempt after ``attempts`` failures. The delay doubles from 0.5 s to a minute.

    ``jitter`` in [0, 1) shortens the delay by up to half, so that many notifications do not retry in step.
    """
    wait = backoff_seconds(attempts, BACKOFF_FIRST_SECONDS, MAX_BACKOFF_SECONDS)
    return now + wait * (1.0 - 0.5 * jitter)
