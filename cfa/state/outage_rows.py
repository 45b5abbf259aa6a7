"""Store the services' recorded outages and failing times in the alarm engine's database (shell)."""

import contextlib
import sqlite3
from collections.abc import Iterable, Iterator

import msgspec

from cfa.incidents.incident import CENTRE_CUT_OFF, Incident
from cfa.incidents.recovery_reasons import BLIP
from cfa.state.transaction import transaction
from cfa.uptime.record import FailingTime, RecordedOutage
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.incident import LEARNED_LATE

_SCHEMA = "CREATE TABLE outages (id TEXT PRIMARY KEY, ended_at REAL NOT NULL, body BLOB NOT NULL) WITHOUT ROWID"
_DECODE = msgspec.json.Decoder(RecordedOutage).decode


def create_outages(database: sqlite3.Connection) -> None:
    """Add the table if it is missing, with the outages that release 0.1.0 kept only in its incidents."""
    if not _has_table(database, "outages"):
        with transaction(database):
            database.execute(_SCHEMA)
            save_outages(database, _from_incidents(database))


def save_outages(database: sqlite3.Connection, outages: Iterable[RecordedOutage]) -> None:
    """Add or replace outages."""
    rows = [(outage.id, outage.ended_at, msgspec.json.encode(outage)) for outage in outages]
    database.executemany("INSERT OR REPLACE INTO outages VALUES (?, ?, ?)", rows)


def read_outages(database: sqlite3.Connection, since: float) -> list[RecordedOutage]:
    """Return the outages that ended after ``since``, also from a file that has not been upgraded."""
    if not _has_table(database, "outages"):
        return [outage for outage in _from_incidents(database) if outage.ended_at > since]
    return [_DECODE(body) for (body,) in database.execute("SELECT body FROM outages WHERE ended_at > ?", (since,))]


def save_failing_times(database: sqlite3.Connection, times: Iterable[FailingTime]) -> None:
    """Add or replace failing times."""
    rows = [(time.id, time.ended_at, msgspec.json.encode(time)) for time in times]
    database.executemany("INSERT OR REPLACE INTO failing_times VALUES (?, ?, ?)", rows)


def read_failing_times(database: sqlite3.Connection, since: float) -> list[FailingTime]:
    """Return the failing times that ended after ``since``. A file that has not been upgraded has none."""
    if not _has_table(database, "failing_times"):
        return []
    rows = database.execute("SELECT body FROM failing_times WHERE ended_at > ?", (since,))
    return [msgspec.json.decode(body, type=FailingTime) for (body,) in rows]


def _has_table(database: sqlite3.Connection, name: str) -> bool:
    return database.execute("SELECT 1 FROM sqlite_master WHERE name = ?", (name,)).fetchone() is not None


def _from_incidents(database: sqlite3.Connection) -> Iterator[RecordedOutage]:
    (last_at,) = database.execute("SELECT COALESCE(MAX(value), 0) FROM meta WHERE key = 'received_at'").fetchone()
    for (body,) in database.execute("SELECT body FROM incidents"):
        with contextlib.suppress(msgspec.DecodeError, UnicodeDecodeError):  # it is then estimated from the ledger
            yield from _total_outages(msgspec.json.decode(body, type=Incident), last_at)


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
