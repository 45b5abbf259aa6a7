"""Decide whether only one small client fails, which is a ticket and no downtime (pure)."""

from collections.abc import Mapping

import msgspec

from cfa.config.policy import TRAFFIC_WAIT_SECONDS
from cfa.detectors.traffic.report import WHOLE
from cfa.detectors.traffic.source import SourceTraffic
from fivenines_core.wire.traffic import TrafficSource


class LoneClient(msgspec.Struct):
    """The lone client of one service. ``name`` is None while it has none."""

    name: str | None = None
    is_alone: bool = False
    """True if nothing else has failed in the latest tick."""

    def follow(self, sources: Mapping[TrafficSource, SourceTraffic]) -> None:
        """Take in a tick."""
        self.is_alone = False
        clients = sources.get("clients")
        if clients is None or not clients.failures:
            self.name = None
            return
        servers = sources.get("servers") or SourceTraffic()
        at_servers = {
            subject: each for subject, each in servers.failures.items() if subject not in servers.subjects.muted
        }
        # Among many tenants, one or another is often suspected for a moment.
        do_servers_fail = any(subject == WHOLE or subject in servers.subjects.failures for subject in at_servers)
        if not do_servers_fail and (found := clients.places.lone_client(clients.counts, clients.healthy_share)):
            self.name = found
            self.is_alone = True
            return
        if self.name is None:
            return

        # Something else fails too. The client's failure is old enough to page as soon as ``name`` is cleared, so the
        # name stays until the other failure has lasted as well.
        lengths = [failure.seconds for failure in at_servers.values()]
        if seconds := clients.places.seconds_failing_beyond(self.name, clients.healthy_share):
            lengths.append(seconds)
        is_blip = bool(lengths) and max(lengths) < TRAFFIC_WAIT_SECONDS
        if not is_blip:
            self.name = None
