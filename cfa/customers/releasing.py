"""Decide the state of a customer's report, and what sending it means (pure).

To *release* a report is to store it as it is, with the addresses that are owed it. The mail follows.
"""

import hashlib
from collections.abc import Iterable

import msgspec

from cfa.customers.documents import Draft, as_correction
from cfa.reports.model.period import SEALED_SECONDS, Period
from fivenines_core.wire.api_customers import CustomerLine, CustomerRow, ReportState, SentVersion

Stated = list[tuple[int, str, float | None]]
"""The seconds of downtime, the verdict and the credit of each line."""


def state_of(row: CustomerRow, computed_at: float, baseline: Stated | None) -> ReportState:
    """Return the state of a row that has its ``sent`` versions. ``baseline`` is that of the latest one."""
    # The row of a customer who has left ends early, but closes with everybody else's.
    if computed_at < Period.parse(row.period, row.time_zone or "UTC").end + SEALED_SECONDS:
        return "running"
    if not row.sent and not row.to:
        return "no_address"
    if not row.sent:
        return "cancelled" if row.withdrawn else "draft"
    latest = row.sent[-1]
    # After an upgrade, new rules may give other figures than were sent. The baseline has those, and they are no change.
    if stated(row.lines) not in (stated(latest.lines), baseline):
        return "changed"
    if latest.waiting:
        return "sending"
    if latest.cancelled and row.unreached:
        return "cancelled"
    return "refused" if latest.refused and row.unreached else "sent"


def credit_differs(row: CustomerRow) -> bool:
    """Return whether the present figures give another credit than the latest sent version."""
    if not row.sent:
        return False
    return [line.credit for line in row.lines] != [line.credit for line in row.sent[-1].lines]


def stated(lines: Iterable[CustomerLine]) -> Stated:
    """Return what a report says of each line. A new name or a fraction of a second is worth no correction."""
    return [(round(line.downtime_seconds or 0.0), line.uptime_verdict, line.credit) for line in lines]


def digest_of(rows: Iterable[CustomerRow]) -> str:
    """Return a text that changes with the figures or the addresses of any finished report."""
    finished = {row.name: (row.period, row.to, stated(row.lines)) for row in rows if row.state != "running"}
    return hashlib.sha256(msgspec.json.encode(finished, order="sorted")).hexdigest()[:16]


def next_version(row: CustomerRow, by: str | None, now: float) -> SentVersion:
    """Return the record of a new report with the row's figures."""
    return SentVersion(
        version=_next_number(row),
        is_correction=row.to_correct is not None,
        released_at=now,
        by=by,
        lines=row.lines,
        waiting=row.to,
    )


def _next_number(row: CustomerRow) -> int:
    return len(row.sent) + len(row.withdrawn) + 1


def next_document(draft: Draft) -> bytes:
    """Return the report as it would be sent now."""
    corrected = draft.row.to_correct
    if corrected is None:
        return draft.document
    return as_correction(draft.document, _next_number(draft.row), corrected)


def needs_review(row: CustomerRow) -> bool:
    """Return whether a report stays a draft even under ``send: automatically``, because a figure is uncertain."""
    singles = row.single_lines
    if any(line.lacks_requests or line.has_only_failures or line.estimated_downtime_seconds for line in singles):
        return True
    if any(line.is_unknown_decisive for line in row.lines):
        return True
    if any(line.gaps or line.uncounted_run or line.has_open_run for line in singles):
        return True
    return any(line.credit_is_minimum or line.uptime_verdict == "not_enough_watched" for line in row.lines)
