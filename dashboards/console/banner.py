"""The one sentence at the top of ``fivenines status``: is the region well, and how sure are we? (pure).

Rules, first match wins: no answer from the alarm engine → say so; no fresh data → say for how long; something was
asked and has never answered, and no page says more → name it; open incidents → count them; still measuring → how far; cells unobserved → say that; cells that failed within the last minute → the
incident that has just closed over it, or that it was too little for one; else all well.
"Well" is never said of what nobody looked at.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from dashboards.console import wording
from dashboards.console.overview import STALE_AFTER_SECONDS
from dashboards.console.payloads import Cell, Incident, Status, title_of

JUST_CLOSED_SECONDS = 60.0
"""The matrix shows the last minute; what failed in it belongs to an incident that closed within it."""

TRIES_ENOUGH = 20
"""Within the minute that the matrix shows: with fewer, the canaries may just have started."""


@dataclass(frozen=True, slots=True)
class Banner:
    """``mood`` is one of ``well``, ``hurt``, ``warn`` (something is off, nobody is known to be hurt) and ``blind``."""

    mood: str
    symbol: str
    title: str
    detail: str


def judge(
    status: Status | None,
    problem: str | None,
    open_incidents: Sequence[Incident],
    closed_incidents: Sequence[Incident] = (),
) -> Banner:
    """The banner for what is known now; ``problem`` is why the alarm engine's answer is missing."""
    if problem is not None or status is None:
        return Banner("blind", "?", "No alarm engine", f"{problem or 'Not asked yet'}. The data below is old.")
    age = status.data_age_seconds
    if age is not None and age > STALE_AFTER_SECONDS:
        return Banner("blind", "?", f"No data for {wording.duration(int(age))}", _blind_detail(status, open_incidents))
    never = _never_answered(status.matrix)
    if never and not any(incident.severity == "page" for incident in open_incidents):
        return never
    if open_incidents or status.incidents_open:
        return _hurt(status, open_incidents)
    if not status.ready:
        title = f"Measuring… {status.cells_answered} of {wording.plural(status.cells_expected, 'cell')}"
        return Banner("warn", "…", title, "Every cell must answer once before anything is said of the region.")
    return _calm(status.matrix, _recent(status), _just_closed(closed_incidents, status.at))


def _never_answered(matrix: Sequence[Cell]) -> Banner | None:
    """What is configured and asked, and has not had one answer that says anything: a key, a table or a function is missing."""
    silent = [cell for cell in matrix if cell.last_at is None and cell.unobserved >= TRIES_ENOUGH]
    if not silent:
        return None
    names = wording.listing(sorted({cell.endpoint for cell in silent}))
    detail = "Nobody knows whether it works. `fivenines config check --ask` says what is missing."
    return Banner("hurt", "✕", f"{names} has never answered", detail)


def _blind_detail(status: Status, open_incidents: Sequence[Incident]) -> str:
    """What to look at when the canaries are not heard."""
    before = f"{wording.plural(len(open_incidents), 'incident')} was open before. " if open_incidents else ""
    return (
        f"{before}Nothing is known of the region now: {status.feed_error or 'look at the canaries and the collector'}."
    )


def _hurt(status: Status, open_incidents: Sequence[Incident]) -> Banner:
    """Open incidents: hurt when one pages, else something to look at."""
    count = len(open_incidents) or status.incidents_open
    paging = [incident for incident in open_incidents if incident.severity == "page"]
    about = paging or list(open_incidents)
    names = [title_of(incident) or wording.capital(wording.scope(incident.scope)) for incident in about[:1]]
    names += [title_of(incident) or wording.scope(incident.scope) for incident in about[1:3]]
    detail = wording.listing(names) if about else ""
    if about and about[0].first_failure_at is not None:
        detail += f", for {wording.duration(status.at - about[0].first_failure_at)}"
    if paging or not open_incidents:
        return Banner("hurt", "✕", wording.plural(count, "incident"), detail)
    kind = "ticket" if any(i.severity == "ticket" for i in open_incidents) else "thing to watch"
    many = None if kind == "ticket" else "things to watch"
    return Banner("warn", "!", wording.plural(count, kind, many), f"{detail}. Nobody was paged.")


def _recent(status: Status) -> str:
    """What the region's last five minutes add to a calm minute."""
    rows = [row for row in status.availability if list(row.scope) == ["region"]]
    short = sorted(row.side for row in rows if "5m" in row.windows and row.windows["5m"].verdict == "breach")
    if not short:
        return ""
    sides = wording.listing([f"{side}s" for side in short])
    return f" Over the last 5 minutes, {sides} are below the objective."


def _just_closed(closed_incidents: Sequence[Incident], now: float) -> Incident | None:
    """The gravest incident that closed within the minute that the matrix shows; one that another took in tells nothing."""
    lately = [
        incident
        for incident in closed_incidents
        if incident.folded_into is None
        and incident.closed_at is not None
        and now - incident.closed_at <= JUST_CLOSED_SECONDS
    ]
    gravity = {"page": 0, "ticket": 1}
    return min(lately, key=lambda incident: gravity.get(incident.severity, 2), default=None)


def _calm(matrix: Sequence[Cell], recent: str, over: Incident | None) -> Banner:
    """No incident: are there failing or unseen cells?"""
    failing = sum(1 for cell in matrix if cell.bad)
    silent = [cell for cell in matrix if cell.good + cell.bad == 0]
    unseen = sum(1 for cell in silent if not cell.due_in_seconds)
    cells = wording.plural(len(matrix), "cell")
    if not matrix:
        return Banner("blind", "?", "Nothing is measured", "The alarm engine has no cells.")
    if unseen:
        detail = f"{unseen} of {cells} had no answer that can be counted in the last minute."
        return Banner("warn", "!", "No incident, but not everything is seen", detail)
    if failing:
        saw = f"{wording.whole(failing)} of {cells} saw a failure in the last minute"
        if over is not None:
            name = (title_of(over) or wording.capital(wording.scope(over.scope))).partition(":")[0]
            detail = f"{name} has recovered, closed at {wording.clock(over.closed_at)}; {saw}."
            return Banner("warn", "✓", "An incident is just over", detail)
        return Banner("warn", "!", "No incident, a few failures", f"{saw}; not enough for an alarm.")
    if silent:  # asked seldom: their turn comes
        waiting = (
            f"{len(silent)} that are asked seldom have their turn within {max(c.due_in_seconds for c in silent):.0f} s"
        )
        detail = (
            f"{len(matrix) - len(silent)} of {cells} answered without a failure in the last minute; {waiting}.{recent}"
        )
        return Banner("well", "✓", "All well", detail)
    return Banner("well", "✓", "All well", f"No failures in the last minute.{recent}")
