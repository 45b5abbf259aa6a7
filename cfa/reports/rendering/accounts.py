"""Divide each service's downtime into whole seconds that add up to it, however many of its outages are shown (pure)."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from math import floor

from cfa.reports.model.incidents import Outage, ReportedIncident
from cfa.reports.model.report import Report, ReportedDowntime, ServiceUptime
from cfa.reports.model.sources import SourceHistory
from cfa.reports.rendering import wording
from cfa.reports.rendering.part_lines import hit_hardest
from fivenines_core.model import uptime_wording
from fivenines_core.model.formatting import plural
from fivenines_core.model.grouping import group_by


@dataclass(frozen=True, slots=True)
class Account:
    """A service's figures with the seconds of its ``outages`` and of its ``blips``, and its ``others``.

    A blip is an outage that ended too soon to page. ``others`` are the incidents that caused no downtime.
    ``scattered_seconds`` is the downtime of the failed requests that belong to no outage.
    """

    title: str
    line: ServiceUptime
    outages: Mapping[ReportedDowntime, int]
    blips: Sequence[int]
    scattered_seconds: int
    others: Sequence[tuple[ReportedIncident, Outage]]
    sources: Sequence[SourceHistory]
    hit_hardest: str
    """Its tenants or routes that were hit clearly harder than the service, if any."""

    def own_period(self, source: SourceHistory) -> str:
        """Return the words to append to a source's figure if it covers less time than the service's."""
        if uptime_wording.covers_less(source.watched_seconds, self.line.watched_seconds):
            return f" in the {wording.duration(source.watched_seconds)} measured"
        return ""

    def rest(self, left_out: Collection[ReportedDowntime]) -> str:
        """Describe the downtime that is in no event of the report, given the outages for which that has no room."""
        shorter = [seconds for row, seconds in self.outages.items() if row in left_out]
        remaining = {"shorter outage": shorter, "brief interruption": self.blips}
        phrases = [
            f"{wording.exact(sum(seconds))} in {plural(len(seconds), noun)}"
            for noun, seconds in remaining.items()
            if sum(seconds)
        ]
        if self.scattered_seconds:
            phrases.append(f"{wording.exact(self.scattered_seconds)} in occasional errors")
        return " and ".join(phrases)


def build_accounts(report: Report) -> list[Account]:
    """Return an account for each service that has an uptime: the worst first, and removed ones last."""
    incidents = {incident.id: incident for incident in report.incidents}
    rows = defaultdict(list)
    for row in report.downtime:
        if row.downtime_seconds:
            rows[row.service].append(row)
    others = _incidents_without_downtime(report, incidents)
    sources = group_by(report.sources, lambda source: source.service)
    accounts = []
    for line in report.uptime:
        outage_rows = [row for row in rows[line.service] if not is_scattered(row)]
        # Each outage is one piece of the downtime, and all scattered failures together are the last. The pieces are
        # rounded together, so that they add up to the total.
        pieces = [row.downtime_seconds for row in outage_rows]
        pieces.append(sum(row.downtime_seconds for row in rows[line.service] if is_scattered(row)))
        *outage_seconds, scattered_seconds = whole_seconds(pieces, round(line.downtime_seconds or 0))
        rounded = list(zip(outage_rows, outage_seconds, strict=True))
        accounts.append(
            Account(
                title=report.title_of(line.service),
                line=line,
                outages={row: seconds for row, seconds in rounded if row.kind != "blip"},
                blips=[seconds for row, seconds in rounded if row.kind == "blip"],
                scattered_seconds=scattered_seconds,
                others=others[line.service],
                sources=sources.get(line.service, []),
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


def is_partial(row: ReportedDowntime) -> bool:
    """Return whether an outage lasted clearly longer than the downtime that it counts for."""
    return row.is_recorded and row.ended_at - row.began_at > 1.1 * row.downtime_seconds + 1


def is_scattered(row: ReportedDowntime) -> bool:
    """Return whether a row has failed requests that belong to no outage."""
    return row.kind == "counted" and not row.incident and not row.updates and not row.parts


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
