"""Summarise an incident for lists, the home page's banner and the top of its own page (pure).

The title comes from the alarm engine. The incident's field ``told`` lists the destinations that were notified.
"""

import glob
from dataclasses import dataclass, replace

from dashboards.console import wording
from fivenines_core.model.faults import healthy_seconds
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.incident import AffectedService
from fivenines_core.wire.scope import Scope

INTERNAL_SCOPE_KEYS = frozenset({"destination", "task", "fire_drill", "trouble", "drafts"})
"""The scope keys of incidents about the alarm engine itself, which no silence covers."""


@dataclass(frozen=True, slots=True)
class IncidentCard:
    """An incident's summary.

    ``mood`` selects the colour: ``failing`` (paging), ``warn`` (open), ``healthy`` (recovered) or ``unknown`` (closed
    without proof of recovery). ``brief`` has the start time, the failure ratio and the ``chips`` in one line.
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


def card(incident: Incident, now: float, zone: str) -> IncidentCard:
    """Build an incident's summary."""
    if incident.state == "open":
        state = "open"
        mood = "failing" if incident.severity == "page" and not incident.works_since else "warn"
    elif incident.may_still_fail:
        state = "merged" if incident.folded_into else "closed"
        mood = "unknown"
    else:
        state = "resolved"
        mood = "healthy"
    chips = _chips(incident, zone)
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
        title=title_of(incident),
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


def title_of(incident: Incident) -> str:
    """Return the incident's title. An older alarm engine sends none, and its whole summary stands in."""
    return incident.title or incident.summary or wording.capital(wording.scope(incident.scope))


def duration_of(incident: Incident, now: float) -> str:
    """Format the length of the outage, so far if it goes on."""
    if incident.duration_seconds is not None:
        return wording.duration(incident.duration_seconds)
    until = incident.closed_at or incident.works_since or now
    return wording.duration(until - incident.started_at - healthy_seconds(incident.faults))


def failure_ratio(incident: Incident) -> str:
    """Format the part of the attempts that failed. The incident must have attempts."""
    evidence = incident.evidence
    return wording.failed_percent(evidence.share or evidence.failures / evidence.attempts)


def narrowed(incident: Incident, services: str) -> Incident | None:
    """Return the incident with only the named ``services``, or None if it has none of them.

    ``services`` is a list such as ``blog,shop``, from a link or a team. The page's buttons then act only on those.
    """
    # The list is searched instead of split, because a name may have commas.
    affected_services = [each for each in incident.affected if f",{each.service}," in f",{services},"]
    if not affected_services:
        return None
    names = [each.service for each in affected_services]
    scope = incident.scope | {"service": ",".join(names)}
    return replace(incident, affected=tuple(affected_services), services=tuple(names), scope=Scope(scope))


def unacknowledged(incident: Incident) -> list[str]:
    """Return the failing services that nobody has acknowledged."""
    return [each.service for each in incident.affected if each.state == "failing" and not each.acknowledged_by]


def silence_scope(incident: Incident) -> dict[str, str]:
    """Return the glob patterns for a silence of this incident, or nothing if it cannot be silenced.

    They are as narrow as possible: the failing parts, or else one check, or else the services, or else the incident's
    scope.
    """
    # In a scope, the key "table" holds a part, and "endpoint" holds a check.
    if parts := _silenced_parts(incident):
        return {"table": _patterns(parts)}
    if services := _silenced_services(incident):
        scope = {"service": _patterns(services)}
        if check := _silenced_check(incident):
            scope["endpoint"] = glob.escape(check)
        return scope
    if incident.scope.keys() & INTERNAL_SCOPE_KEYS:
        return {}
    # The key "tables" only says that many tables fail, and names nothing to match.
    return {key: glob.escape(name) for key, name in incident.scope.items() if key != "tables"}


def silence_severity(incident: Incident) -> str:
    """Return the highest severity to silence. A ticket's scope can be the whole region, so it never mutes a page."""
    return "page" if incident.severity == "page" else "ticket"


def silence_text(incident: Incident) -> str:
    """Say what the incident's silence mutes."""
    # These are the keys of the silence, with their plain names instead of the escaped patterns.
    scope = {key: incident.scope[key] for key in silence_scope(incident) if key in incident.scope}
    if names := _silenced_parts(incident) or _silenced_services(incident):
        subject = wording.listing(names)
        if check := _silenced_check(incident):
            subject = f"the check {check} of {subject}"
    elif list(scope) == ["region"]:
        subject = "any service"
    else:
        subject = wording.scope(scope)
    if silence_severity(incident) == "page":
        return f"Nobody is notified about {subject}."
    return f"No tickets are sent about {subject}. Pages still are."


def _patterns(names: list[str]) -> str:
    """Return a comma-separated list of patterns that match exactly these names, even if they have commas."""
    return ",".join(glob.escape(name).replace(",", "[,]") for name in names)


def _still_affected(incident: Incident) -> list[AffectedService]:
    """Return the services that have not recovered, or all of them if all have.

    An incident of a database lists no services. Those in a location's incident (``observer_zone``) are left out, so
    that its silence covers the location instead of them.
    """
    if "observer_zone" in incident.scope:
        return []
    return [each for each in incident.affected if each.state != "recovered"] or list(incident.affected)


def _silenced_services(incident: Incident) -> list[str]:
    return sorted(each.service for each in _still_affected(incident))


def _silenced_parts(incident: Incident) -> list[str]:
    """Return the failing parts, such as ``api/acme``, if nothing else fails and the incident lists them all."""
    parts = []
    for affected in _still_affected(incident):
        scopes = affected.failure_scopes
        are_all_listed = affected.traffic is None or affected.traffic.part_count <= len(scopes)
        if not are_all_listed or any("table" not in scope for scope in scopes):
            return []
        parts += [scope["table"] for scope in scopes]
    return sorted(parts)


def _silenced_check(incident: Incident) -> str | None:
    """Return the check that fails, if nothing else does and its service has others that work."""
    match _still_affected(incident):
        case [affected] if affected.healthy_checks:
            checks = {scope.get("endpoint") for scope in affected.failure_scopes}
            return checks.pop() if len(checks) == 1 else None
    return None


def _chips(incident: Incident, zone: str) -> tuple[str, ...]:
    """Return the card's status badges: acknowledged, muted, explained by another incident, reopened."""
    chips = []
    if incident.state == "open" and incident.acknowledged_by:
        chips.append(f"acknowledged by {incident.acknowledged_by}, {wording.clock(incident.acknowledged_at, zone)}")
    elif incident.state == "open" and (taken := [each.service for each in incident.affected if each.acknowledged_by]):
        chips.append(f"acknowledged for {wording.listing(taken)} only")
    elif incident.state == "open" and incident.paged_at is not None:
        chips.append("not acknowledged")
    explaining = explaining_incidents(incident)
    if mutes := [name for name in incident.muted_by if name not in explaining]:
        chips.append(f"muted by {', '.join(mutes)}")
    if explaining:
        chips.append("no page of its own: another incident explains it")
    if incident.earlier:
        chips.append(f"reopened {wording.plural(len(incident.earlier), 'time')}")
    return tuple(chips)


def notification_summary(incident: Incident) -> str:
    """List the destinations that were notified.

    Return "" if they are unknown, or if no notification is due because the incident is muted or has severity ``watch``.
    """
    if incident.told:
        told = ((incident.destination_titles.get(name, name), at) for name, at in incident.told.items())
        return f"notified: {', '.join(title + (' (pending)' if at is None else '') for title, at in told)}"
    if incident.told is None or incident.severity == "watch" or incident.muted_by:
        return ""
    return f"nobody notified: no destination accepts {incident.severity}s"


def explaining_incidents(incident: Incident) -> list[str]:
    """Return the paged incidents that explain this one. Other ids in ``muted_by`` are silences or maintenance."""
    return [name for name in incident.muted_by if name.startswith("i-")]
