"""Reads the messages that webhooks and PagerDuty received, as `Site.messages` keeps them."""

from typing import Any

Message = dict[str, Any]


def incident_of(message: Message) -> str:
    """Return PagerDuty's key without the number of a later page, or the id of a webhook's incident."""
    key = str(message["body"].get("dedup_key") or message["body"]["incident"]["id"])
    return key.partition(".page-")[0]


def action_of(message: Message) -> str:
    """Return `trigger`, `update`, `acknowledge` or `resolve`."""
    return str(message["body"].get("event_action") or message["body"]["notify"])


def is_page(message: Message) -> bool:
    """Return whether the message has a page's severity. PagerDuty's triggers are its only events with a severity."""
    details = message["body"].get("incident") or message["body"].get("payload", {})
    return details.get("severity") in ("page", "critical")


def about_pages(messages: list[Message], before: dict[str, Any]) -> list[Message]:
    """Drop the messages about tickets: the time in which fivenines was off causes one, and so may a busy machine."""
    pages = {*before["incidents"], *map(incident_of, filter(is_page, messages))}
    return [message for message in messages if incident_of(message) in pages]


def select(messages: list[Message], action: str, incident: str) -> list[Message]:
    """Return an incident's messages with this action."""
    return [message for message in messages if (action_of(message), incident_of(message)) == (action, incident)]


def webhook_alerts(messages: list[Message], status: str) -> set[tuple[object, ...]]:
    """Return the receiver, group, fingerprint and labels of each alert with this status in the webhooks."""
    webhooks = [message for message in messages if message["to"] != "pagerduty"]
    return {
        (message["to"], message["body"]["groupKey"], alert["fingerprint"], *sorted(alert["labels"].items()))
        for message in webhooks
        for alert in message["body"]["alerts"]
        if message["body"]["status"] == alert["status"] == status
    }


def shorten(message: Message) -> Message:
    """Return the message with only the id and severity of its incident, which is most of a webhook's size."""
    incident = message["body"].get("incident")
    if incident is None:
        return message
    return message | {"body": message["body"] | {"incident": {key: incident[key] for key in ("id", "severity")}}}
