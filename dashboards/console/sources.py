"""Word what a service's checks, servers and clients see, for its page and for ``fivenines status`` (pure)."""

from dataclasses import dataclass

from dashboards.console import wording
from fivenines_core.model import uptime_wording
from fivenines_core.model.formatting import WHAT_IT_SEES, failed_percent, join_names, plural
from fivenines_core.wire.api_services import ServiceDetail, SourceFigures
from fivenines_core.wire.api_status import WindowCounts

SILENT_SECONDS = 600.0
"""A source without results for this long gets a warning. If it pushes its metrics, no failed scrape shows that."""


@dataclass(frozen=True, slots=True)
class SourceCard:
    """The texts about one source: the checks, the servers or the clients.

    ``sees`` says what it can observe. ``warning`` says that it is unreadable or silent. ``is_failing`` is about
    this moment, while ``uptime`` and ``facts`` include earlier outages.
    """

    name: str
    sees: str
    uptime: str
    is_failing: bool
    facts: list[str]
    warning: str


def cards(service: ServiceDetail) -> list[SourceCard]:
    """Return a card for each source; none for a service with only checks."""
    return [
        SourceCard(
            name=source.name,
            sees=WHAT_IT_SEES.get(source.name, ""),
            uptime="No data" if source.uptime is None else wording.percent(source.uptime),
            is_failing=source.is_failing or source.pending_since is not None,
            facts=_facts(service, source),
            warning=_warning(service, source),
        )
        for source in service.sources
    ]


def unreadable(service: ServiceDetail) -> list[str]:
    """Return a sentence for each source that cannot be read, or only in part."""
    sentences = []
    for source in service.sources:
        if source.unreadable_since is not None:
            since = _since(service, source.unreadable_since)
            sentences.append(f"The {source.name}' counters or logs have been unreadable {since}")
        elif 0 < source.unreadable_targets < source.targets:
            sentences.append(
                f"The counters of {source.unreadable_targets} of {source.targets} {source.name} cannot be read"
            )
    return sentences


def pending(service: ServiceDetail) -> str:
    """Say where requests have just begun to fail; empty if nowhere."""
    names = [source.name for source in service.sources if source.pending_since is not None]
    return f"Requests have begun to fail at the {join_names(names)}; an alert follows if that lasts" if names else ""


def own_period(service: ServiceDetail, name: str) -> str:
    """Name the time that a source's figures cover; empty if it is about that of the service."""
    seconds = next((source.watched_seconds for source in service.sources if source.name == name), 0.0)
    return (
        wording.measured(seconds, service.window)
        if uptime_wording.covers_less(seconds, service.watched_seconds)
        else ""
    )


def _facts(service: ServiceDetail, source: SourceFigures) -> list[str]:
    facts = []
    if source.downtime_seconds is not None:
        facts.append(f"{wording.downtime(source.downtime_seconds)} {own_period(service, source.name)}".rstrip())
    if source.name in service.traffic:
        facts.append(_failed(service.traffic[source.name], "request"))
    elif source.name == "checks" and service.source == "canaries":
        facts.append(_failed(service, "probe"))
    if refusals := source.refusals:
        share = failed_percent(refusals.refused / refusals.requests)
        facts.append(f"{share} refused in the last 5 minutes (mostly {refusals.status})")
    if source.targets > 1:
        facts.append(f"{source.targets - source.unreadable_targets} of {source.targets} can be read")
    if not source.counts_for_uptime:
        facts.append("does not count for uptime")
    return facts


def _failed(counts: WindowCounts | ServiceDetail, noun: str) -> str:
    return f"{wording.whole(counts.bad)} of {plural(counts.good + counts.bad, noun)} failed"


def _warning(service: ServiceDetail, source: SourceFigures) -> str:
    if source.unreadable_since is not None:
        return f"Unreadable {_since(service, source.unreadable_since)}"
    if source.stopped_since is not None and not source.is_failing:
        return f"Good requests missing {_since(service, source.stopped_since)}"
    if source.watched_until is not None and service.at - source.watched_until > SILENT_SECONDS:
        return f"No results {_since(service, source.watched_until)}"
    return ""


def _since(service: ServiceDetail, at: float) -> str:
    return wording.since(at, service.at, service.time_zone)
