"""Whether an incident is what somebody searches for (pure)."""

import unicodedata

from cfa.incidents.incident import Incident


def mentions(incident: Incident, text: str) -> bool:
    """Whether every word of ``text`` is in its id, summary, scope, failures or notes, in any case."""
    words = _plain(text).split()
    if not words:
        return True
    parts = [
        *(incident.id, incident.summary, incident.finding, *incident.scope.values(), *incident.reasons),
        *(*incident.blast_radius.tables, *incident.blast_radius.endpoints),
        *(
            part
            for one in incident.examples
            for part in (one.address, one.asked, one.status, one.detail, one.request_id)
        ),
        *(part for line in incident.timeline for part in (line.by, line.note)),
    ]
    known = _plain(" ".join(str(part) for part in parts if part))
    return all(word in known for word in words)


def _plain(text: str) -> str:
    return unicodedata.normalize("NFKC", text).casefold()
