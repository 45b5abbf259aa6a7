"""Decide which editions each receiver is still owed after the settings change (pure).

An *edition* is the report of one period. A *mark* is the number of the last period that needs no edition any more: with
the mark 202647, the editions from 2026-W48 on are owed.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from cfa.config.report import ReportConfig
from cfa.reports.publishing.schedule import due_periods, period_number


class ReportIdentity(NamedTuple):
    """What sets a report apart from the others. ``content`` is a digest of what it shows; empty for everything."""

    unit: str = "week"
    title: str = ""
    content: str = ""

    @classmethod
    def of(cls, config: ReportConfig) -> ReportIdentity:
        """Return the report that these settings describe."""
        return cls(config.unit, config.title, config.content)


class ReportReceiver(NamedTuple):
    """One receiver of one report."""

    report: ReportIdentity
    receiver: str


type Marks = dict[ReportIdentity | ReportReceiver, int]
"""A report's mark says which editions are generated, and a subscription's which of them its receiver is owed."""


def updated_marks(stored: Marks, reports: Sequence[tuple[ReportConfig, Sequence[str]]], now: float) -> Marks:
    """Return the marks for the configured reports, each given with the names of its receivers.

    A new receiver starts with the next edition. A receiver that loses one report and gains another keeps its mark,
    because that is what an edited title or list of services looks like.
    """
    wanted = {ReportReceiver(ReportIdentity.of(config), name) for config, names in reports for name in names}
    lost = {old: mark for old, mark in stored.items() if isinstance(old, ReportReceiver) and old not in wanted}
    marks: Marks = {}
    for config, names in reports:
        report = ReportIdentity.of(config)
        latest_due = period_number(due_periods(config, now)[-1])
        subscriptions = [ReportReceiver(report, name) for name in names]
        for subscription in subscriptions:
            mark_if_new = _inherited_mark(subscription, lost, latest_due)
            # A receiver may have got a period early from a report with an earlier schedule. If it moves to a report
            # that exists already, it is still owed that report's next edition.
            if report in stored:
                mark_if_new = min(mark_if_new, latest_due)
            marks[subscription] = stored.get(subscription, mark_if_new)
        # A new report starts early enough for every edition that one of its receivers is owed.
        start_if_new = min([latest_due, *(marks[subscription] for subscription in subscriptions)])
        marks[report] = stored.get(report, start_if_new)
    return marks


def _inherited_mark(new: ReportReceiver, lost: Mapping[ReportReceiver, int], latest_due: int) -> int:
    """Return the receiver's mark in the lost report that is most like the new one, or else ``latest_due``."""
    candidates = [old for old in lost if old.receiver == new.receiver and old.report.unit == new.report.unit]
    # Each preference in turn narrows the choice, unless no candidate meets it.
    if new.report.title:
        candidates = [old for old in candidates if old.report.title == new.report.title] or candidates
    candidates = [old for old in candidates if old.report.content == new.report.content] or candidates
    candidates = [old for old in candidates if lost[old] <= latest_due] or candidates
    return max((lost[old] for old in candidates), default=latest_due)
