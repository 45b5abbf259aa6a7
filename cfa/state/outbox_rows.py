"""SQL for the outbox: the table of notifications, with one row per destination and its delivery status (shell).

A ``trigger`` notification starts a page; ``update`` and ``resolve`` follow it. :mod:`cfa.delivery` sends the rows.

``notify`` is a notification's kind, and ``n`` numbers those of one kind for one incident and destination. In queries,
9e18 stands for the closing time of an incident that is open.

Several queries select ``MAX(number)`` beside plain columns. SQLite then takes those columns from the row that has the
maximum, which is the latest one of its group (https://www.sqlite.org/lang_select.html#bareagg).
"""

import sqlite3
from bisect import insort
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any, get_args

import msgspec

from cfa.incidents.incident import CENTRE_CUT_OFF
from cfa.incidents.notification import ABANDON_AFTER_SECONDS, Notification, NotificationKind, PendingNotification
from cfa.state.transaction import transaction
from fivenines_core.model.faults import start_before_page
from fivenines_core.wire.incident import TimelineEntry
from fivenines_core.wire.incident_id import FIRE_DRILL_ID_RANGE

decode_notification = msgspec.json.Decoder(Notification).decode
_IS_PENDING = "delivered_at IS NULL AND abandoned_at IS NULL"
_IS_OPEN_PAGE = "notify = 'trigger' AND incident IN (SELECT id FROM incidents WHERE closed_at IS NULL)"
_PENDING_COLUMNS = "number, created_at, attempts, next_at, body, last_error"
_UNANSWERED = "no answer yet"
_COUNT_ATTEMPT = f"attempts = attempts + (last_error IS NOT '{_UNANSWERED}')"
"""Counts an attempt, unless it was already counted when it was marked as unanswered."""


class OutboxRows:
    """Mixin of :class:`cfa.state.database.EngineDatabase` for the outbox. Call it on the database's thread."""

    _db: sqlite3.Connection

    def _save_notification(self, notification: Notification, now: float) -> int:
        identity = (notification.incident.id, notification.notify, notification.n, notification.destination)
        is_new = self._db.execute(
            "INSERT OR IGNORE INTO outbox (incident, notify, n, destination, at, created_at, body, origin) "
            "VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
            (*identity, notification.at, now, msgspec.json.encode(notification), notification.origin),
        ).rowcount
        if is_new and notification.incident.closed_reason == CENTRE_CUT_OFF:
            self._withdraw_before(notification, now)
        return is_new

    def _withdraw_before(self, ending: Notification, now: float) -> None:
        """Abandon a false alarm's undelivered messages, so that only its ``ending`` is sent.

        The alarm was raised while fivenines' own machine had no network. Messages from before the incident last
        reopened are about another outage, and are kept.
        """
        self._db.execute(
            f"UPDATE outbox SET abandoned_at = ?, last_error = 'withdrawn: false alarm' WHERE {_IS_PENDING} "  # noqa: S608
            "AND incident = ? AND destination = ? AND at >= ? AND number < last_insert_rowid()",
            (now, ending.incident.id, ending.destination, ending.incident.opened_at),
        )

    def latest_notifications(self, incident: str, destinations: Sequence[str]) -> list[Notification]:
        """Return each destination's latest notification about an incident, the newest last.

        ``destinations`` names those that are still configured. A notification that was abandoned, or that waits for any
        other destination, will never be delivered. It is ignored, so that its news is sent again. One that still waits
        is returned without its address, because it will go to whichever address its destination has by then.
        """
        rows = self._db.execute(
            "SELECT body, MAX(number), delivered_at FROM outbox WHERE incident = ? AND abandoned_at IS NULL "
            "AND (delivered_at IS NOT NULL OR destination IN (SELECT value FROM json_each(?))) "
            "GROUP BY destination ORDER BY MAX(number)",
            (incident, msgspec.json.encode(destinations).decode()),
        )
        latest = []
        for body, _, delivered_at in rows:
            notification = decode_notification(body)
            latest.append(notification if delivered_at else replace(notification, address=""))
        return latest

    def delivered_pager_events(self, incident: str) -> list[tuple[float, Notification]]:
        """Return the delivery time and the content of an incident's notifications with ``events``, in order."""
        rows = self._db.execute(
            "SELECT delivered_at, body FROM outbox WHERE incident = ? AND delivered_at IS NOT NULL "
            "AND destination != 'log' AND json_array_length(CAST(body AS TEXT), '$.events') > 0 ORDER BY number",
            (incident,),
        )
        return [(delivered_at, decode_notification(body)) for delivered_at, body in rows]

    def notification_counts(self, incident: str) -> dict[str, Counter[str]]:
        """Return the latest number of each kind of notification about an incident, by destination.

        A restored database does not know which numbers were used after its backup. So that none is used twice, the
        numbers of an older incident continue from the Unix time of the restore, which is far above any of them.
        """
        restore = self._db.execute(
            "SELECT value FROM meta WHERE key = 'restored_at' "
            "AND value > (SELECT MIN(created_at) FROM outbox WHERE incident = ?)",
            (incident,),
        ).fetchone()
        lowest = int(restore[0]) if restore else 0
        rows = self._db.execute(
            "SELECT destination, notify, MAX(n) FROM outbox WHERE incident = ? GROUP BY destination, notify",
            (incident,),
        )
        counts: dict[str, Counter[str]] = {}
        for destination, kind, n in rows:
            if destination not in counts:
                counts[destination] = Counter(dict.fromkeys(get_args(NotificationKind), lowest))
            counts[destination] |= Counter({kind: n})  # ``|`` keeps the higher number
        return counts

    def waiting(self, destination: str, limit: int = 200) -> list[PendingNotification]:
        """Return all pending notifications of up to ``limit`` incidents, in the order in which they were queued.

        If there are more incidents, those without a pending ``resolve`` are preferred, and then those due soonest.
        """
        rows = self._db.execute(
            f"SELECT {_PENDING_COLUMNS} FROM outbox WHERE destination = ?1 AND {_IS_PENDING} AND incident IN "  # noqa: S608
            f"(SELECT incident FROM outbox WHERE destination = ?1 AND {_IS_PENDING} GROUP BY incident "
            "ORDER BY MAX(notify = 'resolve'), MAX(next_at), MIN(number) LIMIT ?2) ORDER BY number",
            (destination, limit),
        )
        return [_decode_pending(row) for row in rows]

    def mark_delivered(self, numbers: Iterable[int], now: float, remark: str | None = None) -> None:
        """Mark notifications as accepted by their destination. ``remark`` records a problem despite the success."""
        rows = [(now, remark, number) for number in numbers]
        with transaction(self._db):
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

        A page is never abandoned while its incident is open. ``left`` replaces the notification with the part of it
        that still has to be sent.
        """
        new_body = msgspec.json.encode(left) if left else None
        self._db.execute(
            f"UPDATE outbox SET {_COUNT_ATTEMPT}, last_error = ?, next_at = ?, body = COALESCE(?, body), "  # noqa: S608
            f"abandoned_at = CASE WHEN created_at < ? AND NOT ({_IS_OPEN_PAGE}) THEN ? ELSE abandoned_at END "
            "WHERE number = ?",
            (error[:500], next_at, new_body, now - ABANDON_AFTER_SECONDS, now, number),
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

    def last_delivered(self, destination: str, since: float) -> list[tuple[float, Notification]]:
        """Return the last notification delivered to ``destination`` about each incident, with its delivery time.

        A notification that ends its incident is included if it dates from ``since`` or later, and any other while its
        incident is open. One is left out if its address has later been notified under another name, as after a reload.
        """
        # ``INDEXED BY`` and ``CROSS JOIN`` make SQLite begin with the few recent incidents, and not with the outbox.
        rows = self._db.execute(
            "SELECT told.body, MAX(number), i.closed_at, delivered_at "
            "FROM incidents i INDEXED BY incidents_over CROSS JOIN outbox AS told "
            "ON told.incident = i.id WHERE COALESCE(i.closed_at, 9e18) >= ? AND destination = ? "
            "AND delivered_at IS NOT NULL GROUP BY told.incident",
            (since, destination),
        )
        latest = []
        for body, number, closed_at, delivered_at in rows.fetchall():
            notification = decode_notification(body)
            is_current = notification.at >= since if notification.is_end else closed_at is None
            if is_current and not self._is_superseded(notification, number):
                latest.append((delivered_at, notification))
        return latest

    def _is_superseded(self, notification: Notification, number: int) -> bool:
        """Return whether a later row about the same incident has the same address, but another destination's name."""
        later = self._db.execute(
            "SELECT 1 FROM outbox WHERE incident = ? AND number > ? AND destination != ? "
            "AND json_extract(CAST(body AS TEXT), '$.address') = ?",
            (notification.incident.id, number, notification.destination, notification.address or None),
        )
        return later.fetchone() is not None

    def with_deliveries(self, incidents: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
        """Add to each incident's JSON its escalations and fallbacks, on the timeline, and the field ``told``.

        ``told`` maps each destination other than the log to the time of its first delivery, or to None.
        """
        ids = msgspec.json.encode([incident["id"] for incident in incidents]).decode()
        from_outbox = "FROM outbox WHERE destination != 'log' AND incident IN (SELECT value FROM json_each(?))"
        by_id = {each["id"]: {**each, "told": {}, "timeline": list(each["timeline"])} for each in incidents}
        first_deliveries = (
            f"SELECT incident, destination, MIN(delivered_at) {from_outbox} "
            "GROUP BY incident, destination ORDER BY MIN(number)"
        )
        for incident_id, destination, at in self._db.execute(first_deliveries, (ids,)):
            by_id[incident_id]["told"][destination] = at
        rerouted = f"SELECT incident, destination, at, origin {from_outbox} AND origin IN ('escalation', 'fallback')"
        for incident_id, destination, at, origin in self._db.execute(rerouted, (ids,)):
            entry = TimelineEntry(at=at, event="updated", severity="page", reason=origin, note=f"sent to {destination}")
            insort(by_id[incident_id]["timeline"], msgspec.to_builtins(entry), key=lambda each: each["at"])
        return list(by_id.values())

    def last_delivery_times(self, kind: NotificationKind | None = None) -> dict[str, float]:
        """Return the time of each destination's last successful delivery, of any kind or of this one."""
        rows = self._db.execute(
            "SELECT destination, MAX(delivered_at) FROM outbox "
            "WHERE delivered_at IS NOT NULL AND notify = COALESCE(?, notify) GROUP BY destination",
            (kind,),
        )
        return dict(rows.fetchall())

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
        notifications = [(decode_notification(body), first or logged) for body, first, logged in rows]
        return [
            at - start_before_page(notification.incident, notification.at)
            for notification, at in notifications
            if notification.incident.category == "availability"
        ]

    def pages(self, since: float, limit: int = 1000) -> list[dict[str, Any]]:
        """Return the sent and pending pages for ``GET /v1/pages``, newest first, without tickets and fire drills."""
        rows = self._db.execute(
            "SELECT incident, notify, n, destination, at, created_at, delivered_at, attempts, last_error, abandoned_at "
            "FROM outbox WHERE notify != 'ticket' AND created_at >= ? AND incident NOT BETWEEN ? AND ? "
            "ORDER BY number DESC LIMIT ?",
            (since, *FIRE_DRILL_ID_RANGE, limit),
        )
        names = ("incident", "event", "n", "destination", "at", "created_at", "delivered_at", "attempts", "last_error")
        return [
            {**dict(zip(names, values, strict=True)), "severity": "page", "abandoned": abandoned_at is not None}
            for *values, abandoned_at in rows
        ]

    def pages_by_event(self) -> dict[str, int]:
        """Count the notifications of each kind that were planned for the log, which gets every page once."""
        return dict(
            self._db.execute(
                "SELECT notify, COUNT(*) FROM outbox WHERE destination = 'log' AND incident NOT BETWEEN ? AND ? "
                "GROUP BY notify",
                FIRE_DRILL_ID_RANGE,
            ).fetchall()
        )


def _decode_pending(row: tuple[Any, ...]) -> PendingNotification:
    number, created_at, attempts, next_at, body, error = row
    notification = decode_notification(body)
    return PendingNotification(
        number=number,
        created_at=created_at,
        attempts=attempts,
        next_at=next_at,
        last_error=error or "",
        notification=notification,
    )
