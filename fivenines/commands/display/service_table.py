"""Lay out services as lines of a terminal, with their uptime, downtime and remaining budget (pure)."""

from collections.abc import Sequence

from dashboards.console import jobs, overview
from dashboards.console.wording import percent
from fivenines_core.model.account_wording import left_text
from fivenines_core.model.budget_window import window_name
from fivenines_core.model.formatting import budget_left, downtime_left, duration, objective_percent, roughly
from fivenines_core.model.uptime_wording import uptime_text
from fivenines_core.wire.api_services import Service

STATES = {
    "failing": ("✖", "bold red"),
    "degraded": ("!", "yellow"),
    "unknown": ("?", "bold yellow"),
    "maintenance": ("◆", "blue"),
    "ok": ("●", "green"),
}


def service_lines(services: Sequence[Service], at: float, width: int, time_zone: str) -> list[tuple[str, str]]:
    """Return the text and style of the heading, each service and a caption.

    If the figures cover different periods, a column gives each one's. The objective's column is dropped if the names
    need its room, and then that of the periods. A service that is only a job shows its runs instead of figures.
    """
    measured = [service for service in services if not service.job_only]
    # ``headings``, ``widths`` and each service's entry in ``figures`` have a key for each column of figures.
    # ``headings`` and ``widths`` leave out the columns that are not shown.
    if any(service.has_uptime for service in measured):
        headings = {"ratio": "uptime", "objective": "objective", "down": "downtime", "budget": "budget"}
    else:
        headings = {"ratio": "availability", "objective": "objective", "budget": "budget"}
    if any(service.latency for service in measured):
        headings["latency"] = "latency"
    periods = {overview.period(service, time_zone) for service in measured if service.figure is not None}
    if len(periods) > 1:
        headings["period"] = "measured"
    figures = {
        service.name: _figures(service, at) | {"latency": _latency(service), "period": _period(service, time_zone)}
        for service in measured
    }
    widths = {key: max(len(cells[key]) for cells in (headings, *figures.values())) for key in headings}
    states = [_state(service, at) for service in services]
    state_width = max(map(len, ["state", *states]))
    name_width = max(map(len, ["service", *(service.name for service in services)]))
    # This is the room for the names. The sign and its blank take two characters, as does each gap between columns.
    room = width - 4 - state_width - sum(size + 2 for size in widths.values())
    for key in ("objective", "period"):
        if room < name_width and key in widths:
            room += widths.pop(key) + 2
    name_width = max(len("service"), min(name_width, room))  # the heading must fit

    def in_columns(cells: dict[str, str]) -> str:
        return "  ".join(cells[key].rjust(size) for key, size in widths.items())

    def line(sign: str, name: str, state: str, rest: str) -> str:
        return f"{sign} {_shorten(name, name_width):<{name_width}}  {state:<{state_width}}  {rest}"

    has_only_jobs = bool(services) and not measured
    lines = [(line(" ", "service", "state", "runs" if has_only_jobs else in_columns(headings)), "dim")]
    for service, state in zip(services, states, strict=True):
        sign, style = STATES[service.state]
        if service.name in figures:
            rest = in_columns(figures[service.name])
        else:
            room_for_runs = width - len(line(sign, name="", state="", rest=""))
            rest = _runs(service, at, room_for_runs)
        lines.append((line(sign, service.name, state, rest), style))
    return [*lines, (_caption(measured, periods), "dim")] if measured else lines


def _state(service: Service, at: float) -> str:
    if service.recovered_at and service.state == "ok":
        return "recovered"
    if service.job and service.job_only and service.state in ("ok", "unknown") and jobs.condition(service.job):
        return service.job.state
    return service.state + ("" if service.since is None else f" {roughly(at - service.since)}")


def _figures(service: Service, at: float) -> dict[str, str]:
    cells = {"ratio": "–", "objective": objective_percent(service.objective), "down": "–", "budget": "–"}
    if not service.has_uptime:
        budget = "–" if service.budget_left is None else budget_left(service.budget_left)
        # The forecast assumes that the last hour's failures go on, so it would mislead once the service is healthy.
        if service.budget_ends_at and service.state != "ok":
            budget += f", gone in {roughly(service.budget_ends_at - at)}"
        return cells | {"ratio": percent(service.availability), "budget": budget}
    if service.downtime_seconds is None or service.downtime_allowed_seconds is None:
        return cells
    mark = "~" if service.uptime_estimated and not service.has_only_failures else ""
    return cells | {
        "ratio": mark + uptime_text(service),
        "down": duration(service.downtime_seconds),
        "budget": downtime_left(service.downtime_seconds, service.downtime_allowed_seconds),
    }


def _latency(service: Service) -> str:
    """Return what is left of the budget for latency."""
    return left_text(service.latency) if service.latency else "–"


def _runs(service: Service, at: float, room: int) -> str:
    if (job := service.job) is None:
        return ""
    runs, last, due = jobs.runs(job), jobs.last_ping(job, at), f"next {jobs.next_ping(job, at)}"
    whole = f"{runs}, {last}, {due}"
    return whole if runs and len(whole) <= room else f"{runs or last}, {due}"


def _period(service: Service, time_zone: str) -> str:
    if service.figure is None:
        return "–"
    return duration(service.watched_seconds) if service.watched_seconds else overview.period(service, time_zone)


def _caption(services: Sequence[Service], periods: set[str]) -> str:
    """Name the time that the figures cover, if it is the same for all."""
    if not periods:
        return "No figures yet."
    period = next(iter(periods)) if len(periods) == 1 else "in the time measured"
    windows = {service.window for service in services}
    covered = window_name(windows.pop()) if len(windows) == 1 else "the service's window"
    caption = f"Results {period}; a budget covers {covered}."
    if any(service.uptime_estimated for service in services):
        caption += " ~ means estimated."
    return caption


def _shorten(name: str, width: int) -> str:
    """Shorten a name in the middle, because names often differ at their ends."""
    if len(name) <= width:
        return name
    head = width // 2
    tail = width - head - len("…")
    return f"{name[:head]}…{name[-tail:]}"
