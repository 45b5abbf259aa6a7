"""Word each service's downtime as rows that add up to it, however many are shown (pure)."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from math import floor
from typing import NamedTuple

from cfa.reports.model.incidents import Outage, ReportedIncident
from cfa.reports.model.report import Downtime, Report, ServiceUptime
from cfa.reports.model.sources import SourceHistory
from cfa.reports.rendering import wording
from cfa.reports.rendering.gaps import doubt_about
from cfa.reports.rendering.part_lines import parts_line, some_parts
from fivenines_core.model import uptime_wording
from fivenines_core.model.formatting import join_names
from fivenines_core.model.plain_text import one_line, shorten

_WITHOUT_RECORD = {"estimated": "estimated from failed probes", "counted": "requests failed"}
MAX_CHARS = 120
"""The summary cuts a cause or a note to this length."""


class Row(NamedTuple):
    """One outage as people read it, in whole seconds. ``brief_why`` stands for ``why`` in the summary."""

    began_at: float
    seconds: int
    why: str
    brief_why: str
    notes: tuple[str, ...]

    @property
    def is_cut_in_summary(self) -> bool:
        """True if the summary omits or shortens any of its texts."""
        return self.brief_why != self.why or len(self.notes) > 1 or any(len(note) > MAX_CHARS for note in self.notes)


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
    by_part: str = ""
    """The line on its tenants or routes, if it has any."""

    @property
    def doubt(self) -> str:
        """The words on the gaps that could change its verdict, if it has any."""
        return doubt_about([self.line], self.line.gaps)

    @property
    def by_source(self) -> str:
        """Text such as ``Checks 99.97 % · servers 99.96 % · clients 99.93 %``; empty with nothing to compare."""
        figures = [
            f"{each.source} {wording.against(each.uptime, self.line.objective)}{self.own_period(each)}"
            for each in self.sources
        ]
        return " · ".join(figures).capitalize() if len(figures) > 1 else ""

    def own_period(self, source: SourceHistory) -> str:
        """Return the words to append to a source's figure if it covers less time than the service's."""
        if uptime_wording.covers_less(source.watched_seconds, self.line.watched_seconds):
            return f" in the {wording.duration(source.watched_seconds)} measured"
        return ""

    def rows(self, most: int) -> tuple[list[Row], str]:
        """Return the longest outages in order of time, and one line for all the remaining downtime."""
        by_length = sorted(self.outages, key=lambda row: -row.seconds)
        remaining = {"shorter outage": [row.seconds for row in by_length[most:]], "blip": self.blips}
        phrases = [
            f"{wording.exact(sum(seconds))} in {wording.counted(len(seconds), noun)}"
            for noun, seconds in remaining.items()
            if sum(seconds)
        ]
        if self.scattered_seconds:
            phrases.append(f"{wording.exact(self.scattered_seconds)} in scattered failed requests")
        rest = " and ".join(phrases)
        return sorted(by_length[:most]), f"and {rest}" if rest and by_length else rest


def build_accounts(report: Report) -> list[Account]:
    """Return an account for each service that has an uptime: the worst first, and removed ones last."""
    incidents = {incident.id: incident for incident in report.incidents}
    rows, others = defaultdict(list), defaultdict(list)
    for row in report.downtime:
        if row.downtime_seconds:
            rows[row.service].append(row)
    explained = {(row.incident, row.service) for row in report.downtime}
    for outage in report.outages:
        incident = incidents.get(outage.incident)
        is_notified = incident and incident.severity != "watch" and not incident.is_job
        if is_notified and (outage.incident, outage.service) not in explained:
            others[outage.service].append((incidents[outage.incident], outage))
    sources = defaultdict(list)
    for source in report.sources:
        sources[source.service].append(source)
    accounts = []
    for line in report.uptime:
        own = [row for row in rows[line.service] if not is_scattered(row)]
        pieces = [row.downtime_seconds for row in own]
        pieces.append(sum(row.downtime_seconds for row in rows[line.service] if is_scattered(row)))
        *seconds, scattered = whole_seconds(pieces, round(line.downtime_seconds or 0))
        pairs = list(zip(own, seconds, strict=True))
        outages = [_row(row, whole, report, incidents) for row, whole in pairs if row.kind != "blip"]
        blips = [whole for row, whole in pairs if row.kind == "blip"]
        name = line.service
        accounts.append(
            Account(
                report.title_of(name),
                line,
                outages,
                blips,
                scattered,
                others[name],
                sources[name],
                by_part=parts_line(report, line.service),
            )
        )
    return accounts


def is_partial(row: Downtime) -> bool:
    """Return whether an outage lasted clearly longer than the downtime that it counts for."""
    return row.is_recorded and row.ended_at - row.began_at > 1.1 * row.downtime_seconds + 1


def is_scattered(row: Downtime) -> bool:
    """Return whether a row has failed requests that belong to no outage."""
    return row.kind == "counted" and not row.incident and not row.updates


def public_notes(row: Downtime) -> tuple[str, ...]:
    """Return what operators have written about a row for customers."""
    return (row.public_reason,) if row.public_reason else row.updates


def whole_seconds(pieces: Sequence[float], total: int) -> list[int]:
    """Round the pieces so that they add up to ``total``: those with the largest fractions are rounded up."""
    whole = [floor(piece) for piece in pieces]
    for index in sorted(range(len(pieces)), key=lambda index: whole[index] - pieces[index])[: total - sum(whole)]:
        whole[index] += 1
    return whole


def _row(row: Downtime, seconds: int, report: Report, incidents: Mapping[str, ReportedIncident]) -> Row:
    cause = row.summary or _WITHOUT_RECORD.get(row.kind, "outage")
    if row.caused_by and row.kind != "recorded":  # the operator has given the cause
        cause = f"{join_names(map(report.title_of, row.caused_by))} {'were' if row.caused_by[1:] else 'was'} down"
    hit = ""
    if row.parts:
        hit = f"; it {'hit' if row.incident else 'mainly hit'} {some_parts(row.service, row.parts, report)}"
    remarks = uptime_wording.basis(row.failed_requests, row.estimated_downtime_seconds, row.downtime_seconds)
    if any(source != "checks" for source in row.seen_by):
        remarks.append(f"seen by {join_names(row.seen_by)}")
    if is_partial(row):
        remarks.append(f"spread over {wording.duration(row.ended_at - row.began_at)}")
    if round(row.excluded_downtime_seconds):
        remarks.append(f"another {wording.exact(row.excluded_downtime_seconds)} excluded")
    details = f" ({'; '.join(remarks)})" if remarks else ""
    ongoing = "; still failing" if row.is_ongoing else ""
    cause = one_line(cause)
    why = f"{cause}{hit}{details}{ongoing}"
    # Half of a name would be of no use, so the names stay whole and the details give way.
    brief_why = why if len(why) <= MAX_CHARS else f"{shorten(cause, MAX_CHARS)}{hit}{ongoing}"
    incident = incidents.get(row.incident or "")
    return Row(row.began_at, seconds, why, brief_why, (incident.own_notes if incident else ()) or public_notes(row))
