"""Choose the one-line summary of the region's health at the top of ``fivenines status`` (pure).

Canaries probe each combination of zone, check, operation and connection type. Such a combination is called a cell,
and the matrix lists the last minute's results of all cells. The first of these cases that applies decides the banner:

1. The alarm engine does not respond.
2. There is no fresh data: say for how long.
3. A check or DynamoDB endpoint has never responded and no incident is paging: name it.
4. Incidents are open: count them, apart from long-lived tickets for a steady share of errors or for unsent reports.
5. The first measurements are still under way: show the progress.
6. Some cells have no usable result.
7. Probes failed in the last minute: name the incident that just closed, or say that too few failed for an alarm.
8. Everything is healthy. This is never claimed for anything that was not observed.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from dashboards.console import wording
from dashboards.console.incident import is_acute
from dashboards.console.overview import STALE_AFTER_SECONDS
from fivenines_core.model.faults import healthy_seconds
from fivenines_core.model.formatting import plural
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_status import Cell, Status
from fivenines_core.wire.incident import SEVERITY_ORDER

JUST_CLOSED_SECONDS = 60.0
"""The matrix covers the last minute, so its failures are attributed to an incident that closed within this time."""

MIN_UNANSWERED_PROBES = 20
"""The probes in the last minute needed to report "never responded". With fewer, the canaries may have just started."""


@dataclass(frozen=True, slots=True)
class Banner:
    """The status line's text and style.

    ``mood`` is ``healthy``, ``failing``, ``warn`` (a problem without known impact) or ``unknown`` (no
    data).
    """

    mood: str
    symbol: str
    title: str
    detail: str


def choose_banner(
    status: Status | None,
    problem: str | None,
    open_incidents: Sequence[Incident],
    closed_incidents: Sequence[Incident] = (),
) -> Banner:
    """Return the banner for the current state. ``problem`` explains why the alarm engine's response is missing."""
    if problem is not None or status is None:
        return Banner("unknown", "?", "No alarm engine", f"{problem or 'Not contacted yet'}. The data below is old.")
    age = status.data_age_seconds
    if age is not None and age > STALE_AFTER_SECONDS:
        return Banner(
            "unknown", "?", f"No data for {wording.duration(int(age))}", _no_data_detail(status, open_incidents)
        )
    unanswered = _never_responded_banner(status.matrix)
    if unanswered and not any(incident.severity == "page" for incident in open_incidents):
        return unanswered
    acute = [incident for incident in open_incidents if is_acute(incident)]
    # The status may count an incident that the list lacks, since the two are fetched separately.
    if acute or (status.incidents_open and not open_incidents):
        return _incident_banner(status, acute)
    if not status.ready:
        title = f"Measuring… {status.cells_answered} of {plural(status.cells_expected, 'cell')}"
        return Banner("warn", "…", title, "Waiting for a first response in every cell.")
    return _no_incident_banner(status.matrix, _recent_breach_note(status), _just_closed(closed_incidents, status.at))


def _never_responded_banner(matrix: Sequence[Cell]) -> Banner | None:
    """Return a banner for checks without any usable response, as when a key, table or function is missing."""
    silent = [cell for cell in matrix if cell.last_at is None and cell.unobserved >= MIN_UNANSWERED_PROBES]
    if not silent:
        return None
    names = wording.listing(sorted({cell.check for cell in silent}))
    detail = "Its state is unknown. `fivenines config check --ask` shows what is missing."
    return Banner("failing", "✕", f"{names} has never responded", detail)


def _no_data_detail(status: Status, open_incidents: Sequence[Incident]) -> str:
    """Return the detail text, with a hint on what to check, for when no canary results arrive."""
    before = f"{plural(len(open_incidents), 'incident')} open before. " if open_incidents else ""
    return f"{before}The region's state is unknown: {status.feed_error or 'check the canaries and the collector'}."


def _incident_banner(status: Status, open_incidents: Sequence[Incident]) -> Banner:
    """Return the banner for open incidents: a failure if one is paging, otherwise a warning.

    ``open_incidents`` is empty if the status counts incidents that the list still lacks. Their severity is then
    unknown, and they are shown as a failure.
    """
    count = len(open_incidents) or status.incidents_open
    # An incident with ``works_since`` has recovered, and stays open only until that has lasted.
    failing = [incident for incident in open_incidents if not incident.works_since]
    paging = [incident for incident in failing if incident.severity == "page"]
    shown = paging or failing or list(open_incidents)
    detail = "; ".join(incident.title for incident in shown[:3])
    if shown and not failing:
        recovery = wording.recovered(max(incident.works_since or 0.0 for incident in shown), status.at)
        return Banner("warn", "✓", wording.capital(recovery), detail)
    if shown and shown[0].first_failure_at is not None:
        detail += f", for {wording.duration(status.at - shown[0].first_failure_at - healthy_seconds(shown[0].faults))}"
    if paging or not open_incidents:
        return Banner("failing", "✕", plural(count, "incident"), detail)
    kind = "ticket" if any(incident.severity == "ticket" for incident in failing) else "warning"
    return Banner("warn", "!", plural(len(failing), kind), f"{detail}. Nobody was paged.")


def _recent_breach_note(status: Status) -> str:
    """Return a sentence if the region's last five minutes are below the objective, otherwise ""."""
    rows = [row for row in status.availability if list(row.scope) == ["region"]]
    breached = sorted(row.side for row in rows if "5m" in row.windows and row.windows["5m"].verdict == "breach")
    if not breached:
        return ""
    reads_or_writes = wording.listing([f"{side}s" for side in breached])
    return f" Over the last 5 minutes, {reads_or_writes} are below the objective."


def _just_closed(closed_incidents: Sequence[Incident], now: float) -> Incident | None:
    """Return the most severe incident that closed in the last minute, ignoring those merged into another."""
    recently_closed = [
        incident
        for incident in closed_incidents
        if incident.folded_into is None
        and incident.closed_at is not None
        and now - incident.closed_at <= JUST_CLOSED_SECONDS
    ]
    return max(recently_closed, key=lambda incident: SEVERITY_ORDER.index(incident.severity), default=None)


def _no_incident_banner(matrix: Sequence[Cell], breach_note: str, just_closed: Incident | None) -> Banner:
    """Return the banner when no incident is open, mentioning any unobserved or failing cells."""
    failing = sum(1 for cell in matrix if cell.bad)
    silent = [cell for cell in matrix if cell.good + cell.bad == 0]
    overdue = sum(1 for cell in silent if not cell.due_in_seconds)
    cells = plural(len(matrix), "cell")
    if not matrix:
        return Banner("unknown", "?", "Nothing is measured", "The alarm engine has no cells.")
    if overdue:
        detail = f"{overdue} of {cells} had no usable result in the last minute."
        return Banner("warn", "!", "No incident, but data is missing", detail)
    if failing:
        failure_text = f"{wording.whole(failing)} of {cells} saw a failure in the last minute"
        if just_closed is not None:
            detail = f"{just_closed.title}; {failure_text}."
            if just_closed.may_still_fail:
                return Banner("warn", "!", "An incident was just closed", detail)
            return Banner("warn", "✓", "An incident was just resolved", detail)
        return Banner("warn", "!", "No incident, a few failures", f"{failure_text}; not enough for an alarm.")
    if silent:  # rarely probed cells that are not due yet
        waiting = f"{len(silent)} rarely probed ones are due within {max(cell.due_in_seconds for cell in silent):.0f} s"
        detail = f"{len(matrix) - len(silent)} of {cells} had no failure in the last minute; {waiting}.{breach_note}"
        return Banner("healthy", "✓", "All healthy", detail)
    return Banner("healthy", "✓", "All healthy", f"No failures in the last minute.{breach_note}")
