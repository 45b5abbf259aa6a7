"""Render the parts of a service, such as its tenants, for ``fivenines status`` (pure)."""

from collections.abc import Iterator

from rich.console import Group, RenderableType
from rich.padding import Padding
from rich.table import Table
from rich.text import Text

from dashboards.console import part_wording, wording
from fivenines.commands.display.views import escape_for_terminal
from fivenines_core.model.formatting import duration, local_time, objective_percent
from fivenines_core.model.unknown_events import verdict_text
from fivenines_core.model.uptime_wording import uptime_text
from fivenines_core.wire.api_parts import Parts, PartWithOutages
from fivenines_core.wire.part import Part

MAX_OUTAGES = 15


def parts_lines(parts: Parts | None) -> Iterator[Text]:
    """Yield the lines on the parts that missed the objective or are refused, and the warning that there are too many."""
    if parts is None or not parts.label:
        return
    yield _line(part_wording.summary(parts), "red" if parts.counts.get("missed") else "")
    if parts.locked_out:
        yield _line(f"Refused now, which is not downtime: {wording.listing(parts.locked_out)}.", "red")
    if parts.warning:
        yield _line(parts.warning, "yellow")


def render_part(part: PartWithOutages, overflow_warning: str | None = None) -> RenderableType:
    """Render one part's figure, and the rows that add up to its downtime."""
    uptime = uptime_text(part)
    style = "bold red" if part.uptime_verdict == "missed" else "bold"
    lines: list[RenderableType] = [
        _line(f"{Part(part.service, part.part)}   {uptime}   {verdict_text(part, part.time_zone)}", style),
        _line(f"Objective: {objective_percent(part.objective)}; {part_wording.allowance(part)}."),
    ]
    if part.outages:
        lines.append(_outage_rows(part))
    if rest := part_wording.remaining_downtime(part, MAX_OUTAGES):
        lines.append(_line(f"  {rest}"))
    if part.planned_downtime_seconds:
        lines.append(_line(f"Not counted: {duration(part.planned_downtime_seconds)} down during planned work."))
    if part.excluded_downtime_seconds:
        lines.append(_line(f"Not counted: {duration(part.excluded_downtime_seconds)} of excluded downtime."))
    lines.append(_line(f"Requests: {part_wording.requests(part)}."))
    if overflow_warning:
        lines.append(_line(overflow_warning, "yellow"))
    return Group(*lines)


def _outage_rows(part: PartWithOutages) -> RenderableType:
    rows = Table.grid(padding=(0, 3))
    for outage in reversed(part.outages[:MAX_OUTAGES]):
        began = local_time(outage.began_at, part.time_zone, now=part.at)
        text = "; ".join([part_wording.cause(outage), *part_wording.basis(outage)])
        down = duration(outage.downtime_seconds) if outage.downtime_seconds else "not counted yet"
        rows.add_row(began, down, _line(text))
    return Padding.indent(rows, 2)


def _line(text: str, style: str = "") -> Text:
    return Text(escape_for_terminal(text.replace("\n", " ")), style)
