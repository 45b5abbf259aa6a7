"""Assemble a Grafana dashboard from panels, adding the shared variables, links, annotations and layout (pure)."""

import json
from collections.abc import Sequence
from typing import Any

from grafana_foundation_sdk.builders import dashboard
from grafana_foundation_sdk.cog.encoder import JSONEncoder
from grafana_foundation_sdk.models import dashboard as model

from dashboards.boards import queries as q
from dashboards.boards.panels import SOURCE, Panel

type Json = dict[str, Any]
COLUMNS = 24
_TAG = "fivenines"
_VARIABLES = {
    "region": "label_values(up, region)",
    "zone": f"label_values({q.select('canary_probe_attempts_total')}, zone)",
    "service": f"label_values({q.select('cfa_service_state')}, service)",
    "group": f"label_values({q.select('cfa_service_group_info')}, group)",
}


def board(name: str, title: str, description: str, *lines: str | Sequence[Panel], variable: str | None = None) -> Json:
    """Return a dashboard's JSON.

    Each of ``lines`` is a row heading or a row of equally wide panels. ``name`` is part of the URL and must not change.
    ``variable`` adds a selector for ``zone``, ``service`` or ``group``.
    """
    board_links = dashboard.DashboardLink("Boards").type(model.DashboardLinkType.DASHBOARDS).tags([_TAG])
    builder = (
        dashboard.Dashboard(title)
        .uid(f"fivenines-{name}")
        .description(description)
        .tags([_TAG, "availability"])
        .readonly()
        .tooltip(model.DashboardCursorSync.CROSSHAIR)
        .refresh("10s")
        .time("now-30m", "now")
        .link(board_links.keep_time(True).include_vars(True))
        .with_variable(dashboard.DatasourceVariable("datasource").label("Data source").type("prometheus"))
        .with_variable(_variable("region"))
    )
    if variable:
        builder.with_variable(_variable(variable))
    builder.annotation(_incidents(variable))
    builder.annotation(_deployments(variable))
    for line in lines:
        if isinstance(line, str):
            builder.with_row(dashboard.Row(line))
        else:
            for panel in line:
                builder.with_panel(panel.span(COLUMNS // len(line)))
    result: Json = json.loads(JSONEncoder().encode(builder.build()))
    for number, panel_json in enumerate(result["panels"], start=1):
        panel_json["id"] = number
    # The SDK always writes "inControlsMenu", which takes these out of the bar above the panels.
    for control in (*result["links"], *result["annotations"]["list"]):
        del control["placement"]
    return result


def _variable(name: str) -> dashboard.QueryVariable:
    """Build a selector for a label's values. The user picks one service, but any number of the others."""
    variable = (
        dashboard.QueryVariable(name)
        .label(name.capitalize())
        .datasource(SOURCE)
        .query(_VARIABLES[name])
        .refresh(model.VariableRefresh.ON_TIME_RANGE_CHANGED)
        .sort(model.VariableSort.ALPHABETICAL_ASC)
        .allow_custom_value(False)
    )
    if name == "service":
        return variable
    return (
        variable.multi(True).include_all(True).all_value(".*").current(model.VariableOption(True, ["All"], ["$__all"]))
    )


def _incidents(variable: str | None) -> dashboard.AnnotationQuery:
    incidents = q.incidents('severity!="watch"', *([q.SERVICE] if variable == "service" else []))
    if variable == "group":
        incidents = q.in_groups(incidents)
    return _annotation("Incidents", "red", incidents, "{{service}}: {{severity}} {{incident}}")


def _deployments(variable: str | None) -> dashboard.AnnotationQuery:
    """Mark the deployments of the chosen services. A dashboard about no service marks those of scraped processes."""
    if variable not in ("service", "group"):
        return _annotation("Deployments", "purple", q.new_builds(), "{{job}} runs {{version}}")
    deployments = q.deployments(q.SERVICE) if variable == "service" else q.in_groups(q.deployments())
    return _annotation("Deployments", "purple", deployments, "{{service}} runs {{version}}").use_value_for_time(True)


def _annotation(name: str, color: str, expression: str, title: str) -> dashboard.AnnotationQuery:
    """Mark the times when a series has a value. The default 1 min step would miss short incidents."""
    annotation = dashboard.AnnotationQuery().name(name).datasource(SOURCE).icon_color(color)
    return annotation.expr(expression).title_format(title).step("5s")
