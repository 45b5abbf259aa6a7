"""Say in one line how a service is watched, since few of these values were chosen by the user (pure)."""

from cfa.config.policy import TRAFFIC_WAIT_SECONDS
from fivenines_core.model.formatting import duration, join_names, objective_percent
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.model.page_after import page_after


def summary_line(service: MonitoredService) -> str:
    """Return how often the service is probed, what its objective is, and when it pages."""
    wait, _ = page_after(service, had_short_outage=False)
    later_wait, _ = page_after(service, had_short_outage=True)
    probing = "is not probed"
    causes = []
    if service.checks:
        intervals = sorted({check.interval_seconds for check in service.checks.values()})
        probing = "is probed " + join_names(f"every {_seconds(interval)}" for interval in intervals)
        rise = f" ({_seconds(later_wait)} once it has had a short outage)" if later_wait != wait else ""
        causes.append(f"{_seconds(wait)} of downtime{rise}")
    if service.part_labels:  # it has an entry for each source of real requests
        causes.append(f"{_seconds(max(wait, TRAFFIC_WAIT_SECONDS))} of failing requests")
    objective = objective_percent(service.objective)
    paging = f"pages after {' or '.join(causes)}" if service.notifies else "notifies nobody"
    return f"{service.name} {probing}, aims at {objective} uptime, and {paging}."


def _seconds(seconds: float) -> str:
    return f"{seconds:g} s" if seconds < 60 else duration(seconds)  # ``duration`` would round 0.5 s away
