"""SQL for the outbox: the table of notifications, with one row per destination and its delivery status (shell).

A ``trigger`` notification starts a page; ``update`` and ``resolve`` follow it. :mod:`cfa.delivery` sends the rows.
"""

import sqlite3
from collections.abc import Collection, Iterable
from dataclasses import replace
from typing import Any

import msgspec

from cfa.incidents.incident import CENTRE_CUT_OFF, Incident
from cfa.incidents.notification import ABANDON_AFTER_SECONDS, DeliveryBacklog, Notification, PendingNotification

_IS_PENDING = "delivered_at IS NULL AND abandoned_at IS NULL"
_PENDING_COLUMNS = "number, created_at, attempts, next_at, body"
_UNANSWERED = "no answer yet"
_COUNT_ATTEMPT = f"attempts = attempts + (last_error IS NOT '{_UNANSWERED}')"
"""Counts an attempt, unless it was already counted when it was marked as unanswered."""


class OutboxRows:
    """Mixin of :class:`cfa.engine.state.database.StateStore` for the outbox. Call it on the store's thread."""

    _db: sqlite3.Connection

    def _save_notification(self, notification: Notification, now: float, origin: str | None = None) -> int:
        identity = (notification.incident.id, notification.notify, notification.n, notification.destination)
        is_new = self._db.execute(
            "INSERT OR IGNORE INTO outbox (incident, notify, n, destination, at, created_at, body, origin) "
            "VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
            (*identity, notification.at, now, msgspec.json.encode(notification), origin),
        ).rowcount
        if is_new and notification.incident.closed_reason == CENTRE_CUT_OFF:
            self._withdraw_before(notification, now)
        return is_new

    def _withdraw_before(self, ending: Notification, now: float) -> None:
        """Abandon a false alarm's undelivered messages, so that only its ``ending`` is sent. Earlier episodes' stay."""
        self._db.execute(
            f"UPDATE outbox SET abandoned_at = ?, last_error = 'withdrawn: false alarm' WHERE {_IS_PENDING} "  # noqa: S608
            "AND incident = ? AND destination = ? AND at >= ? AND number < last_insert_rowid()",
            (now, ending.incident.id, ending.destination, ending.incident.opened_at),
        )

    def add_notifications(self, notifications: Iterable[Notification], origin: str, now: float) -> int:
        """Add extra notifications and return how many were new. ``origin`` is the reason, such as ``fallback``."""
        with self._db:
            self._db.execute("BEGIN IMMEDIATE")
            return sum(self._save_notification(notification, now, origin) for notification in notifications)

    def oldest_pending_per_incident(self, destination: str, limit: int = 200) -> list[PendingNotification]:
        """Return each incident's oldest pending notification, due or not. Later ones must not overtake it."""
        rows = self._db.execute(
            f"SELECT MIN(number), created_at, attempts, next_at, body FROM outbox WHERE destination = ? AND {_IS_PENDING} "  # noqa: S608 -- a constant
            "GROUP BY incident ORDER BY next_at LIMIT ?",
            (destination, limit),
        )
        return [_decode_pending(row) for row in rows]

    def waiting(self, destination: str, limit: int = 200) -> list[PendingNotification]:
        """Return the pending notifications of a destination, oldest first."""
        rows = self._db.execute(
            f"SELECT {_PENDING_COLUMNS} FROM outbox WHERE destination = ? AND {_IS_PENDING} ORDER BY number LIMIT ?",  # noqa: S608
            (destination, limit),
        )
        return [_decode_pending(row) for row in rows]

    def triggers_waiting(self, limit: int = 500) -> list[PendingNotification]:
        """Return the pages that their destination has not accepted yet, oldest first."""
        rows = self._db.execute(
            f"SELECT {_PENDING_COLUMNS} FROM outbox INDEXED BY outbox_pending WHERE notify = 'trigger' AND {_IS_PENDING} ORDER BY number LIMIT ?",  # noqa: S608
            (limit,),
        )
        return [_decode_pending(row) for row in rows]

    def mark_delivered(self, numbers: Iterable[int] | int, now: float, remark: str | None = None) -> None:
        """Mark notifications as accepted by their destination. ``remark`` records a problem despite the success."""
        rows = [(now, remark, number) for number in ([numbers] if isinstance(numbers, int) else numbers)]
        with self._db:
            self._db.execute("BEGIN IMMEDIATE")
            self._db.executemany(
                f"UPDATE outbox SET {_COUNT_ATTEMPT}, delivered_at = ?, last_error = ? WHERE number = ?",  # noqa: S608
                rows,
            )

    def mark_unanswered(self, numbers: Iterable[int]) -> None:
        """Mark notifications as waiting for a slow destination's response rather than for a retry."""
        self._db.executemany(
            f"UPDATE outbox SET {_COUNT_ATTEMPT}, last_error = '{_UNANSWERED}' WHERE number = ?",  # noqa: S608
            [(number,) for number in numbers],
        )

    def mark_failed(
        self, number: int, *, error: str, next_at: float, now: float, left: Notification | None = None
    ) -> bool:
        """Record a failed attempt, and return True if the notification is so old that it is now abandoned.

        ``left`` replaces the notification with the part of it that still has to be sent.
        """
        self._db.execute(
            f"UPDATE outbox SET {_COUNT_ATTEMPT}, last_error = ?, next_at = ?, body = COALESCE(?, body), "  # noqa: S608
            "abandoned_at = CASE WHEN created_at < ? THEN ? ELSE abandoned_at END WHERE number = ?",
            (error[:500], next_at, left and msgspec.json.encode(left), now - ABANDON_AFTER_SECONDS, now, number),
        )
        row = self._db.execute("SELECT abandoned_at IS NOT NULL FROM outbox WHERE number = ?", (number,)).fetchone()
        return bool(row and row[0])

    def abandon_unknown(self, destinations: tuple[str, ...], now: float) -> int:
        """Abandon the notifications for destinations that are no longer configured, and return their number."""
        marks = ",".join("?" * len(destinations))
        return self._db.execute(
            "UPDATE outbox SET abandoned_at = ?, last_error = 'no longer configured' "  # noqa: S608 -- only marks are joined
            f"WHERE {_IS_PENDING} AND destination NOT IN ({marks})",
            (now, *destinations),
        ).rowcount

    def pending_counts(self) -> dict[str, int]:
        """Return the number of pending notifications by destination."""
        return dict(
            self._db.execute(
                f"SELECT destination, COUNT(*) FROM outbox WHERE {_IS_PENDING} GROUP BY destination"  # noqa: S608
            ).fetchall()
        )

    def last_delivered(self, destination: str, since: float) -> list[tuple[Notification, Incident]]:
        """Return the last notification delivered to ``destination`` for each incident, with the incident's state.

        Only incidents that are open, or closed at or after ``since``, are included.
        """
        rows = self._db.execute(
            "SELECT told.body, i.body, MAX(number) FROM incidents i INDEXED BY incidents_over CROSS JOIN outbox AS told "
            "ON told.incident = i.id WHERE COALESCE(i.closed_at, 9e18) >= ? AND destination = ? "
            "AND delivered_at IS NOT NULL GROUP BY told.incident",
            (since, destination),
        )
        return [
            (msgspec.json.decode(notification, type=Notification), msgspec.json.decode(incident, type=Incident))
            for notification, incident, _ in rows
        ]

    def recipients(self, incidents: Collection[str]) -> dict[str, dict[str, float | None]]:
        """Return each incident's destinations other than the log, with the time of the first delivery or None."""
        rows = self._db.execute(
            "SELECT incident, destination, MIN(delivered_at) FROM outbox WHERE destination != 'log' "
            "AND incident IN (SELECT value FROM json_each(?)) GROUP BY incident, destination ORDER BY MIN(number)",
            (msgspec.json.encode(list(incidents)).decode(),),
        )
        recipients: dict[str, dict[str, float | None]] = {name: {} for name in incidents}
        for incident, destination, at in rows:
            recipients[incident][destination] = at
        return recipients

    def open_pages(self) -> list[tuple[Incident, Notification]]:
        """Return the current state and the newest trigger of every open incident that has paged."""
        rows = self._db.execute(
            "SELECT i.body, o.body, MAX(o.n) FROM incidents i INDEXED BY incidents_open CROSS JOIN outbox o ON o.incident = i.id AND o.notify = 'trigger' "
            "WHERE i.closed_at IS NULL GROUP BY i.id"
        )
        return [
            (msgspec.json.decode(incident, type=Incident), msgspec.json.decode(trigger, type=Notification))
            for incident, trigger, _ in rows
        ]

    def missing_follow_ups(self, since: float = 0.0) -> list[Notification]:
        """Return the updates and resolves still owed to destinations that were paged by fallback or escalation.

        Regular notifications go only to the routed destinations, so these extra ones would never learn that the
        incident ended. Only pages created at or after ``since`` are considered.
        """
        rows = self._db.execute(
            "SELECT told.destination, MIN(next.number), next.body FROM (SELECT t.incident, t.destination, "
            "(SELECT MIN(b.number) FROM outbox b WHERE b.incident = t.incident AND b.notify = 'trigger' AND b.n = t.n) AS began "
            "FROM outbox t WHERE t.origin IS NOT NULL AND t.notify = 'trigger' AND t.created_at >= ?) told JOIN outbox next "
            "ON next.incident = told.incident AND next.notify IN ('update', 'resolve') AND next.number > told.began "
            "WHERE next.number <= COALESCE((SELECT MIN(r.number) FROM outbox r WHERE r.incident = told.incident "
            "AND r.notify = 'resolve' AND r.number > told.began), 9e18) AND NOT EXISTS (SELECT 1 FROM outbox mine "
            "WHERE mine.incident = told.incident AND mine.destination = told.destination AND mine.notify = next.notify "
            "AND mine.n = next.n) GROUP BY told.destination, next.incident, next.notify, next.n ORDER BY 2",
            (since,),
        )
        return [replace(msgspec.json.decode(body, type=Notification), destination=name) for name, _, body in rows]

    def failing_destinations(self) -> dict[str, DeliveryBacklog]:
        """Return the destinations that failed to accept a page and have not accepted it since."""
        rows = self._db.execute(
            f"SELECT destination, MIN(created_at), last_error FROM outbox WHERE {_IS_PENDING} AND notify != 'ticket' "  # noqa: S608
            "AND attempts > 0 AND NOT COALESCE(json_array_length(CAST(body AS TEXT), '$.only'), 0) GROUP BY destination"
        )
        return {name: DeliveryBacklog(waits_since=since, error=error or "") for name, since, error in rows}

    def last_delivery_times(self) -> dict[str, float]:
        """Return the time of each destination's last successful delivery."""
        return dict(
            self._db.execute(
                "SELECT destination, MAX(delivered_at) FROM outbox WHERE delivered_at IS NOT NULL GROUP BY destination"
            ).fetchall()
        )

    def times_to_page(self, since: float, until: float = 1e18, limit: int = 1000) -> list[float]:
        """Return the seconds from first failure to first delivered page of availability incidents, newest first.

        Delivery to the log counts only if no other destination got the page.
        """
        rows = self._db.execute(
            "SELECT body, MIN(CASE WHEN destination = 'log' THEN NULL ELSE delivered_at END), MIN(delivered_at) FROM outbox "
            "WHERE notify = 'trigger' AND n = 1 AND delivered_at IS NOT NULL AND created_at >= ? AND created_at < ? "
            "GROUP BY incident ORDER BY number DESC LIMIT ?",
            (since, until, limit),
        ).fetchall()
        notifications = [
            (msgspec.json.decode(body, type=Notification), first or logged) for body, first, logged in rows
        ]
        return [
            at - notification.incident.first_failure_at
            for notification, at in notifications
            if notification.incident.category == "availability"
        ]

    def pages(self, since: float, limit: int = 1000) -> list[dict[str, Any]]:
        """Return the sent and pending pages for ``GET /v1/pages``, newest first, without tickets and fire drills."""
        rows = self._db.execute(
            "SELECT incident, notify, n, destination, at, created_at, delivered_at, attempts, last_error, abandoned_at "
            "FROM outbox WHERE notify != 'ticket' AND created_at >= ? AND incident NOT LIKE 't-%' ORDER BY number DESC LIMIT ?",
            (since, limit),
        )
        names = ("incident", "event", "n", "destination", "at", "created_at", "delivered_at", "attempts", "last_error")
        return [
            {**dict(zip(names, row, strict=False)), "severity": "page", "abandoned": row[-1] is not None}
            for row in rows
        ]

    def pages_by_event(self) -> dict[str, int]:
        """Count the notifications of each kind that were planned for the log, which gets every page once."""
        return dict(
            self._db.execute(
                "SELECT notify, COUNT(*) FROM outbox WHERE destination = 'log' AND incident NOT LIKE 't-%' GROUP BY notify"
            ).fetchall()
        )


def _decode_pending(row: tuple[Any, ...]) -> PendingNotification:
    number, created_at, attempts, next_at, body = row[:5]
    notification = msgspec.json.decode(body, type=Notification)
    return PendingNotification(
        number=number, created_at=created_at, attempts=attempts, next_at=next_at, notification=notification
    )
