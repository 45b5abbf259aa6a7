"""Word each service's downtime as rows that add up to it, however many are shown (pure)."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from math import floor
from typing import NamedTuple

from cfa.reports.model.incidents import Outage, ReportedIncident
from cfa.reports.model.report import Report, ReportedDowntime, ServiceUptime
from cfa.reports.model.sources import SourceHistory
from cfa.reports.rendering import wording
from cfa.reports.rendering.gaps import doubt_about
from cfa.reports.rendering.part_lines import hit_hardest, some_parts
from cfa.reports.rendering.tables import Table, TableRow, Tone
from cfa.uptime.service_gaps import could_miss
from fivenines_core.model import uptime_wording
from fivenines_core.model.formatting import join_names
from fivenines_core.model.plain_text import one_line

_WITHOUT_RECORD = {"estimated": "estimated from our failed tests", "counted": "requests failed"}


class Row(NamedTuple):
    """One outage as people read it, in whole seconds."""

    began_at: float
    seconds: int
    why: str
    notes: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Account:
    """A service's figures with its ``outages``, the seconds of its ``blips``, and its ``others``.

    A blip is an outage that ended too soon to page. ``others`` are the incidents that caused no downtime.
    ``scattered_seconds`` is the downtime of the failed requests that belong to no outage.
    """

    title: str
    line: ServiceUptime
    outages: Sequence[Row]
    blips: Sequence[int]
    scattered_seconds: int
    others: Sequence[tuple[ReportedIncident, Outage]]
    sources: Sequence[SourceHistory]
    hit_hardest: str
    """Its tenants or routes that missed its objective, if any."""

    @property
    def has_events(self) -> bool:
        """True if there is anything to tell of it."""
        return bool(self.outages or self.blips or self.scattered_seconds or self.others or self.hit_hardest)

    def own_period(self, source: SourceHistory) -> str:
        """Return the words to append to a source's figure if it covers less time than the service's."""
        if uptime_wording.covers_less(source.watched_seconds, self.line.watched_seconds):
            return f" in the {wording.duration(source.watched_seconds)} measured"
        return ""

    def rows(self, most: int) -> tuple[list[Row], str]:
        """Return the longest outages in order of time, and one line for all the remaining downtime."""
        by_length = sorted(self.outages, key=lambda row: -row.seconds)
        remaining = {"shorter outage": [row.seconds for row in by_length[most:]], "brief interruption": self.blips}
        phrases = [
            f"{wording.exact(sum(seconds))} in {wording.counted(len(seconds), noun)}"
            for noun, seconds in remaining.items()
            if sum(seconds)
        ]
        if self.scattered_seconds:
            phrases.append(f"{wording.exact(self.scattered_seconds)} in occasional errors")
        rest = " and ".join(phrases)
        return sorted(by_length[:most]), f"and {rest}" if rest and by_length else rest


def build_accounts(report: Report) -> list[Account]:
    """Return an account for each service that has an uptime: the worst first, and removed ones last."""
    incidents = {incident.id: incident for incident in report.incidents}
    rows = defaultdict(list)
    for row in report.downtime:
        if row.downtime_seconds:
            rows[row.service].append(row)
    others = _incidents_without_downtime(report, incidents)
    sources = defaultdict(list)
    for source in report.sources:
        sources[source.service].append(source)
    accounts = []
    for line in report.uptime:
        outage_rows = [row for row in rows[line.service] if not is_scattered(row)]
        # Each outage is one piece of the downtime, and all scattered failures together are the last. The pieces are
        # rounded together, so that they add up to the total.
        pieces = [row.downtime_seconds for row in outage_rows]
        pieces.append(sum(row.downtime_seconds for row in rows[line.service] if is_scattered(row)))
        *outage_seconds, scattered_seconds = whole_seconds(pieces, round(line.downtime_seconds or 0))
        rounded = list(zip(outage_rows, outage_seconds, strict=True))
        outages = [_row(row, seconds, report, incidents) for row, seconds in rounded if row.kind != "blip"]
        accounts.append(
            Account(
                title=report.title_of(line.service),
                line=line,
                outages=outages,
                blips=[seconds for row, seconds in rounded if row.kind == "blip"],
                scattered_seconds=scattered_seconds,
                others=others[line.service],
                sources=sources[line.service],
                hit_hardest=hit_hardest(report, line.service),
            )
        )
    return accounts


def _incidents_without_downtime(
    report: Report, incidents: Mapping[str, ReportedIncident]
) -> defaultdict[str, list[tuple[ReportedIncident, Outage]]]:
    """Return, by service, the pages and tickets that have no row of downtime. Those about jobs are left out."""
    with_downtime = {(row.incident, row.service) for row in report.downtime}
    by_service = defaultdict(list)
    for outage in report.outages:
        incident = incidents.get(outage.incident)
        if incident is None or incident.severity == "watch" or incident.is_job:
            continue
        if (outage.incident, outage.service) not in with_downtime:
            by_service[outage.service].append((incident, outage))
    return by_service


def services_table(report: Report) -> Table:
    """Return the table of the services that have an uptime."""
    rows = []
    for line in report.uptime:
        remarks = [wording.uptime_verdict(line, report)]
        if doubt := doubt_about([line], line):
            remarks.append(doubt)
        if line.uptime_estimated:
            remarks.append("estimated")
        unwatched_seconds = report.until - report.start - line.watched_seconds
        if line.uptime_verdict == "met" and could_miss(line, unwatched_seconds):
            remarks.append(f"not watched for {wording.duration(unwatched_seconds)}")
        figures = (wording.uptime(line, line.objective), wording.downtime_in_brief(line), wording.allowed(line))
        rows.append(TableRow(report.title_of(line.service), "; ".join(remarks), figures, _tone(line, doubt)))
    return Table("Services", ("Service", "Uptime", "Down", "Allowed"), rows)


def _tone(line: ServiceUptime, doubt: str) -> Tone:
    if line.removed:
        return "unobserved"
    if line.uptime_verdict == "missed":
        return "breach"
    return "ok" if line.uptime_verdict == "met" and not doubt else "not_enough_evidence"


def is_partial(row: ReportedDowntime) -> bool:
    """Return whether an outage lasted clearly longer than the downtime that it counts for."""
    return row.is_recorded and row.ended_at - row.began_at > 1.1 * row.downtime_seconds + 1


def is_scattered(row: ReportedDowntime) -> bool:
    """Return whether a row has failed requests that belong to no outage."""
    return row.kind == "counted" and not row.incident and not row.updates


def public_notes(row: ReportedDowntime) -> tuple[str, ...]:
    """Return what operators have written about a row for customers."""
    return (*row.public_reason.splitlines(), *row.updates)


def whole_seconds(pieces: Sequence[float], total: int) -> list[int]:
    """Round the pieces so that they add up to ``total``: those with the largest fractions are rounded up."""
    whole = [floor(piece) for piece in pieces]
    largest_fraction_first = sorted(range(len(pieces)), key=lambda index: whole[index] - pieces[index])
    for index in largest_fraction_first[: total - sum(whole)]:
        whole[index] += 1
    return whole


def _row(row: ReportedDowntime, seconds: int, report: Report, incidents: Mapping[str, ReportedIncident]) -> Row:
    cause = row.summary or _WITHOUT_RECORD.get(row.kind, "outage")
    if row.caused_by and row.kind != "recorded":  # the operator has given the cause
        cause = f"{join_names(map(report.title_of, row.caused_by))} {'were' if len(row.caused_by) > 1 else 'was'} down"
    elif row.summary and row.seen_by == ("checks",):  # "HTTP 503 on GET /health" alone tells a manager nothing
        cause = f"our tests of the service failed (for engineers: {cause})"
    hit = ""
    if row.parts:
        hit = f"; it {'hit' if row.incident else 'mainly hit'} {some_parts(row.service, row.parts, report)}"
    remarks = uptime_wording.basis(row.failed_requests, row.estimated_downtime_seconds, row.downtime_seconds)
    if is_partial(row):
        remarks.append(f"it lasted {wording.duration(row.ended_at - row.began_at)}, but counts only in part")
    if round(row.excluded_downtime_seconds):
        remarks.append(f"another {wording.exact(row.excluded_downtime_seconds)} excluded")
    details = f" ({'; '.join(remarks)})" if remarks else ""
    ongoing = "; still failing" if row.is_ongoing else ""
    why = f"{one_line(cause)}{hit}{details}{ongoing}"
    incident = incidents.get(row.incident or "")
    return Row(row.began_at, seconds, why, (incident.own_notes if incident else ()) or public_notes(row))
