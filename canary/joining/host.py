"""Run a joined canary's one host, with the centre's gateways as its collectors (shell)."""

import asyncio
from dataclasses import replace
from pathlib import Path

from canary.config import CanaryConfig
from canary.config.transport import SpoolConfig
from canary.joining.centre import Centre
from canary.joining.gateway_link import GatewayLink
from canary.joining.settings import AppliedAssignment
from canary.reporting.confirmation_requests import HttpConfirmationSource
from canary.reporting.http import HttpTransport
from canary.reporting.metrics import Metrics
from canary.reporting.own_report import build_report
from canary.reporting.transport_setup import spool_for
from canary.running.host import Surroundings
from canary.running.zone import Zone
from canary.schedule.plan import Host
from fivenines_core.io.process_metrics import VERSION
from fivenines_core.wire.canary_report import CanaryReport

SPOOL_BYTES = 256 * 1024 * 1024
"""Enough for five minutes of a thousand checks that all fail every two seconds."""


class JoinedHost:
    """The running checks of a joined canary. Raises ``OSError`` if the spool's folder is unusable."""

    def __init__(self, applied: AppliedAssignment, host: Host, centre: Centre, spool: Path, metrics: Metrics) -> None:
        self.applied, self.host = applied, host
        self._centre = centre
        self._spool = SpoolConfig(dir=spool, max_bytes=SPOOL_BYTES)
        self._report = build_report(applied.config, host.zone, VERSION, applied.unusable)
        self._links = list(centre.links)
        self._group = asyncio.TaskGroup()
        surroundings = Surroundings(
            all_hosts=(host,),
            metrics=metrics,
            report=self._current_report,
            utc_now=centre.clock.now,
            build_transport=lambda config, host, boot, _: spool_for(
                config, host, boot, [self._transport(link) for link in self._links]
            ),
            confirmations=lambda *_: [self._confirmations(link) for link in self._links],
        )
        self._zone = Zone(self._with_spool(applied), host.zone, surroundings)
        self._own = self._zone.hosts[0]

    @property
    def queued_batches(self) -> int:
        """The number of batches that the centre has not acknowledged."""
        return len(self._own.transport.spool)

    async def run(self) -> None:
        """Probe and report until cancelled."""
        try:
            async with self._group:
                self._group.create_task(self._zone.run())
        finally:
            self._zone.close()

    def apply(self, applied: AppliedAssignment) -> None:
        """Switch to another assignment."""
        self._zone.apply(self._with_spool(applied))
        self.applied, self._report = applied, build_report(applied.config, self.host.zone, VERSION, applied.unusable)

    def use_new_gateways(self) -> None:
        """Add the gateways that the centre has named since the last call. ``run`` must have begun."""
        for link in self._centre.links[len(self._links) :]:
            self._links.append(link)
            self._own.reporter.add_transport(self._transport(link))
            self._group.create_task(self._own.receive_confirmation_requests(self._confirmations(link)))

    def _with_spool(self, applied: AppliedAssignment) -> CanaryConfig:
        return applied.config.model_copy(update={"spool": self._spool})

    def _transport(self, link: GatewayLink) -> HttpTransport:
        return HttpTransport(link.url, lambda: self._centre.secret, dial=link.dial)

    def _confirmations(self, link: GatewayLink) -> HttpConfirmationSource:
        return HttpConfirmationSource(link.url, lambda: self._centre.secret, None, link.dial)

    def _current_report(self) -> CanaryReport:
        return replace(self._report, clock_offset_seconds=self._centre.clock.offset_seconds())
