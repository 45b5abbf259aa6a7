"""Builders for the Grafana dashboards' panels and value formats, using Grafana's Foundation SDK (pure).

Green is reserved for a service that recent results show to be healthy. A working monitoring component is blue.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

from grafana_foundation_sdk.builders import common, dashboard, prometheus, stat, statetimeline, table, timeseries
from grafana_foundation_sdk.models import common as style
from grafana_foundation_sdk.models import dashboard as model
from grafana_foundation_sdk.models.prometheus import PromQueryFormat, QueryEditorMode

from dashboards.boards import queries as q

Unit = Literal["none", "short", "percentunit", "s", "reqps", "suffix:×", "dateTimeFromNow", "dthms"]
Panel = stat.Panel | timeseries.Panel | table.Panel | statetimeline.Panel

SOURCE = style.DataSourceRef(type_val="prometheus", uid="${datasource}")
GRAY = "#808590"
BRIDGED_GAP_MS = 90_000
"""Lines bridge shorter gaps. Otherwise a check that runs once a minute would be drawn as scattered dashes."""
RATE_STEP = "30s"
"""Grafana makes ``$__rate_interval`` at least four such steps, so it holds two samples at one scrape a minute."""
_SERIES_COLORS = {
    "blue": "success|accepted|canaries|checks|availability|p50|5m|store|resolve|entries|budget left",
    "red": "server_fault|page|failed",
    "orange": "timeout|servers|ticket|1h",
    "purple": "unreachable|customers|clients|p99|6h|latency",
    "yellow": "wrong_answer|refused",
    GRAY: "customer_fault|throttled|duplicate|watch|objective|limit",
}


@dataclass(frozen=True, slots=True)
class Scale:
    """The display format of a value.

    ``colors`` maps thresholds to the color used from there upwards. ``words`` maps particular values to text that is
    shown instead. ``round_up`` makes percentages round up rather than down.
    """

    unit: Unit = "none"
    decimals: int | None = None
    colors: Mapping[float, str] = field(default_factory=dict)
    words: Mapping[int, str] = field(default_factory=dict)
    round_up: bool = False

    def thresholds(self) -> dashboard.ThresholdsConfig:
        """Return the color thresholds. The base color is always gray, because Grafana uses it for missing values."""
        steps = [model.Threshold(value, color) for value, color in (self.colors or {0: "text"}).items()]
        return (
            dashboard.ThresholdsConfig()
            .mode(model.ThresholdsMode.ABSOLUTE)
            .steps([model.Threshold(None, GRAY), *steps])
        )

    def mappings(self) -> list[model.ValueMapping]:
        """Return the value-to-text mappings, each in the color of its value."""
        words = {
            str(value): model.ValueMappingResult(text, self.colors.get(value)) for value, text in self.words.items()
        }
        return [model.ValueMap(words)] if words else []

    def query(self, expression: str, name: str) -> prometheus.Dataquery:
        """Build a Prometheus query. Percentages are rounded so that they never look better than they are."""
        if self.unit == "percentunit":
            expression = q.rounded(expression, self.decimals or 0, up=self.round_up)
        query = (
            prometheus.Dataquery().datasource(SOURCE).editor_mode(QueryEditorMode.CODE).ref_id(name).expr(expression)
        )
        return query.interval(RATE_STEP) if "$__rate_interval" in expression else query


COUNT = Scale("none", 0)
RATE = Scale("reqps")
SECONDS = Scale("s")
DOWNTIME = Scale("dthms", words={q.NONE: "–"})
MOMENT = Scale("dateTimeFromNow")
AVAILABILITY = Scale("percentunit", 4)
FAILURE_RATIO = Scale("percentunit", 4, round_up=True)
BUDGET = Scale("percentunit", 0, {-1: "red", 0.1: "orange", 0.5: "blue"}, {-1: "overspent"})
BURN_DOWN = Scale("percentunit", 2)
# At a burn rate of 1 the error budget lasts exactly its window. At 14.4, one hour spends 2 % of the budget of 30 days.
BURN = Scale("suffix:×", 1, {0: "text", 1: "orange", 14.4: "red"})
FAULTS = Scale("none", 0, {0: "blue", 1: "red"})
WARNINGS = Scale("none", 0, {0: "blue", 1: "orange"})
VERDICT = Scale(colors={0: "blue", 1: GRAY, 2: "red"}, words={0: "met", 1: "undecided", 2: "missed"})
UP = Scale(colors={0: "red", 1: "blue"}, words={0: "down", 1: "up"})
STATE = Scale(
    colors={q.OK: "green", q.MAINTENANCE: "blue", q.UNKNOWN: GRAY, q.DEGRADED: "orange", q.FAILING: "red"},
    words={
        q.OK: "OK",
        q.MAINTENANCE: "Maintenance",
        q.UNKNOWN: "No data",
        q.DEGRADED: "Degraded",
        q.FAILING: "Failing",
    },
)


def _configure[PanelT: (stat.Panel, timeseries.Panel, table.Panel, statetimeline.Panel)](
    panel: PanelT, title: str, description: str, scale: Scale
) -> PanelT:
    panel.title(title).description(description).datasource(SOURCE).no_value("no data")
    panel.unit(scale.unit).thresholds(scale.thresholds()).mappings(scale.mappings())
    panel.color_scheme(dashboard.FieldColor().mode(model.FieldColorModeId.THRESHOLDS))
    return panel if scale.decimals is None else panel.decimals(scale.decimals)


def _settings(settings: Mapping[str, object]) -> list[model.DynamicConfigValue]:
    return [model.DynamicConfigValue(name, value) for name, value in settings.items() if value is not None]


def _transformation(name: str, **options: object) -> model.DataTransformerConfig:
    return model.DataTransformerConfig(name, options=options)


def single_stat(title: str, description: str, scale: Scale, expression: str) -> stat.Panel:
    """Build a panel for one current value. It uses an instant query, as a range would show the last known value."""
    return (
        _configure(stat.Panel(), title, description, scale)
        .with_target(scale.query(expression, "A").legend_format("__auto").instant())
        .reduce_options(common.ReduceDataOptions().calcs(["last"]))
        .graph_mode(style.BigValueGraphMode.NONE)
        .text(common.VizTextDisplayOptions().value_size(20 if scale.unit == "dateTimeFromNow" else 28))
        .height(3)
    )


def graph(title: str, description: str, scale: Scale, lines: Mapping[str, str]) -> timeseries.Panel:
    """Build a time series panel. ``lines`` maps legends to expressions, and missing data leaves a gap."""
    panel = (
        _configure(timeseries.Panel(), title, description, scale)
        .color_scheme(dashboard.FieldColor().mode(model.FieldColorModeId.PALETTE_CLASSIC))
        .legend(common.VizLegendOptions().show_legend(True).display_mode(style.LegendDisplayMode.LIST))
        .tooltip(common.VizTooltipOptions().mode(style.TooltipDisplayMode.MULTI).sort(style.SortOrder.DESCENDING))
        .draw_style(style.GraphDrawStyle.LINE)
        .line_width(2)
        .show_points(style.VisibilityMode.NEVER)
        .span_nulls(BRIDGED_GAP_MS)
        .height(7)
    )
    for index, (legend, expression) in enumerate(lines.items()):
        panel.with_target(scale.query(expression, chr(ord("A") + index)).legend_format(legend).range())
        if legend in ("objective", "limit"):
            panel.override_by_name(legend, _settings({"custom.lineStyle": {"fill": "dash", "dash": [8, 8]}}))
    for color, names in _SERIES_COLORS.items():
        panel.override_by_regexp(f"/^({names})$/", _settings({"color": {"mode": "fixed", "fixedColor": color}}))
    if scale is AVAILABILITY:
        return panel.max(1).axis_soft_min(0.999)
    if scale is BURN_DOWN:
        return panel.max(1).axis_soft_min(0)  # an overspent budget is below zero
    return panel.min(0).axis_soft_max(0.001 if scale.unit in ("s", "percentunit") else 1)


def timeline(title: str, description: str, scale: Scale, expression: str, legend: str) -> statetimeline.Panel:
    """Build a state timeline with a row per series. Mappings set the colors; thresholds would show ranges."""
    return (
        _configure(statetimeline.Panel(), title, description, scale)
        .with_target(scale.query(expression, "A").legend_format(legend).range())
        .color_scheme(dashboard.FieldColor().mode(model.FieldColorModeId.FIXED).fixed_color(GRAY))
        .merge_values(True)
        .show_value(style.VisibilityMode.AUTO)
        .height(7)
    )


def value_table(
    title: str,
    description: str,
    labels: tuple[str, ...],
    columns: Mapping[str, tuple[Scale, str]],
    order: tuple[str, ...],
    *,
    when_empty: str | None = None,
) -> table.Panel:
    """Build a table of current values, with a row for each combination of ``labels``.

    ``columns`` maps each heading to the scale and the expression of its values. ``order`` names the columns to sort by;
    a leading ``-`` sorts in descending order. ``when_empty`` is the text of a table without rows.
    """
    panel = _configure(table.Panel(), title, description, Scale()).no_value(when_empty or "–").min_width(90).height(7)
    panel.align(style.FieldTextAlignment.LEFT)
    # This maps each field of the queries' results to its column's heading, in the order of the columns.
    headings = {label: label[0].upper() + label[1:] for label in labels}
    for index, (heading, (scale, expression)) in enumerate(columns.items()):
        query_name = chr(ord("A") + index)
        panel.with_target(scale.query(expression, query_name).format(PromQueryFormat.TABLE).instant())
        # Grafana names a value's field after its query only if there are several queries.
        headings[f"Value #{query_name}" if len(columns) > 1 else "Value"] = heading
        cell = {"type": "color-background", "mode": "basic"} if scale is STATE else {"type": "color-text"}
        shown: dict[str, object] = {"unit": scale.unit, "decimals": scale.decimals, "mappings": scale.mappings()}
        if when_empty:
            shown["noValue"] = "–"  # otherwise Grafana puts the table's text into each empty cell too
        shown["custom.width"] = _column_width(heading, scale)  # the columns of labels share the remaining width
        colored = {"thresholds": scale.thresholds().build(), "custom.cellOptions": cell}
        panel.override_by_name(heading, _settings(shown | colored))
    for label in labels:
        panel.override_by_name(headings[label], _settings({"unit": "string"}))  # otherwise the name 007 is shown as 7
    if "service" in labels:
        preserved_params = "${datasource:queryparam}&${region:queryparam}&${__url_time_range}"
        link = {
            "title": "Open the service",
            "url": f"/d/fivenines-service?var-service=${{__value.raw:percentencode}}&{preserved_params}",
        }
        panel.override_by_name("Service", _settings({"links": [link], "custom.filterable": True}))
    positions = {name: position for position, name in enumerate(headings)}
    return panel.transformations(
        [
            # Grafana merges only if all results share a field, and an empty result has no labels. So Time, which is
            # the same in all of them, must stay until they are merged.
            _transformation("merge"),
            _transformation("organize", indexByName=positions, renameByName=headings, excludeByName={"Time": True}),
            *_sorting(order, list(columns)),
        ]
    )


def _column_width(heading: str, scale: Scale) -> int:
    """Return the pixels that a column of values needs, at 7 for a character and 30 for padding and wide digits."""
    longest_value = {"dateTimeFromNow": "a few seconds ago", "dthms": "29 d 23:59:59"}.get(scale.unit, "100.0000%")
    return 30 + 7 * max(map(len, [heading, longest_value, *scale.words.values()]))


def _sorting(order: tuple[str, ...], value_headings: list[str]) -> list[model.DataTransformerConfig]:
    """Return the steps that sort a merged table. Each sorts by one column, so the most important one comes last."""
    steps: list[model.DataTransformerConfig] = []
    for by in reversed(order):
        heading = by.removeprefix("-")
        # Grafana takes an empty cell as equal to any number, which leaves the rows around it unsorted. Once converted
        # to a number, the cell is still empty but sorts as 0. The first query's column needs no conversion while the
        # rows are still in the order of the merge, which puts that column's empty cells last.
        is_in_merge_order = not steps
        are_empty_cells_last = heading == value_headings[0] and is_in_merge_order
        if heading in value_headings and not are_empty_cells_last:
            conversion = {"targetField": heading, "destinationType": "number"}
            steps.append(_transformation("convertFieldType", conversions=[conversion]))
        steps.append(_transformation("sortBy", sort=[{"field": heading, "desc": by.startswith("-")}]))
    return steps
