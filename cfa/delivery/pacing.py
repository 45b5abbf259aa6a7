"""Group, rate-limit and retry the notifications for one destination (pure).

A notification that may not be sent yet waits, and is later combined with the others that are waiting if the
destination supports that. A destination that was away gets each incident's backlog as one notification, and those that
have ended in one message.

A fire drill (a test page) never delays a real notification. It is sent alone and last, and counts towards neither
grouping nor the rate limit.
"""

from collections import deque
from collections.abc import Collection, Iterable, Sequence
from itertools import groupby

from cfa.delivery.catching_up import condensed
from cfa.incidents.notification import Notification, PendingNotification

MAX_POLL_SECONDS = 5.0
MINUTE = 60.0
BACKOFF_FIRST_SECONDS, MAX_BACKOFF_SECONDS = 0.5, 60.0
MAX_BATCH_SIZE = 100
"""Maximum notifications in one message. The rest go into the next message."""

Batch = tuple[PendingNotification, ...]
Rows = Sequence[PendingNotification]
"""The pending notifications of one incident, in order."""


class Pacer:
    """The grouping and rate limit of one destination, with the times of its recent messages.

    ``can_condense`` is false for one that must get every notification.
    """

    def __init__(
        self,
        *,
        can_batch: bool,
        can_condense: bool = False,
        group_seconds: float = 0.0,
        most_per_minute: int | None = None,
    ) -> None:
        self._can_batch, self._can_condense = can_batch, can_condense
        self._group_seconds = group_seconds
        self._max_per_minute = most_per_minute
        self._send_times: deque[float] = deque()
        self._paged_at = float("-inf")
        self._last_sent_at = float("-inf")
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
        free = {name: rows for name, rows in _by_incident(waiting).items() if name not in busy}
        due = [rows for rows in free.values() if _next_at(rows) <= now]
        if any(rows[0].attempts and not _has_open_page(rows) for rows in due):  # no other retry overtakes a page's
            due = [rows for rows in free.values() if _next_at(rows) <= now or _has_open_page(rows)]
        wait = min((_next_at(rows) - now for rows in free.values() if _next_at(rows) > now), default=MAX_POLL_SECONDS)
        wait = min(wait, MAX_POLL_SECONDS)
        due = [rows for rows in due if not rows[0].notification.incident.is_test] or due
        if not due:
            return [], wait
        was_away = self._can_condense and any(pending.attempts for pending in waiting)
        due.sort(key=lambda rows: (not _has_open_page(rows), rows[-1].notification.is_end, rows[0].number))
        quota = self._remaining_quota(now)
        if quota <= 0:
            return [], min(wait, self._send_times[0] + MINUTE - now)
        if not self.is_batching:
            batches: list[Batch] = self._backlogs(due, free.values()) if was_away else [(rows[0],) for rows in due]
            return batches[: int(min(quota, len(batches)))], wait
        if any(name != self._drill_id and name not in slow for name in busy):
            return [], wait
        if due[0][0].notification.incident.is_test:
            return [(due[0][0],)], wait
        held_until = self._held_until(due, now)
        if held_until > now:
            return [], min(wait, held_until - now)
        if not self._group_seconds and len(due) <= quota and not was_away:
            return [(rows[0],) for rows in due[:1]], 0.0
        return [_together(due)], wait

    def _backlogs(self, due: Sequence[Rows], free: Iterable[Rows]) -> list[Batch]:
        """Return a batch for each open incident, and then one for all that have ended, if they can be combined."""
        ended = [rows for rows in due if self._can_batch and rows[-1].notification.is_end]
        later = [rows for rows in free if ended and rows[-1].notification.is_end and rows not in ended]
        single = [_together([rows]) for rows in due if rows not in ended]
        return [*single, _together([*ended, *later])] if ended else single

    def messages(self, batch: Batch, at: float) -> dict[tuple[int, ...], Notification]:
        """Return the notifications to send for a batch, by the numbers of the rows that each stands for."""
        if not self._can_condense or (self.is_batching and not any(pending.attempts for pending in batch)):
            return {(pending.number,): pending.notification for pending in batch}
        runs = (
            list(run)
            for rows in _by_incident(batch).values()
            for _, run in groupby(rows, key=lambda pending: pending.notification.only)
        )
        return {
            tuple(pending.number for pending in rows): condensed([pending.notification for pending in rows], at)
            for rows in runs
        }

    def resume(self, sent_at: float, paged_at: float) -> None:
        """Go on from the last message and the last page of an earlier run, so that a reload shortens no grouping."""
        self._last_sent_at, self._paged_at = max(self._last_sent_at, sent_at), max(self._paged_at, paged_at)

    def record_sent(self, batch: Batch, now: float) -> None:
        """Record that a message is being sent."""
        if batch[0].notification.incident.is_test:
            self._drill_id = batch[0].notification.incident.id
            return
        if all(pending.notification.only for pending in batch):  # a retry to some must not hold back the others
            return
        self._send_times.append(now)
        self._last_sent_at = now
        if any(_is_page(pending) and not pending.notification.only for pending in batch):
            self._paged_at = now

    def _remaining_quota(self, now: float) -> float:
        """Return how many more messages the limit per minute allows now."""
        if self._max_per_minute is None:
            return float("inf")
        while self._send_times and self._send_times[0] <= now - MINUTE:
            self._send_times.popleft()
        return self._max_per_minute - len(self._send_times)

    def _held_until(self, due: Sequence[Rows], now: float) -> float:
        """Return the time until which grouping holds the due notifications back.

        A new page waits ``group_seconds`` after the last page. Anything else waits that long after the last message.
        """
        if not self._group_seconds:
            return now
        pages = any(_is_page(pending) for rows in due for pending in rows)
        return (self._paged_at if pages else self._last_sent_at) + self._group_seconds


def _next_at(rows: Rows) -> float:
    """Return when an incident is due. News for all recipients does not wait for a retry to some of them."""
    return min(rows[0].next_at, next((each for each in rows if not each.notification.only), rows[0]).next_at)


def _is_page(pending: PendingNotification) -> bool:
    return pending.notification.notify == "trigger"


def _has_open_page(rows: Rows) -> bool:
    return any(map(_is_page, rows)) and not rows[-1].notification.is_end


def _by_incident(waiting: Iterable[PendingNotification]) -> dict[str, list[PendingNotification]]:
    by_incident: dict[str, list[PendingNotification]] = {}
    for pending in waiting:
        by_incident.setdefault(pending.notification.incident.id, []).append(pending)
    return by_incident


def _together(incidents: Sequence[Rows]) -> Batch:
    """Return the rows for one attempt. Those that wait for a broken recipient take no room from the rest."""
    rows = [pending for each in incidents for pending in each]
    surplus = {pending.number for pending in [each for each in rows if not each.notification.only][MAX_BATCH_SIZE:]}
    return tuple(pending for pending in rows if pending.number not in surplus)


def retry_at(*, attempts: int, now: float, jitter: float) -> float:
    """Return the time of the next attempt after ``attempts`` failures. The delay doubles from 0.5 s to a minute.

    ``jitter`` in [0, 1) shortens the delay by up to half, so that many notifications do not retry in step.
    """
    wait = min(MAX_BACKOFF_SECONDS, BACKOFF_FIRST_SECONDS * 2.0 ** min(attempts - 1, 16))
    return now + wait * (1.0 - 0.5 * jitter)
