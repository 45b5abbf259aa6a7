"""Read the bytes that destinations received as people would see them, by the rules of each kind of destination."""

import base64
import json
import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from math import inf

from tests.worlds.record import Record, Request
from tests.worlds.world import RENAMED

HEADINGS = {
    "PAGE": "page",
    "UPDATE": "update",
    "REMINDER": "reminder",
    "RESOLVED": "resolved",
    "CLOSED": "resolved",
    "TICKET": "ticket",
}
NOBODY: frozenset[str] = frozenset()
GROUP_BY = ("incident", "severity", "page")


@dataclass(frozen=True)
class Message:
    """One message in a chat, or one change of an alert in a pager.

    ``kind`` is a value of ``HEADINGS``, or for a pager also ``acknowledge``, ``expired`` or ``stray`` (the end of an
    alert that it never had). A pager's ``page`` opens an alert; what joins an open one is an ``update``. ``key`` is the
    pager's key, or else the incident. A message ``is_vague`` if it counts services without naming them. It may then
    be about any. Two messages with one ``identity`` are the same news.
    """

    at: float
    destination: str
    kind: str
    key: str
    failing: frozenset[str] = NOBODY
    recovered: frozenset[str] = NOBODY
    text: str = ""
    incident: str = ""
    identity: str = ""
    is_ticket: bool = False
    is_vague: bool = False
    is_answered: bool = True
    remark: str = ""
    closed: frozenset[str] = NOBODY
    """The services whose alerts in this incident have ended without a recovery."""
    overtaken: frozenset[str] = NOBODY
    """The ``recovered`` services of which it says that they fail again in another incident."""

    def __str__(self) -> str:
        title = self.text.partition("\n")[0] or self.key
        title = re.sub(rf"^({'|'.join(HEADINGS)}) ", "", title)
        return f"{self.destination} gets {self.kind.upper()} {title}{f' ({self.remark})' if self.remark else ''}"


def read_messages(record: Record) -> list[Message]:
    """Return the messages of all destinations in the order of time."""
    readers = {"webhook": _webhook, "slack": _slack, "pagerduty": _pagerduty, "alertmanager": _alertmanager}
    messages = []
    for destination in record.world.destinations:
        requests = [request for request in record.requests if request.destination == destination.name]
        messages += readers[destination.kind](record, requests)
    standing = standing_tickets(record)
    messages = [replace(each, is_ticket=True) if each.incident in standing else each for each in messages]
    return sorted(messages, key=lambda message: message.at)


def standing_tickets(record: Record) -> set[str]:
    """Return the incidents that are about standing errors."""
    bodies = [
        body for body in webhook_bodies(record) if body.get("status") == "firing"
    ]  # a page may end for that reason
    return {body["incident"]["id"] for body in bodies if body["commonAnnotations"].get("reason") == "standing_errors"}


def late_tickets(record: Record) -> set[str]:
    """Return the incidents whose outage was over before fivenines learned of it."""
    bodies = webhook_bodies(record)
    return {body["incident"]["id"] for body in bodies if body["commonAnnotations"].get("reason") == "learned_late"}


def webhook_bodies(record: Record) -> list[dict]:
    """Return all that webhooks have received. Only they are told the reason of a message."""
    webhooks = {each.name for each in record.world.destinations if each.kind == "webhook"}
    return [json.loads(each.body) for each in record.requests if each.destination in webhooks]


def _incident(link: str) -> str:
    """Return the incident of a link. A signed one has it as the first field of its token."""
    path, _, last = link.partition("?")[0].rpartition("/")
    if not path.endswith("/ack"):
        return last
    packed = base64.urlsafe_b64decode(f"{last.partition('.')[0]}==")
    start, length = (3, packed[2]) if packed[1] == 0xD9 else (2, packed[1] - 0xA0)  # MessagePack's two short strings
    return packed[start : start + length].decode()


def _read(record: Record, request: Request, text: str, link: str) -> Message:
    """Return the message with this text. Its first line and its table of services say which ones it is about."""
    names = frozenset(service.name for service in record.world.services)
    text = text.replace(RENAMED, "")
    title, *lines = text.split("\n")
    kind, incident = HEADINGS.get(title.split()[0], "update"), _incident(link)
    rows = [line for line in lines if re.match(rf"({'|'.join(names)}|Also failing|Also recovered)  ", line)]
    parts = [(names.intersection(re.findall(r"\w+", part)), part) for part in (title, *rows)]
    named = NOBODY.union(*(found for found, _ in parts))
    recovered = NOBODY.union(*(found for found, part in parts[1:] if "recovered" in part))
    closed = NOBODY.union(*(found for found, part in parts[1:] if re.search(r"  closed\b", part)))
    is_vague = not named and bool(re.search(r"\d+ services", title))
    if "destination" in incident:  # a broken destination may be called after a service
        named = NOBODY
    elif is_vague:
        named = names
    is_over = kind == "resolved" or "was down for" in title or "were down for" in title
    warning = re.search(r"Failing again by now, in a newer incident: ([^.]*)", text)
    overtaken = names.intersection(re.findall(r"\w+", warning[1])) if warning else NOBODY
    return Message(
        request.at,
        request.destination,
        kind,
        key=incident,
        failing=NOBODY if is_over else named - recovered - closed,
        recovered=named if kind == "resolved" else recovered,
        closed=closed,
        overtaken=overtaken,
        text=text,
        incident=incident,
        is_ticket=kind == "ticket" or "cannot reach" in title,
        is_vague=is_vague,
        is_answered=request.is_answered,
    )


def _webhook(record: Record, requests: list[Request]) -> Iterator[Message]:
    for request in requests:
        body = json.loads(request.body)
        message = _read(record, request, body["commonAnnotations"]["description"], body["incident"]["id"])
        yield replace(message, identity=body["notice"])


def _slack(record: Record, requests: list[Request]) -> Iterator[Message]:
    for request in requests:
        entries, blocks = [], json.loads(request.body)["blocks"]
        for block in blocks:
            links = [
                each for part in block.get("elements", ()) for each in part.get("elements", [part]) if "url" in each
            ]
            if block["type"] == "header":
                entries.append([block["text"]["text"].partition(" ")[2], ""])
            elif links and blocks[0]["type"] == "header":
                entries[-1][1] = links[0]["url"]
            elif links:
                entries.append([links[0]["text"], links[0]["url"]])
            elif block["type"] in ("section", "context"):
                texts = [
                    each["text"].strip("*") for each in block.get("fields") or block.get("elements") or [block["text"]]
                ]
                entries[-1][0] += "".join(f"\n{'  '.join(texts[at : at + 2])}" for at in range(0, len(texts), 2))
        for text, link in entries:
            rows = re.sub(
                r"(?<=\.) (\w+|Also \w+): ", r"\n\1  ", text.replace(RENAMED, "")
            )  # a digest has them on one line
            address = _incident(link) if "/ack/" in link else link  # a new token does not make it news
            yield replace(_read(record, request, rows, link), identity=f"{address} {text}")


def _pagerduty(record: Record, requests: list[Request]) -> Iterator[Message]:
    """PagerDuty opens an alert for a key that is not open, and adds any other trigger to that alert's log."""
    opened, acknowledged, known = {}, set(), set()
    in_pager = [act for act in record.acts if act.kind == "acknowledge_in_pager"]
    for request in requests:
        event = json.loads(request.body)
        key, action = event["dedup_key"], event["event_action"]
        if action == "trigger":
            message = _read(record, request, event["payload"]["custom_details"]["page"], event["client_url"])
            message = replace(message, key=key, is_ticket=event["payload"]["severity"] != "critical")
            first = opened.setdefault(key, message)
            known.add(key)
            if first is message:
                yield replace(message, kind="ticket" if message.is_ticket else "page")
                continue
            is_quiet = key in acknowledged or any(
                first.at < act.at < request.at and act.services & first.failing for act in in_pager
            )
            yield replace(message, kind="update", remark=f"added to an {'acknowledged' if is_quiet else 'open'} alert")
        elif key in opened:
            yield Message(request.at, request.destination, action.replace("resolve", "resolved"), key)
            acknowledged.add(key)
            if action == "resolve":
                del opened[key]
                acknowledged.remove(key)
        elif action == "resolve" and key not in known:
            yield Message(request.at, request.destination, "stray", key, remark="the end of an alert that it never had")


def _alertmanager(record: Record, requests: list[Request]) -> Iterator[Message]:
    """Alertmanager knows an alert by its labels, and drops it at ``endsAt``. Its clock is that of fivenines.

    It groups alerts as the manual recommends, and its receiver takes each group for one alert. A page is about the
    services in its alerts' labels, because routes see nothing else.
    """
    firing: dict[str, dict[str, tuple[float, Message]]] = defaultdict(dict)

    def expire(at: float) -> Iterator[Message]:
        for group, alerts in firing.items():
            ends_at, message = max(alerts.values(), key=lambda alert: alert[0], default=(inf, None))
            firing[group] = {labels: alert for labels, alert in alerts.items() if alert[0] >= at}
            if ends_at < at:
                yield Message(ends_at, message.destination, "expired", group)

    for request in requests:
        yield from expire(request.at)
        was_firing = {group for group, alerts in firing.items() if alerts}
        touched = {}
        for alert in json.loads(request.body):
            labels = alert["labels"]
            group = " ".join(labels[name] for name in GROUP_BY if name in labels)
            identity = json.dumps(labels, sort_keys=True)
            seconds = _seconds_to_live(request, alert)
            touched[group] = None
            if seconds > 1.0:
                firing[group][identity] = request.at + seconds, _read_alert(record, request, alert)
            else:
                firing[group].pop(identity, None)
        for group in touched:
            messages = [message for _, message in firing[group].values()]
            if messages:
                yield _as_one(messages, group, request.at, is_new=group not in was_firing)
            elif group in was_firing:
                yield Message(request.at, request.destination, "resolved", group)
    yield from expire(record.world.seconds)


def texts_at_alertmanager(record: Record, name: str) -> list[Message]:
    """Return each description that an Alertmanager got, when it first came. Open alerts repeat theirs unchanged."""
    texts: dict[str, Message] = {}
    for request in record.requests:
        if request.destination != name:
            continue
        for alert in json.loads(request.body):
            text = alert["annotations"]["description"]
            if text not in texts and _seconds_to_live(request, alert) > 1.0:
                texts[text] = _read(record, request, text, alert["generatorURL"])
    return list(texts.values())


def _seconds_to_live(request: Request, alert: dict) -> float:
    return datetime.fromisoformat(alert["endsAt"]).timestamp() - request.clock


def _read_alert(record: Record, request: Request, alert: dict) -> Message:
    message = _read(record, request, alert["annotations"]["description"], alert["generatorURL"])
    if alert["labels"]["severity"] != "page":
        return replace(message, is_ticket=True)
    failing = message.failing & {alert["labels"].get("service", "").removesuffix(RENAMED)}
    return replace(message, failing=failing, is_ticket=False, is_vague=False)


def _as_one(alerts: list[Message], group: str, at: float, *, is_new: bool) -> Message:
    """Return the message that stands for the firing alerts of a group."""
    opening = "ticket" if alerts[0].is_ticket else "page"
    return replace(
        alerts[0],
        at=at,
        key=group,
        kind=opening if is_new else "update",
        failing=NOBODY.union(*(each.failing for each in alerts)),
        text="\n".join(each.text for each in alerts),
        remark="" if is_new else "the same group",
    )
