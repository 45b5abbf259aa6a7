"""End the internal problems of scraped servers that a reload has removed, even if no scraper is left (shell)."""

from collector.config import CollectorConfig
from collector.config.scrape import ScrapeTarget
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.internal_problems import InternalProblemKind, service_component


def server_component(target: ScrapeTarget) -> str:
    """Return the name under which a target's problems are reported."""
    return f"server {target.name}"


def clear_removed_targets(config: CollectorConfig) -> None:
    """End the problems of the servers and services that this collector no longer scrapes."""
    scraped = {service_component(log.service, log.counted_by) for log in config.own_logs}
    for counters in config.service_counters:
        for target in filter(config.should_scrape, counters.targets):
            scraped |= {server_component(target), service_component(counters.service, counters.counted_by)}
    kinds = (
        InternalProblemKind.REPLICAS_INDISTINCT,
        InternalProblemKind.COUNTERS_UNREADABLE,
        InternalProblemKind.FAILURES_COUNT_AS_GOOD,
    )
    for problem in INTERNAL_PROBLEMS.reports():
        if problem.kind in kinds and problem.component not in scraped:
            INTERNAL_PROBLEMS.clear(problem.kind, problem.component)
