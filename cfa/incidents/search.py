"""Match incidents against a free-text search (pure)."""

import unicodedata

from cfa.incidents.incident import Incident
from fivenines_core.wire.part import Part, ServiceOrPart, WholeService


def matches_search(incident: Incident, text: str) -> bool:
    """Return whether every word of ``text`` occurs in the id, summary, scope, failures or notes, ignoring case."""
    words = _normalize(text).split()
    if not words:
        return True
    searched = _normalize(" ".join(_searched_texts(incident)))
    return all(word in searched for word in words)


def _searched_texts(incident: Incident) -> list[str]:
    values: list[object] = [incident.id, incident.summary, incident.finding]
    values += incident.scope.values()
    values += incident.reasons.keys()
    values += incident.blast_radius.resources
    values += incident.blast_radius.checks
    for episode in incident.episodes:  # the summary is only that of the latest failure
        values += [each.summary for each in episode.affected]
        values += [each.summary for each in episode.faults]
    for example in incident.examples:
        values += [example.address, example.asked, example.status, example.detail, example.request_id, example.body]
    for entry in incident.timeline:
        values += [entry.by, entry.note]
    return [str(value) for value in values if value]


def _normalize(text: str) -> str:
    return unicodedata.normalize("NFKC", text).casefold()


def names_part(incident: Incident, name: ServiceOrPart) -> bool:
    """Return whether ``name`` is a part that the incident names as failed."""
    if isinstance(name, WholeService):
        return False
    named = {incident.scope.resource, *incident.blast_radius.resources}
    for affected in incident.affected:
        named.update(scope.resource for scope in affected.failure_scopes)
        if traffic := affected.traffic:
            parts = [*(part.name for part in traffic.worst_parts), *traffic.further_parts]
            named.update(str(Part(affected.service, part)) for part in parts)
    return str(name) in named
