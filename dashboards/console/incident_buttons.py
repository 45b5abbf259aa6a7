"""Decide what an incident's buttons act on: the services to acknowledge, and what to silence (pure)."""

import glob
from dataclasses import replace

from dashboards.console import wording
from fivenines_core.model.part_scopes import exact_services
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.incident import AffectedService
from fivenines_core.wire.scope import Scope


def narrowed(incident: Incident, services: str) -> Incident | None:
    """Return the incident with only the named ``services``, or None if it has none of them.

    ``services`` is a list such as ``blog,shop``, from a link or a team. The page's buttons then act only on those,
    and it is acknowledged or muted if they are.
    """
    # The list is searched instead of split, because a name may have commas.
    affected_services = [each for each in incident.affected if f",{each.service}," in f",{services},"]
    if not affected_services:
        return None
    names = [each.service for each in affected_services]
    scope = Scope(incident.scope, service=",".join(names))
    shown = replace(incident, affected=tuple(affected_services), services=tuple(names), scope=scope)
    shown = replace(shown, parts=tuple(each for each in incident.parts if each.service in names))
    unmuted = [each for each in shown.still_affected if not each.muted_by]
    return replace(
        shown,
        acknowledged_by=unmuted[-1].acknowledged_by if unmuted and not unacknowledged(shown) else None,
        muted_by=() if unmuted else tuple(sorted({name for each in affected_services for name in each.muted_by})),
    )


def unacknowledged(incident: Incident) -> list[str]:
    """Return the failing services that are neither acknowledged nor muted."""
    failing = (each for each in incident.affected if each.state == "failing")
    return [each.service for each in failing if not each.acknowledged_by and not each.muted_by]


def silence_choices(incident: Incident) -> dict[str, str]:
    """Return the services that its silence covers, each with the pattern that matches only that one."""
    return {name: exact_services([name]) for name in _silenced_services(incident)}


def silence_scope(incident: Incident) -> dict[str, str]:
    """Return the glob patterns for a silence of this incident, or nothing if it cannot be silenced.

    They are as narrow as possible: the failing parts, or else one check, or else the services, or else the incident's
    scope.
    """
    if parts := _silenced_parts(incident):
        return dict(Scope(resource=exact_services(parts)))
    if services := _silenced_services(incident):
        if check := _silenced_check(incident):
            return dict(Scope(service=exact_services(services), check=glob.escape(check)))
        return dict(Scope(service=exact_services(services)))
    return {key: glob.escape(name) for key, name in _silenced_place(incident).items()}


def silence_severity(incident: Incident) -> str:
    """Return the highest severity to silence. A ticket's scope can be the whole region, so it never mutes a page."""
    return "page" if incident.severity == "page" else "ticket"


def silence_text(incident: Incident) -> str:
    """Say what the incident's silence mutes."""
    place = _silenced_place(incident)
    if names := _silenced_parts(incident) or _silenced_services(incident):
        subject = wording.listing(names)
        if check := _silenced_check(incident):
            subject = f"the check {check} of {subject}"
    elif place == Scope(region=place.region):
        subject = "any service"
    else:
        subject = wording.scope(place)
    if silence_severity(incident) == "page":
        return f"Nobody is notified about {subject}."
    return f"No tickets are sent about {subject}. Pages still are."


def _silenced_place(incident: Incident) -> Scope:
    """Return what to silence if the incident lists no services. No silence covers fivenines itself."""
    return Scope() if incident.scope.is_internal else incident.scope.only_names()


def _to_silence(incident: Incident) -> list[AffectedService]:
    """Return the services that are still affected, and not muted yet.

    An incident of a database lists no services. Those in a location's incident are left out, so that its
    silence covers the location instead of them.
    """
    if incident.scope.location:
        return []
    return [each for each in incident.still_affected if not each.muted_by] or incident.still_affected


def _silenced_services(incident: Incident) -> list[str]:
    return sorted(each.service for each in _to_silence(incident))


def _silenced_parts(incident: Incident) -> list[str]:
    """Return the failing parts, such as ``api/acme``, if nothing else fails and the incident lists them all."""
    parts = []
    for affected in _to_silence(incident):
        scopes = affected.failure_scopes
        are_all_listed = affected.traffic is None or affected.traffic.part_count <= len(scopes)
        if not are_all_listed or not all(scope.resource for scope in scopes):
            return []
        parts += [scope.resource for scope in scopes]
    return sorted(parts)


def _silenced_check(incident: Incident) -> str:
    """Return the check that fails, if nothing else does and its service has others that work."""
    match _to_silence(incident):
        case [affected] if affected.healthy_checks:
            checks = {scope.check for scope in affected.failure_scopes}
            return checks.pop() if len(checks) == 1 else ""
    return ""
