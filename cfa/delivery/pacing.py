"""Group and rate-limit the notifications for one destination (pure).

Nothing is dropped. A notification that may not be sent yet waits, and is later combined with the others that are
waiting if the destination supports that. For example, with ``group_seconds`` 30, the first page goes out at once, and
the pages of the next 30 seconds follow in one message.

A fire drill (a test page) never delays a real notification. It is sent alone and last, and counts towards neither
grouping nor the rate limit.
"""

from collections import deque
from collections.abc import Collection, Sequence
from itertools import takewhile

from cfa.incidents.notification import PendingNotification

MAX_POLL_SECONDS = 5.0
MINUTE = 60.0
MAX_BATCH_SIZE = 100
"""Maximum notifications in one message. The rest go into the next message."""

Batch = tuple[PendingNotification, ...]


class Pacer:
    """The grouping and rate limit of one destination, with the times of its recent messages."""

    def __init__(self, *, can_batch: bool, group_seconds: float = 0.0, most_per_minute: int | None = None) -> None:
        self._can_batch = can_batch
        self._group_seconds = group_seconds
        self._max_per_minute = most_per_minute
        self._send_times: deque[float] = deque()
        self._paged_at = float("-inf")
        self._last_sent_at = float("-inf")
        self._drill_id: str | None = None
        """The id of the last fire drill that was sent."""

    @property
    def paced(self) -> bool:
        """True if grouping or a rate limit is configured."""
        return self._group_seconds > 0 or self._max_per_minute is not None

    @property
    def is_batching(self) -> bool:
        """True if notifications are combined and sent one message at a time."""
        return self._can_batch and self.paced

    def choose(
        self, waiting: Sequence[PendingNotification], busy: Collection[str], now: float, *, slow: Collection[str] = ()
    ) -> tuple[list[Batch], float]:
        """Return the batches to send now, one message each, and the seconds until the next check.

        ``busy`` holds the ids of the incidents with a delivery in flight. ``slow`` is the subset that has waited so
        long for a response that other messages should no longer wait for it.
        """
        by_incident: dict[str, list[PendingNotification]] = {}
        for pending in waiting:
            by_incident.setdefault(pending.notification.incident.id, []).append(pending)
        free = {name: rows for name, rows in by_incident.items() if name not in busy}
        due = [rows for rows in free.values() if rows[0].next_at <= now]
        wait = min((rows[0].next_at - now for rows in free.values() if rows[0].next_at > now), default=MAX_POLL_SECONDS)
        wait = min(wait, MAX_POLL_SECONDS)
        due = [rows for rows in due if not rows[0].notification.incident.is_test] or due
        if not due:
            return [], wait
        due.sort(key=lambda rows: (rows[0].notification.notify != "trigger", rows[0].number))
        quota = self._remaining_quota(now)
        if quota <= 0:
            return [], min(wait, self._send_times[0] + MINUTE - now)
        if not self.is_batching:
            return [(rows[0],) for rows in due[: int(min(quota, len(due)))]], wait
        if any(name != self._drill_id and name not in slow for name in busy):
            return [], wait
        if due[0][0].notification.incident.is_test:
            return [(due[0][0],)], wait
        held_until = self._held_until(due, now)
        if held_until > now:
            return [], min(wait, held_until - now)
        if not self._group_seconds and len(due) <= quota:
            return [(rows[0],) for rows in due[:1]], 0.0
        recipients = due[0][0].notification.only
        same_recipients = (takewhile(lambda pending: pending.notification.only == recipients, rows) for rows in due)
        together = tuple(pending for rows in same_recipients for pending in rows)[:MAX_BATCH_SIZE]
        return [together], wait

    def record_sent(self, batch: Batch, now: float) -> None:
        """Record that a message is being sent."""
        if batch[0].notification.incident.is_test:
            self._drill_id = batch[0].notification.incident.id
            return
        self._send_times.append(now)
        self._last_sent_at = now
        if any(pending.notification.notify == "trigger" for pending in batch):
            self._paged_at = now

    def _remaining_quota(self, now: float) -> float:
        """Return how many more messages the limit per minute allows now."""
        if self._max_per_minute is None:
            return float("inf")
        while self._send_times and self._send_times[0] <= now - MINUTE:
            self._send_times.popleft()
        return self._max_per_minute - len(self._send_times)

    def _held_until(self, due: Sequence[Sequence[PendingNotification]], now: float) -> float:
        """Return the time until which grouping holds the due notifications back.

        A new page waits ``group_seconds`` after the last page. Anything else waits that long after the last message.
        """
        if not self._group_seconds:
            return now
        pages = any(rows[0].notification.notify == "trigger" for rows in due)
        return (self._paged_at if pages else self._last_sent_at) + self._group_seconds
