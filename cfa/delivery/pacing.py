"""Group and rate-limit the notifications for one destination (pure).

Nothing is dropped: a notification that may not go now goes later, in one message with the others that are waiting.
Grouping holds a page back only if another page went to the same destination within ``group_seconds``, so the first is
never delayed. A fire drill holds nothing back: it goes alone, after all real notifications, and counts towards neither
grouping nor the limit.
"""

from collections import deque
from collections.abc import Collection, Sequence
from itertools import takewhile

from cfa.incidents.notification import Pending

LOOK_SECONDS_MOST = 5.0
MINUTE = 60.0
TOGETHER_MOST = 100
"""Maximum notifications in one message. The rest go into the next message."""

Batch = tuple[Pending, ...]


class Pace:
    """The grouping and rate limit of one destination, with the times of its recent messages."""

    def __init__(self, *, gathers: bool, group_seconds: float = 0.0, most_per_minute: int | None = None) -> None:
        self._gathers = gathers
        self._group_seconds = group_seconds
        self._most = most_per_minute
        self._sent: deque[float] = deque()
        self._paged_at = float("-inf")
        self._told_at = float("-inf")
        self._test: str | None = None
        """The id of the last fire drill that was sent."""

    @property
    def paced(self) -> bool:
        """True if grouping or a rate limit is configured."""
        return self._group_seconds > 0 or self._most is not None

    @property
    def gathers(self) -> bool:
        """True if notifications are combined and sent one message at a time."""
        return self._gathers and self.paced

    def choose(
        self, waiting: Sequence[Pending], busy: Collection[str], now: float, *, slow: Collection[str] = ()
    ) -> tuple[list[Batch], float]:
        """Return the batches to send now, one message each, and the seconds until the next check.

        ``busy`` holds the incidents with a delivery in flight; ``slow`` holds those of them that must not block other
        messages.
        """
        by_incident: dict[str, list[Pending]] = {}
        for pending in waiting:
            by_incident.setdefault(pending.notification.incident.id, []).append(pending)
        free = {name: rows for name, rows in by_incident.items() if name not in busy}
        due = [rows for rows in free.values() if rows[0].next_at <= now]
        wait = min(
            (rows[0].next_at - now for rows in free.values() if rows[0].next_at > now), default=LOOK_SECONDS_MOST
        )
        wait = min(wait, LOOK_SECONDS_MOST)
        due = [rows for rows in due if not rows[0].notification.incident.is_test] or due
        if not due:
            return [], wait
        due.sort(key=lambda rows: (rows[0].notification.notify != "trigger", rows[0].number))
        left = self._left(now)
        if left <= 0:
            return [], min(wait, self._sent[0] + MINUTE - now)
        if not self.gathers:
            return [(rows[0],) for rows in due[: int(min(left, len(due)))]], wait
        if any(name != self._test and name not in slow for name in busy):
            return [], wait
        if due[0][0].notification.incident.is_test:
            return [(due[0][0],)], wait
        held = self._held_until(due, now)
        if held > now:
            return [], min(wait, held - now)
        if not self._group_seconds and len(due) <= left:
            return [(rows[0],) for rows in due[:1]], 0.0
        recipients = due[0][0].notification.only
        alike = (takewhile(lambda pending: pending.notification.only == recipients, rows) for rows in due)
        together = tuple(pending for rows in alike for pending in rows)[:TOGETHER_MOST]
        return [together], wait

    def sent(self, batch: Batch, now: float) -> None:
        """Record that a message is being sent."""
        if batch[0].notification.incident.is_test:
            self._test = batch[0].notification.incident.id
            return
        self._sent.append(now)
        self._told_at = now
        if any(pending.notification.notify == "trigger" for pending in batch):
            self._paged_at = now

    def _left(self, now: float) -> float:
        """Return how many more messages the limit per minute allows now."""
        if self._most is None:
            return float("inf")
        while self._sent and self._sent[0] <= now - MINUTE:
            self._sent.popleft()
        return self._most - len(self._sent)

    def _held_until(self, due: Sequence[Sequence[Pending]], now: float) -> float:
        """Return the end of the grouping window: that of the last page for a page, else that of the last message."""
        if not self._group_seconds:
            return now
        pages = any(rows[0].notification.notify == "trigger" for rows in due)
        return (self._paged_at if pages else self._told_at) + self._group_seconds
