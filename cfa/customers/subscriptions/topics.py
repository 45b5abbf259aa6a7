"""Reduce what a status page shows to the news that its subscribers may be mailed (pure)."""

import hashlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Literal, NamedTuple
from zoneinfo import ZoneInfo

import msgspec

from cfa.api.public.entries import maintenance_entry
from cfa.api.public.summary import PageContent
from cfa.incidents.maintenance import MaintenanceWindow
from fivenines_core.model.formatting import join_names
from fivenines_core.wire import public_status as public

MAX_NAMES = 4
Heading = Literal[
    "Update",
    "Resolved",
    "Closed",
    "Notice",
    "Notice ended",
    "Planned maintenance",
    "Maintenance completed",
    "Maintenance cancelled",
    "Withdrawn",
]
_REPEATS = {"daily": "Every day", "weekdays": "On weekdays", "weekly": "Every week"}
_UNHEALTHY = {"disrupted": "Disrupted", "degraded": "Degraded", "no_data": "Not known"}


class News(msgspec.Struct, frozen=True):
    """The content of a mail. ``services`` is empty if it is about the whole page. Each fact is a label and a text."""

    heading: Heading
    services: str
    text: str
    facts: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True, slots=True)
class Post:
    """Something that a person has published. It ``awaits_ending`` unless it says itself that its topic is over."""

    id: str
    published_at: float
    news: News
    awaits_ending: bool = True


@dataclass(frozen=True, slots=True)
class Topic:
    """The posts about one topic, the oldest first, and its ``ending`` once it is over."""

    posts: Sequence[Post] = ()
    ending: News | None = None


class Series(NamedTuple):
    """The id and the announcement time that all windows of one maintenance share."""

    id: str
    announced_at: float


def series_of(summary: public.Summary, windows: Sequence[MaintenanceWindow], region: str) -> dict[str, Series]:
    """Return the series of each window on a page, by the window's public id.

    The page does not say which of its windows are repetitions of one maintenance, but ``windows`` do, by their shared
    ``number``. So the public entry of each is built again here, only for its id.
    """
    starts = {entry.starts_at.timestamp() for entry in summary.maintenance}
    by_number: dict[int, Series] = {}
    by_entry = {}
    for window in windows:
        series = by_number.setdefault(window.number, Series(f"maintenance-{window.number}", window.announced_at))
        if int(window.start) in starts:
            by_entry[maintenance_entry(window, (), window.start, region).id] = series
    return by_entry


def topics_of(content: PageContent, series: Mapping[str, Series]) -> dict[str, Topic]:
    """Return the topics of a page by their ids."""
    summary = content.summary
    # A page lists only its newest incidents. An older one that is still open needs a topic, or it would seem withdrawn.
    topics = dict.fromkeys(content.open_alerts, Topic())
    for incident in summary.incidents:
        has_alert_ended = incident.state != "ongoing" and incident.id not in content.open_alerts
        # An operator may resolve an incident by hand while this customer still has the outage.
        is_too_early = incident.state == "resolved" and bool(_remaining_problems(summary, incident.services))
        is_over = has_alert_ended and not is_too_early
        topics[incident.id] = _incident(summary, incident, is_over=is_over)
    for notice in summary.notices:
        topics[notice.id] = _notice(summary, notice)
    # Coming windows are listed before past ones, so a series is over only when it has no further window.
    for window in summary.maintenance:
        if own := series.get(window.id):
            topics.setdefault(own.id, _maintenance(summary, window, own))
    return topics


def withdrawal(services: str) -> News:
    """Return the ending of a topic that has left the page. It is no all-clear, because nothing is known."""
    text = "Our earlier message is no longer on the status page. Please see the page for the current status."
    return News("Withdrawn", services, text)


def _incident(summary: public.Summary, incident: public.Incident, *, is_over: bool) -> Topic:
    services = _titles(summary, incident.services)
    posts = []
    for update in reversed(incident.updates):
        facts = [("Posted", _time(summary, update.at))]
        if is_over:
            facts.append(("Incident", incident.state.capitalize()))
        post_id = hashlib.sha256(f"{incident.id} {update.at} {update.text}".encode()).hexdigest()
        news = News("Update", services, update.text, tuple(facts))
        posts.append(Post(post_id, update.at.timestamp(), news, awaits_ending=not is_over))
    if not is_over:
        return Topic(posts)

    facts = [("Began", _time(summary, incident.started_at))]
    if incident.state == "closed":
        facts += _remaining_problems(summary, incident.services)
        text = "This incident has been closed, but a recovery was not confirmed."
        return Topic(posts, News("Closed", services, text, tuple(facts)))
    if ends := [outage.ended_at for outage in incident.outages if outage.ended_at]:
        facts.append(("Ended", _time(summary, max(ends))))
    return Topic(posts, News("Resolved", services, "This incident has been resolved.", tuple(facts)))


def _notice(summary: public.Summary, notice: public.Notice) -> Topic:
    services = _titles(summary, notice.services)
    posted = ("Posted", _time(summary, notice.posted_at))
    posts = [Post(notice.id, notice.posted_at.timestamp(), News("Notice", services, notice.text, (posted,)))]
    if notice.ended_at is None:
        return Topic(posts)
    facts = (("Notice", notice.text), posted, ("Ended", _time(summary, notice.ended_at)))
    return Topic(posts, News("Notice ended", services, "This notice no longer applies.", facts))


def _maintenance(summary: public.Summary, window: public.Maintenance, series: Series) -> Topic:
    services = _titles(summary, window.services)
    facts = [("Start", _time(summary, window.starts_at)), ("End", _time(summary, window.ends_at))]
    if window.state in ("scheduled", "in_progress"):
        # Without a message, a window that has begun may be on the page only because a dependent service has failed.
        is_announced = bool(window.message) or window.state == "scheduled"
        if not is_announced:
            return Topic()
        if window.repeat:
            facts.append(("Repeats", _REPEATS[window.repeat]))
        text = window.message or "Maintenance is planned for this time."
        return Topic([Post(series.id, series.announced_at, News("Planned maintenance", services, text, tuple(facts)))])

    if window.message:
        facts.insert(0, ("Work", window.message))
    last_time = " It will not be repeated." if window.repeat else ""
    if window.state == "cancelled":
        text = f"This maintenance will not take place.{last_time}"
        return Topic(ending=News("Maintenance cancelled", services, text, tuple(facts)))
    facts += _remaining_problems(summary, window.services)
    text = f"The time for this maintenance is over.{last_time}"
    return Topic(ending=News("Maintenance completed", services, text, tuple(facts)))


def _remaining_problems(summary: public.Summary, names: Sequence[str]) -> list[tuple[str, str]]:
    """Name the services that are not healthy, so that the end of one topic is not taken for an all-clear."""
    unhealthy = [service for service in summary.services if service.name in names and service.state in _UNHEALTHY]
    return [(f"Status of {service.title}", _UNHEALTHY[service.state]) for service in unhealthy]


def _titles(summary: public.Summary, names: Sequence[str]) -> str:
    titles = [service.title for service in summary.services if service.name in names]
    if len(titles) > MAX_NAMES:
        titles[MAX_NAMES:] = [f"{len(titles) - MAX_NAMES} more"]
    return join_names(titles) if titles else ""


def _time(summary: public.Summary, moment: datetime) -> str:
    local = moment.astimezone(ZoneInfo(summary.time_zone))
    return f"{local:%a} {local.day} {local:%b %Y, %H:%M %Z}"
