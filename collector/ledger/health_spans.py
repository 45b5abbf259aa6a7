"""Merge a canary host's consecutive identical health reports into time spans, stored as one row each (pure)."""

import msgspec

from fivenines_core.wire.series import Health

GAP_SECONDS = 60.0
"""A longer gap between two reports ends a span, because the host's health in between is unknown."""


class HealthSpanRow(msgspec.Struct, frozen=True):
    """A period in which a host reported the same health.

    ``untrusted`` means that the host declared its own results untrusted.
    """

    since: float
    until: float
    untrusted: bool = msgspec.field(name="recused")
    reasons: tuple[str, ...]


def merge_report(newest: HealthSpanRow | None, report: Health) -> HealthSpanRow | None:
    """Return the span to write for a report: ``newest`` extended, a new span, or None if ``newest`` covers it.

    A late report is placed by its own time: it is covered if it lies in the newest span and agrees with it, and
    otherwise gets a span of its own.
    """
    new_span = HealthSpanRow(report.at, report.at, report.untrusted, report.reasons)
    if newest is None or (newest.untrusted, newest.reasons) != (report.untrusted, report.reasons):
        return new_span
    if newest.since <= report.at <= newest.until:
        return None
    if newest.until < report.at <= newest.until + GAP_SECONDS:
        return msgspec.structs.replace(newest, until=report.at)
    return new_span
