"""Format a notification as a Prometheus Alertmanager alert, or as Alertmanager's webhook body (pure)."""

import datetime as dt
import hashlib
from typing import Any

from cfa.delivery.destinations.page_text import page_text
from cfa.incidents.incident import Incident
from cfa.incidents.notification import Notification

NEVER = "0001-01-01T00:00:00Z"
"""Alertmanager's end time for an alert that is still firing."""


def rfc3339(at: float) -> str:
    """Format UTC epoch seconds like ``2026-11-23T09:00:02.500Z``."""
    return dt.datetime.fromtimestamp(at, tz=dt.UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def incident_url(console_url: str, incident: Incident) -> str:
    """Return the URL of the incident in the console."""
    return f"{console_url.rstrip('/')}/incidents/{incident.id}"


def annotations(notification: Notification, console_url: str) -> dict[str, str]:
    """Return the alert's annotations: the one-line summary, the full page text and the reason."""
    return {
        "summary": notification.incident.summary,
        "description": page_text(notification, console_url),
        "reason": notification.reason,
    }


def fingerprint(labels: dict[str, str]) -> str:
    """Return a hash of a label set as sixteen hex digits."""
    text = "\0".join(f"{name}\0{value}" for name, value in sorted(labels.items()))
    return hashlib.sha256(text.encode()).hexdigest()[:16]


def build_alert(notification: Notification, console_url: str, ends_at: float) -> dict[str, Any]:
    """Build one element of ``POST /api/v2/alerts``. ``ends_at`` is in the future while the incident is open."""
    return {
        "labels": notification.labels,
        "annotations": annotations(notification, console_url),
        "startsAt": rfc3339(min(notification.incident.opened_at, ends_at)),
        "endsAt": rfc3339(ends_at),
        "generatorURL": incident_url(console_url, notification.incident),
    }


def webhook_body(notification: Notification, console_url: str, dedup_prefix: str = "") -> dict[str, Any]:
    """Build Alertmanager's webhook body, version "4", so that existing receivers work, with ``incident`` added."""
    status = "resolved" if notification.is_end else "firing"
    ends_at = rfc3339(notification.incident.closed_at or notification.at) if notification.is_end else NEVER
    entry = {**build_alert(notification, console_url, notification.at), "status": status, "endsAt": ends_at}
    entry["fingerprint"] = fingerprint(notification.labels)
    group = {name: notification.labels[name] for name in ("alertname", "incident")}
    return {
        "version": "4",
        "groupKey": f'{{}}:{{alertname="{group["alertname"]}", incident="{group["incident"]}"}}',
        "truncatedAlerts": 0,
        "status": status,
        "receiver": "fivenines",
        "groupLabels": group,
        "commonLabels": notification.labels,
        "commonAnnotations": entry["annotations"],
        "externalURL": console_url,
        "alerts": [entry],
        "notify": notification.notify,
        "notice": dedup_prefix + notification.key,
        "incident": notification.incident.to_json(),
    }
