"""Choose the graphs of an incident's page, and the one that heads it (pure)."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

from dashboards.console.graphs import uptime_around, uptime_name
from dashboards.console.incident_traffic import is_limited_to_parts, worst_parts
from fivenines_core.wire.api_history import Series
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_services import Service

ChartKind = Literal["uptime", "latency", "requests", "part"]


@dataclass(frozen=True, slots=True)
class Chart:
    """A graph of a service or of one of its parts. ``series`` is None while it is being read."""

    kind: ChartKind
    title: str
    service: Service
    series: Series | None


def charts(
    incident: Incident,
    graphed: Sequence[Service],
    series: Mapping[str, Series | None],
    real_requests: Mapping[str, Mapping[str, Series | None]],
) -> list[Chart]:
    """Return the graphs of the ``graphed`` services. The one that shows the failure best comes first."""
    found = _worst_part(incident, graphed, series)
    for service in graphed:
        found += _of_service(incident, service, series.get(service.name), real_requests.get(service.name, {}))
    wanted = _telling_kind(incident)
    for chart in found:
        if chart.kind == wanted:
            return [chart, *(other for other in found if other is not chart)]
    return found


def _telling_kind(incident: Incident) -> ChartKind | None:
    """Return the kind of graph for a failure that an uptime does not show."""
    if incident.category == "latency":
        return "latency"
    if incident.affected and all(each.traffic and each.traffic.has_stopped for each in incident.affected):
        return "requests"
    return None


def _worst_part(incident: Incident, graphed: Sequence[Service], series: Mapping[str, Series | None]) -> list[Chart]:
    """Return the worst part's graph if only parts fail, because their service's line may then be flat."""
    services = {service.name: service for service in graphed}
    if all(is_limited_to_parts(incident, name) for name in services):
        for part in worst_parts(incident):
            if part.service in services:
                own = uptime_around(series.get(part.name), incident)
                return [Chart("part", f"Uptime of {part.name}", services[part.service], own)]
    return []


def _of_service(
    incident: Incident, service: Service, series: Series | None, requests_by_source: Mapping[str, Series | None]
) -> list[Chart]:
    """Return one service's graphs: its uptime and latency from ``series``, then the real requests of each source."""
    is_only_service = len(incident.affected) < 2 and len(incident.services) < 2
    is_slow = incident.category == "latency"
    suffix = "" if is_only_service else f" of {service.label}"
    found = [Chart("uptime", f"{uptime_name(series, service)}{suffix}", service, uptime_around(series, incident))]
    if series and _has_latency(series) and (is_slow or is_only_service):
        # Real requests get their own graphs of latency below. Beside those, only the latency of probes adds anything.
        if not requests_by_source:
            found.append(Chart("latency", f"Latency{suffix}", service, series))
        elif series.source == "canaries":
            found.append(Chart("latency", f"Probe latency{suffix}", service, series))
    for requests in requests_by_source.values():
        found.append(Chart("requests", f"Requests a minute{suffix}", service, requests))
        if requests and _has_latency(requests):
            found.append(Chart("latency", f"Latency{suffix}", service, requests))
    return found


def _has_latency(series: Series) -> bool:
    return any(each is not None for each in series.p99_ms)
