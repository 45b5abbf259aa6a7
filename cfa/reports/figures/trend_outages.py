"""Compute the trends that come from incidents: blips, response times and useless pages (pure).

A page is *useless* if the service recovered after less than two minutes of downtime. As in the alarm engine, outages
within ten minutes of each other add up. A page about several services is useless only if that holds for each.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from math import inf
from statistics import median

from cfa.reports.model.incidents import Outage, ReportedIncident
from cfa.reports.model.trend_model import BlipCost, DurationSummary, PageAfterAdvice, ResponseTimes
from fivenines_core.model.inventory import BUDGET_SECONDS, MonitoredService
from fivenines_core.model.page_after import DOWNTIME_WINDOW_SECONDS, SHORT_OUTAGE_SECONDS, page_after

# The values that may be suggested for ``page_after``, the seconds that a service must be down before it pages.
ROUND_WAITS = (5.0, 10.0, 15.0, 20.0, 30.0, 45.0, 60.0, 90.0, SHORT_OUTAGE_SECONDS)
SAME_OUTAGE_SECONDS = 2 * ROUND_WAITS[-1]
"""Outages this close count as one, gap included.

The engine also pages for failures in three successive spans of ``page_after``, so a shorter gap may not prevent a page.
"""


class OutageTrends:
    """The outages that began before ``until``, by service. Response times count those from ``start`` on."""

    def __init__(self, incidents: Iterable[ReportedIncident], start: float, until: float) -> None:
        self._start = start
        self._month_start = until - BUDGET_SECONDS
        self.blips: dict[str, list[Outage]] = defaultdict(list)
        self.paged: dict[str, list[Outage]] = defaultdict(list)
        self._all_paged: list[Outage] = []
        """The outages of whole incidents, in which a page about several services counts once."""
        downtime: dict[str, list[Outage]] = defaultdict(list)
        for incident in incidents:
            if incident.folded_into or not (incident.blip or incident.severity == "page"):
                continue
            for outage in (outage for outage in incident.outages if outage.began_at < until):
                if incident.blip:
                    self.blips[outage.service].append(outage)
                elif outage.paged_at is not None:
                    self.paged[outage.service].append(outage)
                if incident.category == "availability" and outage.overlaps(self._month_start, until):
                    downtime[outage.service].append(outage)
            if not incident.blip:
                self._all_paged += [
                    whole for whole in incident.outages_of(None) if whole.paged_at and whole.began_at < until
                ]
        self._month_pages = {service: list(_pages_with_downtime(outages)) for service, outages in downtime.items()}
        """Each service's outages that paged in the last 30 days, each with its seconds of downtime."""
        # These pages were not useless, because at least one of their services was down for long enough.
        self._needed_pages = {
            (outage.incident, outage.episode)
            for pages in self._month_pages.values()
            for outage, seconds in pages
            if seconds >= SHORT_OUTAGE_SECONDS
        }

    def blip_cost(self, service: str) -> BlipCost:
        """Return what a service's blips of the last 30 days cost."""
        blips = [blip for blip in self.blips[service] if blip.began_at >= self._month_start]
        return BlipCost(
            count=len(blips),
            seconds=sum(blip.duration_seconds or 0.0 for blip in blips),
            budget_burned=sum(blip.budget_burned or 0.0 for blip in blips),
        )

    def response_times(self, service: str | None) -> ResponseTimes:
        """Return the times to acknowledge and to recover of one service, or for None of all."""
        paged = [
            outage
            for outage in (self._all_paged if service is None else self.paged[service])
            if outage.began_at >= self._start
        ]
        return ResponseTimes(
            pages=len(paged),
            acknowledge=_summarise(
                [page.acknowledged_at - page.paged_at for page in paged if page.acknowledged_at and page.paged_at]
            ),
            recover=_summarise([page.duration_seconds for page in paged if page.duration_seconds is not None]),
        )

    def advise(self, service: MonitoredService) -> PageAfterAdvice:
        """Return the shortest round ``page_after`` that outlasts the outages behind the useless pages of 30 days."""
        pages = self._month_pages.get(service.name, [])
        useless = [seconds for outage, seconds in pages if (outage.incident, outage.episode) not in self._needed_pages]
        had_short_outage = (
            any(seconds < SHORT_OUTAGE_SECONDS for _, seconds in pages) or self.blip_cost(service.name).count > 0
        )
        current, reason = page_after(service, had_short_outage=had_short_outage)
        longest = max(useless, default=-inf)
        suggested = next(wait for wait in ROUND_WAITS if wait > longest) if longest >= current else None
        return PageAfterAdvice(
            pages=len(pages),
            useless_pages=len(useless),
            current_seconds=current,
            suggested_seconds=suggested,
            delay_seconds=(suggested or current) - current,
            is_raised=reason == "recent_short_outage",
        )


def _pages_with_downtime(outages: Iterable[Outage]) -> Iterator[tuple[Outage, float]]:
    """Yield each of a service's outages that paged, with the peak downtime of the outages around it.

    Only a ``page_after`` above that downtime would have spared the page. It is infinite unless all of them recovered.
    """
    # A run is a sequence of outages that follow each other within ten minutes.
    runs: list[list[Outage]] = []
    for outage in sorted(outages, key=lambda outage: outage.began_at):
        if not runs or outage.began_at - (runs[-1][-1].ended_at or inf) > DOWNTIME_WINDOW_SECONDS:
            runs.append([])
        runs[-1].append(outage)
    for run in runs:
        if paged := [outage for outage in run if outage.paged_at is not None]:
            seconds = _peak_downtime(run) if all(outage.recovered for outage in run) else inf
            yield from ((outage, seconds) for outage in paged)


def _peak_downtime(run: Sequence[Outage]) -> float:
    """Return the most downtime in any ten minutes of consecutive outages, which have all ended."""
    peak = 0.0
    window: list[tuple[float, float]] = []  # the start and the end of each outage in the last ten minutes
    for outage in run:
        began = outage.began_at
        ended = outage.ended_at or outage.began_at
        if window and began - window[-1][1] < SAME_OUTAGE_SECONDS:
            began, _ = window.pop()  # it continues the outage before
        oldest = ended - DOWNTIME_WINDOW_SECONDS
        window = [(max(start, oldest), end) for start, end in (*window, (began, ended)) if end > oldest]
        peak = max(peak, sum(end - start for start, end in window))
    return peak


def _summarise(seconds: Sequence[float]) -> DurationSummary | None:
    return DurationSummary(len(seconds), median(seconds), max(seconds)) if seconds else None
