"""Record the outages that release 0.1.0 kept only in its incidents (shell)."""

import sqlite3
from collections.abc import Iterator

import msgspec

from cfa.incidents.incident import CENTRE_CUT_OFF, Incident
from cfa.incidents.recovery_reasons import BLIP
from cfa.state.outage_rows import save_outages
from cfa.uptime.record import RecordedOutage
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.incident import LEARNED_LATE


def add_outages_of_incidents(database: sqlite3.Connection) -> None:
    """Fill an empty table of outages from the incidents that have no ``source``, as releases up to 0.2.0 stored them."""
    if database.execute("SELECT 1 FROM outages LIMIT 1").fetchone():
        return
    (last_at,) = database.execute("SELECT COALESCE(MAX(value), 0) FROM meta WHERE key = 'received_at'").fetchone()
    for (body,) in database.execute("SELECT body FROM incidents").fetchall():
        stored = msgspec.json.decode(body)
        if "source" not in stored:
            save_outages(database, _total_outages(msgspec.convert(stored, Incident), last_at))


def _total_outages(incident: Incident, last_at: float) -> Iterator[RecordedOutage]:
    """Yield the first outage of each service in an incident of release 0.1.0, if all of the service was down.

    The incident does not say what share failed in a partial outage, nor when a flapping service was healthy, so those
    are left out. ``last_at`` is when the engine received its latest result.
    """
    episode = incident.episodes[0]
    reason = incident.timeline[0].reason if incident.timeline else incident.reason
    if reason not in ("down", BLIP, LEARNED_LATE) or episode.closed_reason == CENTRE_CUT_OFF:
        return
    for affected in episode.affected:
        # Any other key, such as a zone, means that only some of the service's addresses have failed.
        if affected.since is not None and affected.scope.keys() <= {"service", "endpoint"}:
            if affected.earlier:  # the service has failed several times in this incident
                start, end = affected.earlier[0]
            else:
                start = affected.since
                end = affected.until or episode.closed_at or last_at  # an open outage lasts until the latest result
            yield RecordedOutage(
                id=f"{incident.id} {affected.service}",
                service=affected.service,
                started_at=start,
                stretches=(Stretch(round(start), round(end)),),
                incident=incident.id,
                summary=affected.summary,
                is_blip=reason == BLIP,
            )
