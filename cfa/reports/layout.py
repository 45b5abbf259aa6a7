"""What stands on the report's page, and in which order (pure)."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from cfa.reports import wording
from cfa.reports.figures import (
    WITNESSES,
    DayLine,
    Figure,
    Interruption,
    LatencyLine,
    Report,
    Summary,
    TotalLine,
    rank_of,
)
from cfa.reports.period import Period
from cfa.reports.summary import worst_first

SOURCES = tuple(wording.SOURCES)
"""By :attr:`cfa.reports.figures.Figure.source`, in the order of the page."""
WATCHED_ENOUGH = 0.9
"""Below this share of the time, even the shortest summary says how little was watched."""
OF_SERVICES = ("Checks", "Parts of services")
TITLES = (*OF_SERVICES, "Tables", "Endpoints", "Asked from", "Zones of the servers", "Reads and writes")


@dataclass(frozen=True, slots=True)
class Headline:
    """One service, or the region: all that its page shows. An older alarm engine sends no ``summary``."""

    name: str
    figure: Figure
    days: tuple[DayLine, ...]
    others: tuple[Figure, ...]
    summary: Summary | None
    latency: LatencyLine | None
    incidents: tuple[Interruption, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Section:
    """A table of the page: scope and source → figures, one a view.

    ``judged``: the scopes have an objective to be held against. ``left_out``: so many more have no figures.
    """

    title: str
    rows: dict[tuple[str, str], list[Figure]]
    by_letter: bool
    judged: bool
    left_out: int


def has_store(report: Report) -> bool:
    """Whether a store's tables were asked, and not only services of one's own."""
    return any(one.scope_kind == "table" and not one.of_service for one in report.figures)


def subject(report: Report) -> str:
    """What the report is about, in its title."""
    services = {one.scope for one in report.figures if one.scope_kind == "service"}
    services |= {one.scope for one in report.totals if one.scope_kind == "service"}
    if has_store(report) or not services:
        return report.region
    return f"{len(services):,} services" if len(services) > 1 else services.pop()


def sources(report: Report) -> list[str]:
    """Whoever saw anything, in the order of the page."""
    known = {one.source for one in report.figures}
    return [name for name in SOURCES if name in known]


def headlines(report: Report) -> list[Headline]:
    """The services, worst first; then the region, if it is more than they are."""
    seen: dict[tuple[str, str], dict[str, Figure]] = defaultdict(dict)
    for one in report.figures:
        if one.scope_kind in ("service", "region") and _is_plain(one):
            seen[one.scope_kind, one.scope][one.source] = one
    days = defaultdict(list)
    for day in report.days:
        days[day.scope_kind, day.scope, day.source].append(day)
    everything = (
        f"{report.region}, everything together" if any(kind == "service" for kind, _ in seen) else report.region
    )
    summaries = {(one.scope_kind, one.scope): one for one in report.summaries}
    told = [one for one in report.incidents if one.severity != "watch" and not one.folded_into]
    found = []
    for (kind, scope), by_source in seen.items():
        first, *others = (by_source[name] for name in WITNESSES if name in by_source)
        found.append(
            Headline(
                name=scope or everything,
                figure=first,
                days=tuple(days[kind, scope, first.source]),
                others=tuple(others),
                summary=summaries.get((kind, scope)),
                latency=next((one for one in report.latency if one.scope == scope and one.n), None),
                incidents=tuple(one for one in told if not scope or scope in {t.partition("/")[0] for t in one.tables}),
            )
        )
    services = [one for one in found if one.figure.scope_kind == "service"]
    services.sort(key=lambda one: worst_first(one.figure))
    has_more = not services or has_store(report)
    return services + [one for one in found if one.figure.scope_kind == "region" and has_more]


def listed(report: Report, kind: str) -> list[TotalLine]:
    """Every service or table once, worst first."""
    lines = sorted((one for one in report.totals if one.scope_kind == kind), key=lambda one: -rank_of(one.source))
    return sorted({one.scope: one for one in lines}.values(), key=worst_first)


def outcome(report: Report) -> str:
    """The report in one line: a mail's subject, and the entry in the list of reports."""
    said = [wording.outcome(kind, found) for kind in ("service", "table") if (found := listed(report, kind))]
    watched = max((one.figure.coverage for one in headlines(report)), default=1.0)
    if watched < WATCHED_ENOUGH:
        said.append(wording.coverage(watched))
    return "; ".join(said) or "No service or table was observed"


def story(page: Headline, report: Report) -> str:
    """The sentences below the figure. A ticket without failures, as for a certificate that will expire, adds no time."""
    spans = []
    for one in (one for one in page.incidents if one.failures or one.severity == "page"):
        *earlier, (began, over) = one.episodes or ((one.began_at, one.closed_at),)
        proving = 0.0 if one.failing_seconds is None else (one.duration_seconds or 0.0) - one.failing_seconds
        spans += [*earlier, (began, over and over - proving)]
    end = min(report.end, report.computed_at)
    seconds = _union(((max(began, report.start), min(over or end, end)) for began, over in spans), end)
    told = wording.counted(len(page.incidents), "incident") + (
        f", {wording.duration(seconds)} in all. " if seconds else ". "
    )
    caveat = f" It was {wording.coverage(page.figure.coverage)}." if page.figure.coverage < WATCHED_ENOUGH else ""
    return (told if page.incidents else "") + wording.failed(page.figure.bad, page.figure.n) + caveat


def facts(page: Headline, period: Period) -> Iterator[tuple[str, str]]:
    """The page's cards as lines of a mail."""
    if (its := page.summary) is None:
        return
    yield "Error budget of 30 days", wording.budget(its.budget_left)
    yield "Last four weeks", " → ".join(wording.against(ratio, page.figure.objective) for ratio in its.weeks.values())
    if its.slowest_hour is not None:
        yield "Slowest hour", f"{period.when(its.slowest_hour)} ({wording.within(its.slowest_p99_ms)})"
    yield "Nobody watched", wording.duration(sum(one.seconds for one in its.gaps)) if its.gaps else "no gap"


def by_letter(report: Report) -> list[tuple[str, list[Figure]]]:
    """By source: the region in each view, where an agreement's letter was asked for."""
    region = [one for one in report.figures if one.scope_kind == "region" and report.sla]
    return [(name, [one for one in region if one.source == name]) for name in sources(report) if region]


def sections(report: Report) -> list[Section]:
    """The tables, those of services first."""
    rows: dict[str, dict[tuple[str, str], list[Figure]]] = {title: defaultdict(list) for title in TITLES}
    for one in sorted(report.figures, key=lambda one: (one.scope, SOURCES.index(one.source))):
        title = _title_of(one)
        if title and (_is_plain(one) or (report.sla and not one.of_service)):
            rows[title][one.scope, one.source].append(one)
    is_store = has_store(report)
    for title in ("Tables", *OF_SERVICES):
        rows[title] = dict(sorted(rows[title].items(), key=lambda row: worst_first(row[1][-1])))
    return [
        Section(
            title=title,
            rows=found,
            by_letter=bool(report.sla) and title not in OF_SERVICES,
            judged=title == "Parts of services" or (is_store and title != "Checks"),
            left_out=report.left_out.get({"Tables": "table", "Parts of services": "part"}.get(title, ""), 0),
        )
        for title, found in rows.items()
        if found and (title != "Reads and writes" or len({scope for scope, _ in found}) > 1)
    ]


def _is_plain(figure: Figure) -> bool:
    """What customers had; servers know only what they answered."""
    return figure.view == ("requests" if figure.vantage == "server" else "customer")


def _title_of(figure: Figure) -> str:
    """The table that it stands in; none for headlines, and for a service's only part, which is the service."""
    if figure.scope_kind == "zone":
        return "Zones of the servers" if figure.vantage == "server" else "Asked from"
    if figure.scope_kind == "table" and figure.of_service:
        return "Parts of services" if "/" in figure.scope else ""
    known = {"table": "Tables", "endpoint": "Checks" if figure.of_service else "Endpoints", "side": "Reads and writes"}
    return known.get(figure.scope_kind, "")


def paged_seconds(report: Report) -> float:
    """For how long at least one page burned: what several have in common passed once."""
    pages = (one for one in report.incidents if one.severity == "page")
    return _union((episode for one in pages for episode in one.episodes), report.computed_at)


def _union(episodes: Iterable[tuple[float, float | None]], now: float) -> float:
    spans = sorted((began, now if over is None else over) for began, over in episodes)
    seconds, reached = 0.0, float("-inf")
    for began, over in spans:
        seconds += max(0.0, over - max(began, reached))
        reached = max(reached, over)
    return seconds
