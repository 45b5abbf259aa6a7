"""Load the incidents of a report or of trends from the alarm engine's database (shell)."""

import contextlib
import sqlite3
from collections.abc import Iterable
from pathlib import Path

import msgspec

from cfa.incidents.incident import Incident
from cfa.reports.model.incidents import ReportedIncident
from cfa.services.catalogue import ServiceCatalogue
from cfa.state.database import EngineDatabase
from fivenines_core.io.read_only_database import connect_read_only
from fivenines_core.model.inventory import Inventory

_DECODER = msgspec.json.Decoder(Incident)


async def load_incidents(
    database: EngineDatabase, inventory: Inventory, start: float, end: float, *, titled_from: float = 0.0
) -> list[ReportedIncident]:
    """Return the incidents of ``[start, end)`` inside the running engine, in batches so that no page has to wait.

    Those that closed before ``titled_from`` get no title: trends show none, and wording it takes half the time.
    """
    incidents, after = [], ""
    while batch := await database.run(database.incidents_after, after, start):
        incidents += _summarise(batch, inventory, start, end, titled_from)
        after = batch[-1].id
    return incidents


def read_incidents(
    path: Path, inventory: Inventory, start: float, end: float, *, titled_from: float = 0.0
) -> list[ReportedIncident]:
    """Return the incidents of ``[start, end)`` from the engine's file, which may be in use. Raises ``OSError``."""
    try:
        with contextlib.closing(connect_read_only(path)) as database:
            rows = database.execute("SELECT body FROM incidents WHERE closed_at IS NULL OR closed_at >= ?", (start,))
            stored = (_DECODER.decode(body) for (body,) in rows)
            return _summarise(stored, inventory, start, end, titled_from)
    except (sqlite3.Error, msgspec.DecodeError) as error:
        raise OSError(f"cannot read the incidents in {path}: {error}") from error


def _summarise(
    incidents: Iterable[Incident], inventory: Inventory, start: float, end: float, titled_from: float
) -> list[ReportedIncident]:
    """Summarise those of the span, leaving out fire drills, false alarms and internal problems."""
    catalogue = ServiceCatalogue(inventory.services)
    summaries = (
        ReportedIncident.of(incident, inventory, catalogue, titled=(incident.closed_at or end) >= titled_from)
        for incident in incidents
        if incident.category not in ("monitoring", "fire_drill") and not incident.is_retracted
    )
    return [summary for summary in summaries if summary.overlaps(start, end)]
