"""Compute an edition's report again, as a child process of the alarm engine (shell)."""

import asyncio
from pathlib import Path

from cfa.reports.generating.collectors import fetch_counters, open_collectors
from cfa.reports.generating.files import encode
from cfa.reports.generating.order import Order
from cfa.reports.jobs import run_job
from cfa.reports.model.report import Report
from cfa.reports.rendering.layout import one_line_summary
from cfa.reports.revising.baseline import Check, read_figures, save_check
from cfa.reports.revising.figures import figures_of, have_changed
from fivenines_core.io.durable_files import replace_durably
from fivenines_core.wire.api_reports import Revision


def revise(order: Order, folder: Path, corrections: str) -> None:
    """Store the result of the check, and the new page if the figures differ from those that the edition stated."""
    report = asyncio.run(_compute(order))
    stated = read_figures(folder)
    revision = None
    if stated and have_changed(stated, figures_of(report)):
        name = f"fivenines-{folder.name}-revised.html"
        replace_durably(folder / name, [encode(report, "html", order.config.supplier.logo_file)])
        revision = Revision(made_at=report.computed_at, headline=one_line_summary(report), file=name)
    save_check(folder, Check(time_zone=order.period.zone, corrections=corrections, revision=revision))


async def _compute(order: Order) -> Report:
    counters = await fetch_counters(order.config, order.period.starts_before(order.now))
    async with open_collectors(order.config) as ledgers:
        return await order.compute(ledgers, counters)


if __name__ == "__main__":
    run_job({"revise": revise})
