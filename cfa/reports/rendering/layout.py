"""Select, group and order the contents of the HTML report and its mail (pure).

:mod:`cfa.reports.rendering.page` passes the results to the templates. A figure is the availability of one scope, such as a
service, a table or a zone. Its source says who counted (servers, canaries or customers), and whether they counted
single attempts or whole calls with retries. Its view is the formula used; see :data:`cfa.reports.model.report.View`.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from cfa.reports.figures.summary import SUMMARISED_KINDS, worst_first
from cfa.reports.model.incidents import Outage, ReportedIncident
from cfa.reports.model.report import (
    SOURCE_PRIORITY,
    AvailabilityFigure,
    DayLine,
    LatencyLine,
    LocationLine,
    Report,
    ScopeSummary,
    ServiceUptime,
    TotalLine,
    source_rank,
)
from cfa.reports.rendering import wording
from cfa.reports.rendering.customer_tables import customers_outcome
from cfa.reports.rendering.gaps import gaps_outcome
from cfa.reports.rendering.heartbeats import jobs_outcome
from cfa.reports.rendering.tenants import tenants_outcome
from fivenines_core.model.formatting import join_names, objective_percent, plural
from fivenines_core.model.grouping import group_by
from fivenines_core.model.resources import STORE, WHOLE_STORE, service_of

SOURCES = tuple(wording.SOURCES)
"""The values of :attr:`cfa.reports.model.report.AvailabilityFigure.source`, in display order."""
MIN_COVERAGE = 0.9
"""Below this fraction of observed time, even the shortest summary mentions the coverage."""
MAX_NAMED_SERVICES = 3
STORE_TITLE = "DynamoDB store"
SERVICE_TITLES = ("Checks", "Parts of services")
TITLES = (*SERVICE_TITLES, "Tables", "Endpoints", "Locations", "Zones of the servers", "Reads and writes")


@dataclass(frozen=True, slots=True)
class Headline:
    """The contents of the page for the store, the region, or for a service that has no uptime, such as a DynamoDB table.

    ``figure`` is the availability from the preferred source, and ``others`` holds that from the remaining sources.
    """

    name: str
    title: str
    figure: AvailabilityFigure
    days: tuple[DayLine, ...]
    others: tuple[AvailabilityFigure, ...]
    summary: ScopeSummary
    latency: LatencyLine | None
    outages: tuple[tuple[ReportedIncident, Outage], ...]
    locations: tuple[LocationLine, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Section:
    """One table in the report. ``rows`` maps (scope, source) to its figures, one per view.

    ``by_letter``: the SLA view is shown too. ``judged``: the scopes have an objective to be compared with.
    ``left_out``: the number of further scopes that have no figures.
    """

    title: str
    rows: dict[tuple[str, str], list[AvailabilityFigure]]
    by_letter: bool
    judged: bool
    left_out: int


def has_store(report: Report) -> bool:
    """Return True if the report covers the tables of a data store such as DynamoDB, not only the user's services."""
    return any(figure.scope_kind == "table" and not figure.of_service for figure in report.figures)


def with_uptime(report: Report) -> set[str]:
    """Return the services that are judged by their uptime, and not by counts of requests."""
    return {line.service for line in report.uptime}


def _without_verdict_by_requests(report: Report) -> set[str]:
    """Return the services with an uptime, and the names that only clients have sent, which are no real services."""
    return with_uptime(report).union(report.names_from_data)


def counts_requests(report: Report) -> bool:
    """Return False if uptime is the only measure in the report."""
    return not report.uptime or has_store(report) or bool(ranked_totals(report, "service"))


def report_title(report: Report) -> str:
    """Return the report's own title, or one that names the region, its only service or the number of services."""
    services = {line.service for line in report.uptime if not line.removed}
    services |= {line.scope for line in ranked_totals(report, "service")}
    groups = {"service": services, "job": report.jobs.keys() - services}
    subject = " and ".join(plural(len(names), noun) for noun, names in groups.items() if names)
    if len(names := services | report.jobs.keys()) == 1:
        subject = report.title_of(names.pop())
    if has_store(report):
        subject = f"the {STORE_TITLE} and {subject}" if subject else f"the {STORE_TITLE}"
    subject = subject or report.region
    return report.title or (f"Availability of {subject}" if subject else "Availability")


def sources_with_data(report: Report) -> list[str]:
    """Return the sources that have any data, in display order."""
    present = {figure.source for figure in report.figures}
    return [name for name in SOURCES if name in present]


def build_headlines(report: Report) -> list[Headline]:
    """Return a headline for each service without an uptime, worst first, then one for the store or the region."""
    # This maps the kind and name of a scope to its figure from each source. The region's name is "".
    by_scope: dict[tuple[str, str], dict[str, AvailabilityFigure]] = defaultdict(dict)
    for figure in report.figures:
        if figure.scope_kind in SUMMARISED_KINDS and _is_default_view(figure):
            by_scope[figure.scope_kind, figure.scope][figure.source] = figure
    days = group_by(report.days, lambda day: (day.scope_kind, day.scope, day.source))
    region_title = (
        f"{report.region}, everything together" if any(kind == "service" for kind, _ in by_scope) else report.region
    )
    summaries = {(summary.scope_kind, summary.scope): summary for summary in report.summaries}
    notified = [incident for incident in report.incidents if incident.severity != "watch" and not incident.folded_into]
    locations = locations_by_service(report)
    pages = []
    for name in _without_verdict_by_requests(report):
        by_scope.pop(("service", name), None)
    for (kind, scope), by_source in by_scope.items():
        first, *others = (by_source[source] for source in SOURCE_PRIORITY if source in by_source)
        # For the region, the name and the title are empty. Its page lists whole incidents, and not one service's.
        name = _store_name(report) if kind == "store" else scope
        title = STORE_TITLE if kind == "store" else report.title_of(scope)
        pages.append(
            Headline(
                name=name or region_title,
                title=title or region_title,
                figure=first,
                days=tuple(days.get((kind, scope, first.source), ())),
                others=tuple(others),
                summary=summaries[kind, scope],
                latency=next((line for line in report.latency if line.scope == scope and line.n), None),
                outages=tuple(outage_rows(notified, name or None, report)),
                locations=tuple(locations.get(scope, ()) if scope else ()),
            )
        )
    services = [page for page in pages if page.figure.scope_kind == "service"]
    services.sort(key=lambda page: worst_first(page.figure))
    if store := [page for page in pages if page.figure.scope_kind == "store"]:
        return services + store
    show_region = not (services or report.uptime)
    return services + [page for page in pages if page.figure.scope_kind == "region" and show_region]


def _store_name(report: Report) -> str:
    """Return the name under which incidents list the store. It is in brackets if a service has the plain name."""
    services = {*with_uptime(report), *report.jobs, *(line.scope for line in ranked_totals(report, "service"))}
    return WHOLE_STORE if STORE in services else STORE


def locations_by_service(report: Report) -> dict[str, list[LocationLine]]:
    """Return each service's lines by location, and under "" those of all services. Empty with only one location."""
    by_service = defaultdict(list)
    if len({line.location for line in report.locations}) > 1:
        for line in report.locations:
            by_service[line.scope].append(line)
    return dict(by_service)


def ranked_totals(report: Report, kind: str) -> list[TotalLine]:
    """Return one total for each table, or each service without an uptime, from its preferred source, worst first."""
    skipped = _without_verdict_by_requests(report) if kind == "service" else ()
    lines = sorted(
        (line for line in report.totals if line.scope_kind == kind and line.scope not in skipped),
        key=lambda line: -source_rank(line.source),
    )
    # The preferred source was sorted last, so it replaces the others in the dictionary.
    return sorted({line.scope: line for line in lines}.values(), key=worst_first)


def judged_by_requests(report: Report) -> list[TotalLine]:
    """Return the totals of the services and tables that have no uptime."""
    return [*ranked_totals(report, "service"), *ranked_totals(report, "table")]


def _services_outcome(report: Report) -> str:
    """Count the verdicts of the services that still exist."""
    current = [line for line in report.uptime if not line.removed]
    totals = ranked_totals(report, "service")
    if not current:
        return wording.outcome("service", totals, report.title_of) if totals else ""
    count = len(current) + len(totals)
    if count == 1:
        return _outcome_of_only_service(current[0], report)
    tally = Counter([*(line.uptime_verdict for line in current), *(wording.VERDICTS[line.verdict] for line in totals)])
    met, missed = tally["met"], tally["missed"]
    if not (unjudged := count - met - missed):
        return f"{met:,} of {count:,} services met their {wording.goal(report)}"
    awaiting = sum(wording.awaits_verdict(line, report) for line in current)
    if unjudged == count and awaiting:
        return f"{awaiting:,} of {count:,} services are within the allowed downtime so far"
    if unjudged == count:
        return f"{count:,} services have no verdict, because too much of the time is unknown"
    if not met:
        judged = f"{missed:,} of {count:,} services missed their {wording.goal(report)}"
    else:
        judged = f"{met:,} of {count:,} services met their {wording.goal(report)}"
        if missed:
            judged += f", {missed:,} missed it"
    return f"{judged}; no verdict on {unjudged:,}"


def _outcome_of_only_service(line: ServiceUptime, report: Report) -> str:
    title = report.title_of(line.service)
    if line.members:
        verdict = "have no verdict on" if line.uptime_verdict == "not_enough_watched" else line.uptime_verdict
        return f"{len(line.members):,} services together {verdict} their target of {objective_percent(line.objective)}"
    if wording.awaits_verdict(line, report):
        return f"{title} is {wording.why_no_verdict(line, report)}"
    if line.uptime_verdict == "not_enough_watched":
        return f"{title} has no verdict, because {wording.why_no_verdict(line, report)}"
    if report.contract:
        return f"{title} {line.uptime_verdict} its target of {objective_percent(line.objective)}"
    if line.has_only_failures:
        return f"{title} missed its objective, as {wording.uptime(line)}"
    return f"{title} {line.uptime_verdict} its objective, with {wording.against(line.uptime, line.objective)} uptime"


def _credits_outcome(report: Report) -> str:
    owed = [line for line in report.uptime if line.credit]
    if not owed:
        return ""
    if len(owed) > 1:
        return f"credits are due for {len(owed):,} services"
    outcome = f"a credit of {wording.credit(owed[0])} is due"
    return f"{outcome} for {report.title_of(owed[0].service)}" if len(report.uptime) > 1 else outcome


def best_coverage(report: Report) -> float:
    """Return the largest observed fraction of the time among all that is measured by requests."""
    return max((page.figure.coverage for page in build_headlines(report)), default=1.0)


def verdicts(report: Report, who_missed: str = "") -> str:
    """Count who met their objective. Jobs are mentioned only if there is nothing else.

    ``who_missed`` is a phrase such as ``missed: shop, api``, which is put after the count of the services.
    """
    phrases = [_services_outcome(report), who_missed]
    phrases += [_credits_outcome(report), customers_outcome(report), gaps_outcome(report)]
    if idle := [report.title_of(line.service) for line in report.single_lines if line.has_requests is False]:
        phrases.append(f"no requests to {join_names(idle)} were counted")
    if tables := ranked_totals(report, "table"):
        phrases.append(f"{STORE_TITLE}, {wording.outcome('table', tables, report.title_of)}")
    if (coverage := best_coverage(report)) < MIN_COVERAGE:
        phrases.append(wording.coverage(coverage))
    return "; ".join(filter(None, phrases)) or jobs_outcome(report) or "No service or table was observed"


def one_line_summary(report: Report) -> str:
    """Summarise the report in one line, for the list of reports and, if it fits, the mail's subject."""
    if report.judges_tenants:
        return tenants_outcome(report)
    if report.contract:
        return verdicts(report)
    current = [line for line in report.uptime if not line.removed]
    missed = [report.title_of(line.service) for line in current if line.uptime_verdict == "missed"]
    names = f"missed: {', '.join(missed)}" if len(current) > 1 and 0 < len(missed) <= MAX_NAMED_SERVICES else ""
    # If there are only jobs, the verdicts are the jobs' outcome, which must not stand twice.
    phrases = dict.fromkeys((verdicts(report, names), jobs_outcome(report)))
    return "; ".join(filter(None, phrases))


def counted_until(report: Report) -> str:
    """Return a clause that says until when a running period is counted.

    It is empty if the incidents are unknown. The report then comes from the long-term history, which ends earlier.
    """
    is_running = report.start <= report.computed_at < report.end and report.incidents_known
    return f", counted until {report.span.format_time(report.until)}" if is_running else ""


def describe_failures(page: Headline, report: Report) -> str:
    """Return the sentences below the availability figure, on incidents, failed requests and coverage.

    A ticket without failures, such as one for an expiring certificate, adds no incident time.
    """
    spans = [
        (outage.began_at, outage.ended_at)
        for incident, outage in page.outages
        if (incident.failures or incident.severity == "page") and incident.category != "latency"
    ]
    incidents = {incident.id for incident, _ in page.outages}
    end = min(report.end, report.computed_at)
    seconds = _watched_seconds(((max(began, report.start), min(ended or end, end)) for began, ended in spans), report)
    incident_sentence = plural(len(incidents), "incident") + (
        f", {wording.duration(seconds)} in all. " if seconds else ". "
    )
    caveat = f" It was {wording.coverage(page.figure.coverage)}." if page.figure.coverage < MIN_COVERAGE else ""
    requests = wording.describe_failed_requests(page.figure.bad, page.figure.n)
    return (incident_sentence if incidents else "") + requests + caveat


def mail_facts(page: Headline, report: Report) -> Iterator[tuple[str, str]]:
    """Yield the page's summary cards as (label, text) lines for the mail."""
    summary = page.summary
    yield "Failures allowed in 30 days", wording.budget(summary.shown_budget_left)
    yield (
        "Last four weeks",
        " → ".join(wording.against(ratio, page.figure.objective) for ratio in summary.weeks.values()),
    )
    if summary.slowest_hour is not None:
        slow_ms = report.latency_limit_of(summary.scope)
        yield (
            "Slowest hour",
            f"{report.span.format_time(summary.slowest_hour)} ({wording.within(summary.slowest_p99_ms, slow_ms)})",
        )
    yield "Without data", wording.duration(sum(gap.seconds for gap in summary.gaps)) if summary.gaps else "no gap"
    if len(page.locations) > 1:
        yield "By location", wording.describe_locations(page.locations, page.figure.objective)


def sla_figures_by_source(report: Report) -> list[tuple[str, list[AvailabilityFigure]]]:
    """Return the region's figures in every view, grouped by source. Empty unless an SLA is configured."""
    region = [figure for figure in report.figures if figure.scope_kind == "region" and report.sla]
    if not region:
        return []
    return [(name, [figure for figure in region if figure.source == name]) for name in sources_with_data(report)]


def build_sections(report: Report) -> list[Section]:
    """Return the report's tables, starting with those about services."""
    rows: dict[str, dict[tuple[str, str], list[AvailabilityFigure]]] = {title: defaultdict(list) for title in TITLES}
    for figure in sorted(report.figures, key=lambda figure: (figure.scope, SOURCES.index(figure.source))):
        title = _section_title(figure)
        # Under DynamoDB's SLA, a data store's rows show every view. All other rows show only the default one.
        shows_every_view = report.sla and not figure.of_service
        if title and (_is_default_view(figure) or shows_every_view):
            rows[title][figure.scope, figure.source].append(figure)
    is_store = has_store(report)
    for title in ("Tables", *SERVICE_TITLES):
        rows[title] = dict(sorted(rows[title].items(), key=_worst_row_first))
    if len({scope for scope, _ in rows["Reads and writes"]}) <= 1:  # there is nothing to compare
        del rows["Reads and writes"]
    left_out = {"Tables": report.left_out.get("table", 0), "Parts of services": report.left_out.get("part", 0)}
    return [
        Section(
            title=title,
            rows=section_rows,
            by_letter=bool(report.sla) and title not in SERVICE_TITLES,
            judged=title == "Parts of services" or (is_store and title != "Checks"),
            left_out=left_out.get(title, 0),
        )
        for title, section_rows in rows.items()
        if section_rows
    ]


def _worst_row_first(row: tuple[object, list[AvailabilityFigure]]) -> tuple[int, float, str]:
    """Rank a row by its default view, which comes after any SLA view."""
    _, figures = row
    return worst_first(figures[-1])


def _is_default_view(figure: AvailabilityFigure) -> bool:
    """Return True for the customer view, or the request view for servers, which see only requests they answered."""
    return figure.view == ("requests" if figure.vantage == "server" else "customer")


def _section_title(figure: AvailabilityFigure) -> str:
    """Return the title of the figure's table; empty for headlines and for a part that is the entire service."""
    if figure.scope_kind == "zone":
        return "Zones of the servers" if figure.vantage == "server" else "Locations"
    if figure.scope_kind == "table" and figure.of_service:
        return "Parts of services" if service_of(figure.scope) else ""
    titles = {"table": "Tables", "endpoint": "Checks" if figure.of_service else "Endpoints", "side": "Reads and writes"}
    return titles.get(figure.scope_kind, "")


def paged_seconds(report: Report) -> float:
    """Return the total duration of the outages of all paging incidents. Overlaps count once."""
    outages = (
        outage for incident in report.incidents if incident.severity == "page" for outage in incident.outages_of(None)
    )
    return _watched_seconds(((outage.began_at, outage.ended_at) for outage in outages), report)


def outage_rows(
    incidents: Iterable[ReportedIncident], service: str | None, report: Report
) -> list[tuple[ReportedIncident, Outage]]:
    """Return the period's outages of one service, or for None of whole incidents, each with its incident."""
    rows = [
        (incident, outage)
        for incident in incidents
        for outage in incident.outages_of(service)
        if outage.overlaps(report.start, report.end)
    ]
    return sorted(rows, key=lambda row: row[1].began_at)


def off_seconds(outage: Outage, report: Report) -> float:
    """Return the time within an outage in which fivenines was off."""
    span = [(outage.began_at, outage.ended_at)]
    return round(_union_seconds(span, report.computed_at) - _watched_seconds(span, report))


def _watched_seconds(episodes: Iterable[tuple[float, float | None]], report: Report) -> float:
    """Return the time that the episodes cover, leaving out the time in which fivenines was off."""
    now = report.computed_at
    return _union_seconds((*episodes, *report.off_spans), now) - _union_seconds(report.off_spans, now)


def _union_seconds(episodes: Iterable[tuple[float, float | None]], now: float) -> float:
    """Return the time that the episodes cover. Overlaps count once, and an open episode lasts until ``now``."""
    spans = sorted((began, now if ended is None else ended) for began, ended in episodes)
    seconds, reached = 0.0, float("-inf")
    for began, ended in spans:
        seconds += max(0.0, ended - max(began, reached))
        reached = max(reached, ended)
    return seconds
