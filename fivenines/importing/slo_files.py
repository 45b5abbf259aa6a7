"""Find the service level objectives (SLOs) in the files of Sloth, Pyrra and OpenSLO (pure).

Sources: sloth.dev/specs, github.com/pyrra-dev/pyrra and github.com/OpenSLO/OpenSLO.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal

from fivenines.importing.documents import children, has_key, origin
from fivenines.importing.model import Entry, Findings
from fivenines_core.io.quantities import parse_ratio
from fivenines_core.io.yaml_node import Node

SLO_KEYS = re.compile(r"\b(prometheus/v1|sloth\.slok\.dev/v|pyrra\.dev/v|openslo(\.com)?/v)")
"""Matches text that may be an SLO file."""
_PROMQL_SOURCES = re.compile("prometheus|thanos|mimir|cortex|victoria", re.IGNORECASE)

Role = Literal["total", "bad", "good", "bad_ratio", "good_ratio"]


@dataclass(slots=True)
class Slo:
    """One objective, as its file has it. ``entry`` takes the remarks on it."""

    entry: Entry
    service: str = ""
    """The service that it belongs to, if the file says so."""
    target: float = 0.0
    window: str = ""
    """The time that its error budget is for, if the file says so."""
    follows_calendar: bool = False
    """True if its budget begins anew with each period of the calendar. Otherwise its window rolls."""
    queries: dict[Role, str] = field(default_factory=dict)
    names_counters: bool = False
    """True if a selector without ``rate`` is a counter. Otherwise it is a gauge, or a rate that a rule has recorded."""
    grouping: list[str] = field(default_factory=list)
    """The labels whose values each have an objective of their own."""
    has_tickets: bool = False
    """True if it opens tickets, whether or not it pages."""


def find_slos(nodes: Sequence[Node], findings: Findings) -> list[Slo]:
    """Return the SLOs among these mappings. One that cannot be read is returned too, with its entry left out."""
    indicators = {_text(node, "metadata", "name"): node for node in nodes if _is_openslo(node, "SLI")}
    slos = []
    for node in nodes:
        kind = _text(node, "kind")
        if kind == "PrometheusServiceLevel" or _text(node, "version") == "prometheus/v1":
            spec = _at(node, "spec") or node
            found = [_read_sloth(slo, _text(spec, "service")) for slo in children(spec, "slos")]
        elif kind == "ServiceLevelObjective" and _at(node, "spec", "indicator"):
            found = [_read_pyrra(node)]
        elif _is_openslo(node, "SLO"):
            objectives = children(_at(node, "spec") or node, "objectives")
            found = [_read_openslo(node, objective, indicators) for objective in objectives]
        else:
            continue
        if not found and has_key(node, "spec", "service"):  # any other mapping only refers to such a document
            findings.notes.append(f"{origin(node)} has no objectives")
        slos += found
    return slos


def _read_sloth(node: Node, service: str) -> Slo:
    """Read an entry of ``slos``. The Kubernetes form has the same keys as the plain one, but in camel case."""
    slo = Slo(Entry("Sloth", _text(node, "name"), origin(node)), service)
    with slo.entry.translating():
        slo.target = _target(percent=_text(node, "objective"))
        page_alert = _at(node, "alerting", "page_alert") or _at(node, "alerting", "pageAlert")
        slo.entry.has_alerted = _text(page_alert, "disable").lower() != "true"
        ticket_alert = _at(node, "alerting", "ticket_alert") or _at(node, "alerting", "ticketAlert")
        slo.has_tickets = _text(ticket_alert, "disable").lower() != "true"
        if events := _at(node, "sli", "events"):
            slo.queries["bad"] = _text(events, "error_query") or _text(events, "errorQuery")
            slo.queries["total"] = _text(events, "total_query") or _text(events, "totalQuery")
        elif raw := _at(node, "sli", "raw"):
            slo.queries["bad_ratio"] = _text(raw, "error_ratio_query") or _text(raw, "errorRatioQuery")
        elif plugin := _text(node, "sli", "plugin", "id"):
            raise ValueError(f"its queries are in the plugin {plugin}; write them out under events")
        else:
            raise ValueError("its sli has neither events nor raw")
    return slo


def _read_pyrra(node: Node) -> Slo:
    slo = Slo(Entry("Pyrra", _text(node, "metadata", "name"), origin(node)), names_counters=True)
    spec = _at(node, "spec")
    with slo.entry.translating():
        slo.target = _target(percent=_text(spec, "target"))
        slo.window = _text(spec, "window")
        is_disabled = _text(spec, "alerting", "disabled").lower() == "true"
        slo.entry.has_alerted = not is_disabled and _text(spec, "alerting", "burnrates").lower() != "false"
        if indicator := _at(spec, "indicator", "ratio"):
            slo.queries["bad"] = _text(indicator, "errors", "metric")
        elif indicator := _at(spec, "indicator", "latency"):
            slo.queries["good"] = _text(indicator, "success", "metric")
        elif _at(spec, "indicator", "latencyNative"):
            raise ValueError("it needs a native histogram, and fivenines reads only classic buckets")
        else:
            raise ValueError("its indicator counts no requests; for a probe, import the files of blackbox_exporter")
        slo.queries["total"] = _text(indicator, "total", "metric")
        slo.grouping = [label.text() for label in children(indicator, "grouping")]
    return slo


def _read_openslo(node: Node, objective: Node, indicators: Mapping[str, Node]) -> Slo:
    """Read one of an SLO's objectives, in the form of v1alpha, v1 or v2alpha."""
    spec = _at(node, "spec")
    slo = Slo(Entry("OpenSLO", _text(node, "metadata", "name"), origin(objective)), _text(spec, "service"))
    with slo.entry.translating():
        slo.target = _target(ratio=_text(objective, "target"), percent=_text(objective, "targetPercent"))
        slo.entry.has_alerted = bool(children(spec or node, "alertPolicies"))
        if windows := _at(spec, "timeWindow") or _at(spec, "timeWindows"):
            window = windows.as_list()[0]
            slo.window = _text(window, "duration") or f"{_text(window, 'count')} {_text(window, 'unit')}"
            slo.follows_calendar = has_key(window, "calendar") or _text(window, "isRolling").lower() == "false"
        if (method := _text(spec, "budgetingMethod")) not in ("", "Occurrences"):
            slo.entry.changes.append(f"budgetingMethod {method} is not imported; a contract can count time slices")
        indicator = _indicator(objective, indicators)
        if indicator:
            slo.entry.changes.append("it is judged alone, and not as a part of a composite SLO")
        else:
            indicator = _indicator(spec, indicators)
        metric = _at(objective, "ratioMetrics") or _at(indicator, "spec", "ratioMetric")
        if metric is None:
            raise ValueError("it has no ratioMetric, so it counts no requests")
        slo.names_counters = (_text(metric, "counter") or _text(metric, "incremental")).lower() != "false"
        raw_role: Role = "bad_ratio" if _text(metric, "rawType") == "failure" else "good_ratio"
        roles: dict[str, Role] = {"total": "total", "bad": "bad", "good": "good", "raw": raw_role}
        for key, role in roles.items():
            if source := _at(metric, key):
                slo.queries[role] = _openslo_query(source)
    return slo


def _is_openslo(node: Node, kind: str) -> bool:
    return _text(node, "apiVersion").startswith("openslo") and _text(node, "kind") == kind


def _indicator(owner: Node | None, indicators: Mapping[str, Node]) -> Node | None:
    """Return the indicator that stands in place, or the one that is referred to."""
    name = _text(owner, "indicatorRef") or _text(owner, "sliRef")
    if not name:
        return _at(owner, "indicator") or _at(owner, "sli")
    if name not in indicators:
        raise ValueError(f"its SLI {name} is not in these files; import that file with it")
    return indicators[name]


def _openslo_query(node: Node) -> str:
    source = _at(node, "metricSource") or node
    kind = _text(source, "type") or _text(source, "source")
    if kind and not _PROMQL_SOURCES.search(kind):
        raise ValueError(f"its metrics are in {kind}, and not in Prometheus")
    return _text(source, "spec", "query") or _text(source, "spec", "promql") or _text(source, "query")


def _target(*, percent: str, ratio: str = "") -> float:
    try:
        return parse_ratio(ratio or f"{percent}%")
    except ValueError:
        raise ValueError("its target is missing, or is no number") from None


def _at(node: Node | None, *keys: str) -> Node | None:
    """Return what lies below these keys, or None. Unlike ``Node.get``, this accepts a file of any shape."""
    for key in keys:
        if node is None or not has_key(node, key):
            return None
        node = node.get(key)
    return node


def _text(node: Node | None, *keys: str) -> str:
    """Return the single value below these keys, or an empty text."""
    found = _at(node, *keys)
    return found.value if found and isinstance(found.value, str) else ""
