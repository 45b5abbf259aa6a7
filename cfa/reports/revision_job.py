"""Compute an edition's report again, as a child process of the alarm engine (shell)."""

import asyncio
from pathlib import Path

from cfa.reports.generating.files import encode
from cfa.reports.generating.order import Order
from cfa.reports.jobs import load_and_compute
from cfa.reports.rendering.layout import one_line_summary
from cfa.reports.revising.baseline import Check, read_figures, save_check
from cfa.reports.revising.figures import figures_of, have_changed
from fivenines_core.io.durable_files import replace_durably
from fivenines_core.wire.api_reports import Revision


def revise(order: Order, folder: Path, corrections: str) -> None:
    """Store the result of the check, and the new page if the figures differ from those that the edition stated."""
    report, _ = asyncio.run(load_and_compute(order))
    stated = read_figures(folder)
    revision = None
    if stated and have_changed(stated, figures_of(report)):
        name = f"fivenines-{folder.name}-revised.html"
        replace_durably(folder / name, [encode(report, "html", order.config.supplier.logo_file)])
        revision = Revision(made_at=report.computed_at, headline=one_line_summary(report), file=name)
    save_check(folder, Check(time_zone=order.period.zone, corrections=corrections, revision=revision))
