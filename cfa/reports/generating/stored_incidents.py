"""Load the incidents of a report or of trends from the alarm engine's database (shell)."""

import contextlib
import sqlite3
from collections.abc import Iterable
from functools import partial
from math import inf
from pathlib import Path

import msgspec

from cfa.incidents.incident import Incident
from cfa.reports.model.incidents import ReportedIncident
from cfa.services.catalogue import ServiceCatalogue
from cfa.state.customer_rows import read_terms
from cfa.state.database import EngineDatabase
from cfa.uptime.terms import TermsHistory
from fivenines_core.io.read_only_database import connect_read_only
from fivenines_core.model.inventory import Inventory

_DECODER = msgspec.json.Decoder(Incident)


async def load_incidents(
    database: EngineDatabase, inventory: Inventory, start: float, end: float, *, titled_from: float = 0.0
) -> list[ReportedIncident]:
    """Return the incidents of ``[start, end)`` inside the running engine, in batches so that no page has to wait.

    Those that closed before ``titled_from`` get no title: trends show none, and wording it takes half the time.
    """
    history = TermsHistory(await database.run(database.terms), inventory.renames)
    incidents, after = [], ""
    while batch := await database.run(database.incidents_after, after, start):
        incidents += _summarise(batch, inventory, history, start, end, titled_from=titled_from)
        after = batch[-1].id
    return incidents


def read_incidents(
    path: Path, inventory: Inventory, start: float, end: float, *, titled_from: float = 0.0
) -> list[ReportedIncident]:
    """Return the incidents of ``[start, end)`` from the engine's file, which may be in use. Raises ``OSError``."""
    try:
        with contextlib.closing(connect_read_only(path)) as database:
            history = TermsHistory(read_terms(database), inventory.renames)
            rows = database.execute("SELECT body FROM incidents WHERE closed_at IS NULL OR closed_at >= ?", (start,))
            stored = (_DECODER.decode(body) for (body,) in rows)
            return _summarise(stored, inventory, history, start, end, titled_from=titled_from)
    except (sqlite3.Error, msgspec.DecodeError) as error:
        raise OSError(f"cannot read the incidents in {path}: {error}") from error


def _summarise(
    incidents: Iterable[Incident],
    inventory: Inventory,
    history: TermsHistory,
    start: float,
    end: float,
    *,
    titled_from: float,
) -> list[ReportedIncident]:
    """Summarise those of the span, leaving out fire drills, false alarms and internal problems."""
    catalogue = ServiceCatalogue(inventory.services)
    summaries = []
    for incident in incidents:
        if incident.category in ("monitoring", "fire_drill") or incident.is_retracted:
            continue
        titled = (incident.closed_at or end) >= titled_from
        notified = partial(history.notified, inventory, incident.episodes[0].opened_at, incident.closed_at or inf)
        summaries.append(ReportedIncident.of(incident, inventory, catalogue, titled=titled, notified=notified))
    return [summary for summary in summaries if summary.overlaps(start, end)]
