"""Format a notification as a Prometheus Alertmanager alert, or as Alertmanager's webhook body (pure)."""

import datetime as dt
import hashlib
from typing import Any

from cfa.incidents.notification import Notification
from cfa.messages.compose import compose
from cfa.messages.message import MessageContext
from cfa.messages.view import webhook_view
from fivenines_core.model.plain_text import one_line

NEVER = "0001-01-01T00:00:00Z"
"""Alertmanager's end time for an alert that is still firing."""


def rfc3339(at: float) -> str:
    """Format UTC epoch seconds like ``2026-11-23T09:00:02.500Z``."""
    return dt.datetime.fromtimestamp(at, tz=dt.UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def annotations(notification: Notification, context: MessageContext) -> dict[str, str]:
    """Return the alert's annotations. ``runbook_url`` is the name that Prometheus rules conventionally use."""
    message = compose(notification, context)
    fields = {
        "summary": one_line(notification.incident.summary),
        "title": message.title,
        "description": message.text,
        "reason": notification.reason,
    }
    if message.runbook:
        fields["runbook_url"] = message.runbook.url
    return fields


def fingerprint(labels: dict[str, str]) -> str:
    """Return a hash of a label set as sixteen hex digits."""
    text = "\0".join(f"{name}\0{value}" for name, value in sorted(labels.items()))
    return hashlib.sha256(text.encode()).hexdigest()[:16]


def build_alert(notification: Notification, context: MessageContext, ends_at: float) -> dict[str, Any]:
    """Build one element of ``POST /api/v2/alerts``. ``ends_at`` is in the future while the incident is open."""
    return {
        "labels": notification.labels,
        "annotations": annotations(notification, context),
        # Alertmanager rejects an alert that starts after it ends.
        "startsAt": rfc3339(min(notification.incident.opened_at, ends_at)),
        "endsAt": rfc3339(ends_at),
        "generatorURL": context.incident_url(notification.incident.id, notification.services),
    }


def webhook_body(notification: Notification, context: MessageContext, dedup_prefix: str = "") -> dict[str, Any]:
    """Build Alertmanager's webhook body, version "4", so that existing receivers work.

    Three fields are added to that format: ``notify`` is the kind of notification, ``notice`` is its unique key, and
    ``incident`` has the details. ``dedup_prefix`` keeps apart the keys of regions that share a receiver.
    """
    status = "resolved" if notification.is_end else "firing"
    ends_at = rfc3339(notification.incident.closed_at or notification.at) if notification.is_end else NEVER
    # The webhook's alert is that of the API with a status, a fingerprint and its own end time.
    entry = {**build_alert(notification, context, notification.at), "status": status, "endsAt": ends_at}
    entry["fingerprint"] = fingerprint(notification.labels)
    group = {name: notification.labels[name] for name in ("alertname", "incident")}
    return {
        "version": "4",
        # Alertmanager's format is the route's matchers, which are empty here, a colon, and the group's labels.
        "groupKey": f'{{}}:{{alertname="{group["alertname"]}", incident="{group["incident"]}"}}',
        "truncatedAlerts": 0,
        "status": status,
        "receiver": "fivenines",
        "groupLabels": group,
        "commonLabels": notification.labels,
        "commonAnnotations": entry["annotations"],
        "externalURL": context.console_url,
        "alerts": [entry],
        "notify": notification.notify,
        "notice": dedup_prefix + notification.key,
        "incident": webhook_view(notification.incident, context.inventory),
    }
