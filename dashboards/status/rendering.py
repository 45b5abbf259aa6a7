"""Render the status page and its badges from their templates (shell)."""

from functools import cache
from pathlib import Path

from msgspec import UNSET
lazy import jinja2

from dashboards.status import wording
from dashboards.status.groups import shown_groups
from dashboards.status.source import Snapshot
from fivenines_core.model.formatting import objective_percent
from fivenines_core.model.status_page import MAIN_PAGE, StatusPage
from fivenines_core.model.unbroken import with_unbroken_values
from fivenines_core.wire.public_status import Service, Summary

PAST_INCIDENTS_SHOWN = 10
OUTAGES_SHOWN = 5


@cache
def templates() -> jinja2.Environment:
    """Return the templates of the status pages."""
    environment = jinja2.Environment(
        loader=jinja2.FileSystemLoader(Path(__file__).parent / "templates"),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        auto_reload=False,
    )
    environment.globals |= {
        "wording": wording,
        "objective_percent": objective_percent,
    }
    return environment


def render_page(snapshot: Snapshot, page: StatusPage, folder: str, *, has_logo: bool, has_subscriptions: bool) -> bytes:
    """Render a page. ``folder`` is the relative URL of the page's own folder, with which its links start."""
    summary = snapshot.summary
    past = [incident for incident in summary.incidents if incident.state != "ongoing"]
    html = (
        templates()
        .get_template("page.html")
        .render(
            snapshot=snapshot,
            summary=summary,
            say=wording.Wording(summary),
            folder=folder,
            has_logo=has_logo,
            has_subscriptions=has_subscriptions,
            is_for_customer=page.name != MAIN_PAGE,
            groups=shown_groups(summary.services),
            headings=_services_by_heading(page, summary),
            notices=[notice for notice in summary.notices if notice.ended_at is None],
            ongoing=[incident for incident in summary.incidents if incident.state == "ongoing"],
            recent=past[:PAST_INCIDENTS_SHOWN],
            older=past[PAST_INCIDENTS_SHOWN:],
            outages_shown=OUTAGES_SHOWN,
            windows=[window for window in summary.maintenance if window.state in ("in_progress", "scheduled")],
        )
    )
    return wording.printable(with_unbroken_values(html)).encode()


def _services_by_heading(page: StatusPage, summary: Summary) -> dict[str, list[Service]]:
    """Group the services by the page's headings, and the rest under "Services".

    The rest includes any service that the alarm engine already lists, but the console's settings do not.
    """
    by_name = {service.name: service for service in summary.services}
    groups: dict[str, list[Service]] = {}
    grouped: set[str] = set()
    for group in page.groups:
        names = [name for name in group.services if name in by_name]
        if group.heading and names:
            groups[group.heading] = [by_name[name] for name in names]
            grouped.update(names)
    for service in summary.services:
        if service.name not in grouped:
            groups.setdefault("Services", []).append(service)
    return groups


def render_badge(service: Service, kind: str, *, has_contract_ended: bool = False) -> bytes:
    """Render a service's ``state`` or ``availability`` badge."""
    if has_contract_ended:
        colour, value = "no_data", "contract ended"
    elif kind == "state":
        colour = wording.shown_state(service.state, has_notice=service.has_notice)
        value = wording.STATES[colour].lower()
    elif (ratio := wording.headline_ratio(service)) is None:
        colour, value = "no_data", "no data"
    else:
        is_met = service.uptime_meets_objective if service.has_uptime else service.meets_objective
        colour = "operational" if is_met else "disrupted"
        value = wording.headline_figure(service, ratio)
        if service.watched_since or service.period is not UNSET:
            value += f" {wording.period(service)}"
        value += " (estimated)" if service.uptime_estimated and not service.has_only_failures else ""
    badge = templates().get_template("badge.svg").render(name=service.title, colour=colour, value=value)
    return wording.printable(badge).encode()
