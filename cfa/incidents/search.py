"""Match incidents against a free-text search (pure)."""

import unicodedata

from cfa.incidents.incident import Incident


def matches_search(incident: Incident, text: str) -> bool:
    """Return whether every word of ``text`` occurs in the id, summary, scope, failures or notes, ignoring case."""
    words = _normalize(text).split()
    if not words:
        return True
    fields = [
        *(incident.id, incident.summary, incident.finding, *incident.scope.values(), *incident.reasons),
        *(*incident.blast_radius.tables, *incident.blast_radius.endpoints),
        *(
            part
            for example in incident.examples
            for part in (example.address, example.asked, example.status, example.detail, example.request_id)
        ),
        *(example.body for example in incident.examples),
        *(part for entry in incident.timeline for part in (entry.by, entry.note)),
    ]
    haystack = _normalize(" ".join(str(part) for part in fields if part))
    return all(word in haystack for word in words)


def _normalize(text: str) -> str:
    return unicodedata.normalize("NFKC", text).casefold()
