"""What people are told first when their own service fails: where, what came back, on what question (pure).

``shop, az1 (10.0.1.5): HTTP 500 on POST /orders``. The incident's summary begins with it, and so do page, mail, status and console.
"""

import re
from collections.abc import Collection, Iterable, Mapping

from cfa.statistics.attempts import Failure
from cfa.statistics.cube import Path
from fivenines_core.wire.series import service_of

ANSWERS: tuple[tuple[str, str], ...] = (
    ("dns_", "the name does not resolve"),
    ("connect_refused", "connection refused"),
    ("connect_timeout", "no connection in time"),
    ("deadline", "no answer in time"),
)
"""What came back, by how the reason begins; other reasons are words already."""

_URL = re.compile(r"(\S+) https?://[^/]+(/.*)?")


def services_of(paths: Iterable[Path]) -> frozenset[str]:
    """The services that failed attempts were of; none where the bundled store's were among them."""
    found = {service_of(path.table, path.operation) for path in paths}
    return frozenset() if None in found else frozenset(name for name in found if name)


def what_failed(
    scope: Mapping[str, str], paths: Collection[Path], reasons: Mapping[str, int], failures: Collection[Failure]
) -> str:
    """The sentence, without its figures; ``paths``: of all that failed, ``failures``: some of it, whole."""
    worst = max(reasons, key=lambda reason: (reasons[reason], reason), default="")
    known = next((f for f in failures if f.reason == worst), None)
    return f"{_where(scope, paths, failures)}: {_came_back(worst, known)}{_question(failures)}"


def _where(scope: Mapping[str, str], paths: Collection[Path], failures: Collection[Failure]) -> str:
    """The service; its zone and its address where all that failed has the same."""
    services = sorted(services_of(paths))
    name = " and ".join(services) if len(services) < 3 else f"{len(services)} services"
    if "region" in scope and len(services) > 1:
        return f"{name} in region {scope['region']}"
    zones, routers = {path.router_zone for path in paths}, {path.router for path in paths}
    addresses = {f.address.rpartition(":")[0].strip("[]") for f in failures if f.address}
    zone = scope.get("zone") or (next(iter(zones)) if len(zones) == 1 else None)
    address = next(iter(addresses)) if len(addresses) == len(routers) == 1 else None
    return name + (f", {zone}" if zone else "") + (f" ({address})" if address else "")


def _came_back(reason: str, failure: Failure | None) -> str:
    if failure is not None and failure.status is not None and reason.startswith(("unexpected_status", "http_")):
        return f"HTTP {failure.status}"
    return next((words for prefix, words in ANSWERS if reason.startswith(prefix)), reason.replace("_", " "))


def _question(failures: Collection[Failure]) -> str:
    """On what, when it is one question; else on how many."""
    checks = {f.asked or f.endpoint for f in failures}
    if len(checks) != 1:
        return f" on {len(checks)} checks" if checks else ""
    (asked,) = checks
    url = _URL.fullmatch(asked)
    return f" on {url[1]} {url[2] or '/'}" if url else f" on {asked}"
