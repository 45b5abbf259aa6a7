"""Summarise an incident for lists, the home page's banner and the top of its own page (pure).

The title comes from the alarm engine. The incident's field ``told`` lists the destinations that were notified.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from dashboards.console import wording
from fivenines_core.model.faults import healthy_seconds
from fivenines_core.model.formatting import plural
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_monitoring import MuteSettings


@dataclass(frozen=True, slots=True)
class IncidentCard:
    """An incident's summary.

    ``mood`` selects the colour: ``failing`` (paging), ``warn`` (open), ``planned`` (muted), ``healthy`` (recovered) or
    ``unknown`` (closed without proof of recovery). ``brief`` has the start time, the failure ratio and the ``chips`` in one line.
    ``is_muted`` is true if the incident was muted and never paged. ``recovery`` is set only while the failures have
    stopped and the incident stays open to see whether that lasts. ``chips`` are badges, such as "not acknowledged".
    """

    mood: str
    severity: str
    state: str
    recovery: str
    title: str
    duration: str
    brief: str
    chips: tuple[str, ...]
    is_muted: bool


def card(incident: Incident, now: float, zone: str, mutes: Sequence[MuteSettings] = ()) -> IncidentCard:
    """Build an incident's summary. ``mutes`` are the active silences and windows."""
    if incident.state == "open" and incident.suppressors.mutes:
        state = "open"
        mood = "planned"
    elif incident.state == "open":
        state = "open"
        mood = "failing" if incident.severity == "page" and not incident.works_since else "warn"
    elif incident.may_still_fail:
        state = "merged" if incident.folded_into else "closed"
        mood = "unknown"
    else:
        state = "resolved"
        mood = "healthy"
    chips = _chips(incident, now, zone, mutes)
    brief = [wording.capital(wording.since(incident.started_at, now, zone))]
    recovery = wording.recovered(incident.works_since, now) if incident.works_since else ""
    if recovery:
        brief = [wording.capital(recovery), *([wording.downtime(incident.downtime)] if incident.downtime else [])]
    elif sources := _seen_by(incident):
        brief.append(f"seen by {wording.listing(sources)}")
    elif incident.evidence.attempts:
        brief.append(
            f"{failure_ratio(incident)} of these requests {'are slow' if incident.category == 'latency' else 'fail'}"
        )
    return IncidentCard(
        mood=mood,
        severity="blip" if incident.is_blip else incident.severity,
        state=state,
        recovery=recovery,
        title=incident.title,
        duration=duration_of(incident, now),
        brief=" · ".join([*brief, *chips]),
        chips=chips,
        is_muted=was_muted(incident),
    )


def is_acute(incident: Incident) -> bool:
    """Return whether an incident belongs in a headline.

    Two kinds do not, because they last for days: standing errors (a steady share of failed requests that is no outage),
    and drafts of customers' reports that wait to be sent.
    """
    return not incident.is_about_standing_errors and not incident.is_about_drafts


def was_muted(incident: Incident) -> bool:
    """Return whether an incident is muted and has never paged."""
    return bool(incident.muted_by) and incident.paged_at is None


def _seen_by(incident: Incident) -> list[str]:
    """Return the sources that see an incident in which real requests fail; none for any other incident."""
    of_traffic = {source.name for each in incident.affected if each.traffic for source in each.traffic.sources}
    if of_traffic and any(each.checks for each in incident.affected):
        return ["checks", *sorted(of_traffic)]
    return sorted(of_traffic)


def duration_of(incident: Incident, now: float) -> str:
    """Format for how long it has failed in all its episodes, so far if it goes on."""
    seconds = incident.duration_seconds
    if seconds is None:
        until = incident.closed_at or incident.works_since or now
        seconds = until - incident.started_at - healthy_seconds(incident.faults)
    for episode in incident.earlier:
        seconds += (episode.ended_at or episode.closed_at) - episode.first_failure_at - healthy_seconds(episode.faults)
    return wording.duration(seconds)


def failure_ratio(incident: Incident) -> str:
    """Format the part of the attempts that failed. The incident must have attempts."""
    evidence = incident.evidence
    return wording.failed_percent(evidence.share or evidence.failures / evidence.attempts)


def _chips(incident: Incident, now: float, zone: str, mutes: Sequence[MuteSettings]) -> tuple[str, ...]:
    """Return the card's status badges: acknowledged, muted, explained by another incident, reopened."""
    chips = []
    if incident.state == "open" and (acknowledgement := acknowledgement_text(incident, zone)):
        chips.append(acknowledgement)
    muted = [each for each in incident.still_affected if each.muted_by]
    if ids := incident.suppressors.mutes:
        chips.append(mute_text(ids, mutes, now, zone))
    elif muted and not incident.muted_by:
        ids = sorted({name for each in muted for name in each.muted_by})
        chips.append(f"{wording.listing([each.service for each in muted])}: {mute_text(ids, mutes, now, zone)}")
    if incident.suppressors.incidents:
        chips.append("no page of its own: another incident explains it")
    if incident.earlier:
        chips.append(f"reopened {plural(len(incident.earlier), 'time')}")
    return tuple(chips)


def acknowledgement_text(incident: Incident, zone: str) -> str:
    """Say who has acknowledged which of an incident's alerts. It is empty if none of them awaits that."""
    taken = [each.service for each in incident.still_affected if each.acknowledged_by]
    if incident.acknowledged_by and len(taken) == len(incident.still_affected):
        at = f", {wording.clock(incident.acknowledged_at, zone)}" if incident.acknowledged_at else ""
        return f"acknowledged by {incident.acknowledged_by}{at}"
    if taken:
        return f"acknowledged for {wording.listing(taken)} only"
    return "not acknowledged" if incident.paged_at is not None and not incident.muted_by else ""


def mute_text(ids: Sequence[str], mutes: Sequence[MuteSettings], now: float, zone: str) -> str:
    """Say who has muted an alert, until when and why. Of a mute that is over, that is no longer known."""
    texts = []
    for mute in mutes:
        if mute.id in ids:
            kind = "silenced" if mute.kind == "silence" else "muted for maintenance"
            why = f" ({mute.comment})" if mute.comment else ""
            texts.append(f"{kind} by {mute.author} until {wording.moment(mute.ends_at, zone, now)}{why}")
    return "; ".join(texts) or "muted"


def notification_summary(incident: Incident) -> str:
    """List the destinations that were notified.

    Return "" if they are unknown, or if no notification is due because the incident is muted or has severity ``watch``.
    """
    if incident.told:
        told = ((incident.destination_titles.get(name, name), at) for name, at in incident.told.items())
        return f"notified: {', '.join(title + (' (pending)' if at is None else '') for title, at in told)}"
    if incident.told is None or incident.severity == "watch" or incident.muted_by:
        return ""
    if not incident.notifies:
        return "nobody notified: it has notify: none"
    return f"nobody notified: no destination accepts {incident.severity}s"
