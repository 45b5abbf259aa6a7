"""Describe whose figures an exclusion or recorded downtime changes, from what to what (pure)."""

from collections.abc import Iterator

from dashboards.console.wording import percent
from fivenines_core.model.customer_wording import credit_amount
from fivenines_core.model.formatting import duration
from fivenines_core.model.plain_text import one_line
from fivenines_core.wire.api_exclusions import Change, Figures, Preview

MAX_CHANGES = 20


def preview_text(preview: Preview) -> str:
    """Return the weightiest changes in full, and count the rest."""
    if not preview.changes:
        return "This changes nobody's downtime."
    lines = ["These figures change:"]
    for change in preview.changes[:MAX_CHANGES]:
        lines += _change_lines(change)
    if rest := preview.changes[MAX_CHANGES:]:
        credits_changed = sum(not each.has_same_credit for each in rest)
        lines.append(f"  and {len(rest):,} more, {credits_changed:,} of them with another credit")
    if periods := sorted({change.period for change in preview.changes if change.was_sent}):
        lines.append("A report that was sent stays as it is. To send the corrections afterwards:")
        lines += [f"  fivenines customers send --month {period}" for period in periods]
    return "\n".join(lines)


def _change_lines(change: Change) -> Iterator[str]:
    before, after = change.before, change.after
    subject = f"{change.service} in {change.period}"
    if change.customer:
        subject = f"{change.customer_title or change.customer}: {subject}"
    if change.was_sent:
        subject += " (report already sent)"
    yield f"  {one_line(subject)}"
    yield f"    downtime  {_downtime(before)} → {_downtime(after)}"
    yield f"    uptime    {_uptime(before)} → {_uptime(after)}"
    if not change.has_same_credit:
        yield f"    credit    {_credit(before)} → {_credit(after)}"


def _downtime(figures: Figures) -> str:
    seconds = figures.downtime_seconds or 0.0
    return "under 1 s" if 0 < seconds < 1 else duration(seconds)


def _uptime(figures: Figures) -> str:
    text = percent(figures.uptime)
    return f"{text} ({figures.uptime_verdict})" if figures.uptime_verdict in ("met", "missed") else text


def _credit(figures: Figures) -> str:
    return credit_amount(figures.credit_percent, figures.credit_days)
