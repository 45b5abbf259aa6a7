"""Tell from a request's route whether it can be one of fivenines' own probes (pure).

Many servers leave their health check out of their metrics. Taking our probes off their counts would then remove real
successes, and make the share of failed or slow requests too high.
"""

import re
from collections.abc import Collection, Mapping

from fivenines_core.model.health_checks import HEALTH_PATHS
from fivenines_core.wire.traffic import ROUTE_LABELS

_LITERAL_SEGMENT = re.compile(r"[\w.~-]+")
"""Any other segment of a route is a placeholder, such as ``{id}``, ``:id`` or ``**``."""
_REWRITTEN_TO = re.compile(rf"{HEALTH_PATHS}|/index(\.\w+)?")
"""The routes to which a server or a proxy may send a probe of another path, such as ``/status`` or ``/``."""


def may_be_a_probe(labels: Mapping[str, str], probed_paths: Collection[str]) -> bool:
    """Return False only if the labels name a route under which no probe of these paths can be counted."""
    values = (labels.get(label, "") for label in (*ROUTE_LABELS, "http.route"))
    routes = [value for value in values if value.startswith("/")]
    return not routes or any(_may_serve(route, path) for route in routes for path in probed_paths)


def _may_serve(route: str, path: str) -> bool:
    if _REWRITTEN_TO.fullmatch(route):
        return True
    if route.endswith(path):  # a proxy has added a prefix
        return True
    # A route may be only a prefix, as in an ingress, and a proxy may remove one.
    return _literal_segments(route) <= _literal_segments(path)


def _literal_segments(path: str) -> set[str]:
    return set(filter(_LITERAL_SEGMENT.fullmatch, path.lower().split("/")))
