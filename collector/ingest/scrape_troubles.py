"""End the troubles of scraped servers that a reload has removed, even if no scraper is left (shell)."""

from collector.config import CollectorConfig
from collector.config.scrape import ScrapeTarget
from fivenines_core.io.troubles import TROUBLES
from fivenines_core.wire.troubles import TroubleKind, service_component


def server_component(target: ScrapeTarget) -> str:
    """Return the name under which a target's troubles are reported."""
    return f"server {target.name}"


def clear_removed_targets(config: CollectorConfig) -> None:
    """End the troubles of the servers and services that this collector no longer scrapes."""
    scraped = {service_component(log.service, log.counted_by) for log in config.own_logs}
    for counters in config.service_counters:
        for target in filter(config.should_scrape, counters.targets):
            scraped |= {server_component(target), service_component(counters.service, counters.counted_by)}
    kinds = (TroubleKind.REPLICAS_INDISTINCT, TroubleKind.COUNTERS_UNREADABLE, TroubleKind.FAILURES_COUNT_AS_GOOD)
    for trouble in TROUBLES.reports():
        if trouble.kind in kinds and trouble.component not in scraped:
            TROUBLES.clear(trouble.kind, trouble.component)
