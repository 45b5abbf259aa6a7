"""Say how a service's latest failures are spread over its parts, over its hosts, and along a request's way (pure)."""

from collections.abc import Mapping

from cfa.detectors.traffic.report import Spread
from cfa.detectors.traffic.source import SourceTraffic
from cfa.uptime.counted_downtime import SAME_FAULT_FACTOR
from fivenines_core.wire.traffic import TrafficSource

LATEST_SECONDS = 25.0
"""The latest ticks are those of this time, and of one further sample."""


def spreads_of(sources: Mapping[TrafficSource, SourceTraffic], now: float) -> dict[str, Spread]:
    """Return each way to divide the latest requests, under a name that stays the same from tick to tick."""
    spreads = {}
    for name, source in sources.items():
        if not source.failures:
            continue
        oldest = now - LATEST_SECONDS - source.sample_seconds
        for dimension in ("part", "zone", "host"):
            if spread := source.places.spread(dimension, oldest):
                spreads[f"{name} by {dimension}"] = spread

    if spreads and "servers" in sources and "clients" in sources:
        latest = spreads.get("clients by part") or spreads["servers by part"]
        if spread := _along_the_way(sources["servers"], sources["clients"], latest.since, latest.until):
            spreads["way"] = spread
    return spreads


def _along_the_way(servers: SourceTraffic, clients: SourceTraffic, since: float, until: float) -> Spread | None:
    """Divide a time's failures into those of the servers, and those between them and the clients."""
    served, failed_at_servers = servers.counts.between(since, until)
    sent, failed_at_clients = clients.counts.between(since, until)
    if not served or not sent:
        return None
    explained = sent * failed_at_servers / served
    unexplained = failed_at_clients - explained if failed_at_clients > SAME_FAULT_FACTOR * explained else 0.0
    requests = {"servers": sent}
    # While the servers fail most requests, nobody can tell whether the way to them works.
    if explained < sent / 2:
        requests["between"] = sent
    return Spread(since, until, requests, {"servers": explained, "between": unexplained})
