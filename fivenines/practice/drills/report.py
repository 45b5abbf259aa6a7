"""Format drill verdicts for the terminal: a few lines for one drill, a table for several (pure)."""

from collections.abc import Sequence
from dataclasses import dataclass

from fivenines.practice.drills.durability import Durability
from fivenines.practice.drills.region_loss import RegionLoss
from fivenines.practice.drills.verdict import Verdict, describe_scope


@dataclass(frozen=True, slots=True)
class DrillRow:
    """One drill in the summary table. ``verdict`` is None if it was skipped for ``reason``; ``took`` is in seconds."""

    scenario: str
    verdict: Verdict | None
    reason: str
    took: float


def format_verdict(verdict: Verdict) -> list[str]:
    """Return a summary line for the verdict, followed by the details of its checks."""
    times = (
        ("detected", verdict.detected_seconds),
        ("paged", verdict.paged_seconds),
        ("cleared", verdict.cleared_seconds),
    )
    timings = "  ".join(f"{label} {seconds:.1f} s" for label, seconds in times if seconds is not None)
    scope = describe_scope(verdict.scope) if verdict.scope else "no incident"
    status = "pass" if verdict.passed else "FAIL"
    first = f"{status}  {verdict.scenario:<26} {verdict.pages} pages  {scope:<24} {timings}  {verdict.reason}"
    checks = [f"      {check.text}" for figure in verdict.figures or () for check in figure.checks]
    if verdict.region_loss:
        checks += _format_region_loss(verdict.region_loss)
    if verdict.durability:
        checks += _format_durability(verdict.durability)
    return [first, *checks]


def _format_region_loss(loss: RegionLoss) -> list[str]:
    def when(seconds: float | None) -> str:
        return "never" if seconds is None else f"after {seconds:.1f} s"

    rows = (
        (
            "survivor's probes",
            f"{loss.probes} good while {loss.region} was down, {loss.global_probes} on the global table",
        ),
        ("outage shown", when(loss.noticed_seconds)),
        ("writes", f"{loss.writes} acknowledged, {loss.writes_failed} failed"),
        ("converged", when(loss.converged_seconds)),
        ("scrub", loss.scrub),
    )
    return [f"      {label:<18} {value}" for label, value in rows]


def _format_durability(findings: Durability) -> list[str]:
    recovery = "not whole" if findings.whole_after_seconds is None else f"{findings.whole_after_seconds:.1f} s"
    gap_partition, gap_seconds = max(
        findings.longest_gap_seconds.items(), key=lambda entry: entry[1], default=("–", 0.0)
    )
    writes = (
        f"{findings.writes_acknowledged} acknowledged, {findings.writes_indeterminate} indeterminate, "
        f"{findings.writes_refused} refused"
    )
    rows = (
        ("power-offs", f"{findings.power_offs}"),
        ("writes", writes),
        ("keys read back", f"{findings.keys_read_back}, {len(findings.keys_not_read_back)} unreadable"),
        ("lost", f"{len(findings.lost)}"),
        ("never written", f"{len(findings.never_written)}"),
        ("not linearizable", f"{len(findings.unlinearizable)}"),
        ("replicas differ", f"{len(findings.replicas_differ)}"),
        ("scrub", findings.scrub),
        ("longest gap", f"{gap_seconds:.1f} s without a write (partition {gap_partition})"),
        ("whole again", f"{recovery} after the last power-off"),
    )
    return [f"      {label:<18} {value}" for label, value in rows]


def format_table(rows: Sequence[DrillRow], real_seconds: float | None = None) -> list[str]:
    """Return a table with one line per drill, and the totals. ``real_seconds`` is the wall time of a simulated run."""
    cells = [
        ("", "scenario", "pages", "detected", "paged", "cleared", "took", "verdict"),
        *(_format_cells(row) for row in rows),
    ]
    widths = [max(len(line[column]) for line in cells) for column in range(len(cells[0]) - 1)]
    drawn = []
    for line in cells:
        padded = [cell.ljust(width) for cell, width in zip(line, widths, strict=False)]  # all but the last column
        drawn.append("  ".join([*padded, line[-1]]).rstrip())
    verdicts = [row.verdict for row in rows]
    passed = sum(1 for verdict in verdicts if verdict is not None and verdict.passed)
    skipped = verdicts.count(None)
    totals = f"{passed} passed, {len(rows) - passed - skipped} failed, {skipped} skipped"
    took = f"in {_format_minutes(sum(row.took for row in rows))}"
    if real_seconds is None:
        return [*drawn, f"{totals}, {took}, including the wait for a quiet stack"]
    return [*drawn, f"{totals}, {took} of simulated time; it took {_format_minutes(real_seconds)}"]


def _format_minutes(seconds: float) -> str:
    minutes, left = divmod(round(seconds), 60)
    return f"{minutes} min {left:02} s"


def _format_cells(row: DrillRow) -> tuple[str, ...]:
    if row.verdict is None:
        return ("skip", row.scenario, "", "", "", "", "", row.reason)
    verdict = row.verdict
    times = (verdict.detected_seconds, verdict.paged_seconds, verdict.cleared_seconds, row.took)
    status = "pass" if verdict.passed else "FAIL"
    timings = ["–" if seconds is None else f"{seconds:.1f} s" for seconds in times]
    return (status, row.scenario, str(verdict.pages), *timings, row.reason)
