"""Say which hosts of the clusters would be watched, and which are skipped and why (shell)."""

import time
from collections.abc import Iterator
from math import inf

from fivenines.commands.checking.check_results import FAILS, OK, SKIPPED, WARNING, DiscoveryResult
from fivenines.config import Config
from fivenines.kubernetes.finding import NOT_WORKING_REMEDY, Findings, find_routes, nothing_found
from fivenines.kubernetes.memory import load_routes
from fivenines.kubernetes.route import Route
from fivenines.kubernetes.services import service_name, written_names
from fivenines_core.model.formatting import local_time


async def check_discovery(config: Config) -> list[DiscoveryResult]:
    """List the clusters, and probe the hosts that ``up`` does not watch yet. Nothing is stored."""
    findings = await find_routes(load_routes(config.state_dir), config, time.time(), trial_seconds=inf)
    return [
        *(DiscoveryResult(FAILS, "discover", "kubernetes", failure) for failure in findings.failures),
        *(DiscoveryResult(WARNING, "discover", "kubernetes", nothing_found(each)) for each in findings.empty_entries),
        *sorted(_results_of_routes(findings, config), key=lambda result: (result.host, result.source)),
    ]


def _results_of_routes(findings: Findings, config: Config) -> Iterator[DiscoveryResult]:
    written = written_names(config)
    for route in findings.routes:
        if service_name(route.host) in written:
            yield _result(SKIPPED, route, "the file has a service of that name, or a check of that host")
        elif problem := findings.not_working.get(route.key):
            yield _result(WARNING, route, f"waits until it works: {problem}; {NOT_WORKING_REMEDY}")
        elif route.deleted_at:
            deleted = local_time(route.deleted_at, config.time_zone, time.time())
            yield _result(WARNING, route, f"deleted at {deleted}, and still probed")
        elif route.scheme:
            yield _result(OK, route, f"watched at {route.url(route.scheme)}")
    for remark in findings.remarks:
        yield _result(WARNING if remark.needs_attention else SKIPPED, remark.route, remark.reason)


def _result(label: str, route: Route, said: str) -> DiscoveryResult:
    return DiscoveryResult(label, route.host or "(any host)", str(route.origin), said)
