"""One canary host: an independent sender of probes, with its own connections, self-check and spool (shell)."""

import asyncio
import socket
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from time import monotonic

from canary.client.clock import Clock
from canary.client.faults import Fault, Party
from canary.client.network import Network
from canary.client.path import PathMap
from canary.config import CanaryConfig
from canary.config.secret_files import renewed_secret
from canary.reporting.confirmation_requests import ConfirmationSource
from canary.reporting.counts import ResultCounts
from canary.reporting.metrics import Metrics
from canary.reporting.own_report import ReportTimer
from canary.reporting.recorder import Recorder
from canary.reporting.reporter import Reporter
from canary.reporting.transport_setup import (
    ResultTransport,
    Secret,
    build_result_transport,
    confirmation_sources,
    new_boot_id,
)
from canary.running.check_worker import CheckWorker
from canary.schedule.confirmations import Confirmer
from canary.schedule.plan import Host, cells
from canary.self_check.selfcheck import LagTicker, SelfCheckRunner
from fivenines_core.io.name_servers import NAME_SERVERS
from fivenines_core.io.restarts import keep_running
from fivenines_core.model.resources import is_check
from fivenines_core.wire.canary_report import CanaryReport
from fivenines_core.wire.confirmation import ConfirmationRequest
from fivenines_core.wire.series import Health


@dataclass(frozen=True, slots=True, kw_only=True)
class Surroundings:
    """Everything outside a process's hosts that they use.

    ``all_hosts`` are the known hosts of the region. ``report`` returns the process's report on itself. Without
    ``loopback_port``, the process listens nowhere, and its self-checks send no echo requests. ``utc_now`` replaces
    the system clock. The other fields are those of :class:`canary.running.process.Ports`.
    """

    all_hosts: tuple[Host, ...]
    metrics: Metrics
    report: Callable[[], CanaryReport]
    loopback_port: int | None = None
    utc_now: Callable[[], float] | None = None
    build_transport: Callable[[CanaryConfig, Host, str, Secret], ResultTransport] = build_result_transport
    confirmations: Callable[[CanaryConfig, Secret], Sequence[ConfirmationSource]] = confirmation_sources
    faults: dict[str, Fault] = field(default_factory=dict)


class CanaryHost:
    """The shared objects of one host. They last for the whole run, also when the settings change."""

    def __init__(
        self, config: CanaryConfig, host: Host, surroundings: Surroundings, paths: PathMap, ticker: LagTicker
    ) -> None:
        self.host = host
        self._surroundings = surroundings
        self.network = network = Network(
            Party(host.name, host.zone, "canary"), surroundings.faults, paths, boot_id := new_boot_id()
        )
        self.clock = clock = Clock(lambda: network.skew_seconds, surroundings.utc_now)
        token = renewed_secret(config.collector_token_file, "collector_token_file")
        counts = ResultCounts()
        self._report_timer = ReportTimer()
        self.transport = surroundings.build_transport(config, host, boot_id, token)
        self.reporter = Reporter(counts, self.transport.spool, self.transport.transports, clock, self._health)
        self.selfcheck = SelfCheckRunner(
            host.name,
            host.zone,
            network=network,
            clock=clock,
            ticker=ticker,
            loopback_port=surroundings.loopback_port,
            echoes={} if surroundings.loopback_port is None else config.echoes(host.zone),
            on_change=self.reporter.flush_now,
            peers=config.peers,
        )
        self.selfcheck.has_tables = bool(config.endpoints)
        self.recorder = Recorder(
            host,
            clock=clock,
            paths=paths,
            counts=counts,
            ticker=ticker,
            metrics=surroundings.metrics,
            selfcheck=self.selfcheck,
            flush_now=self.reporter.flush_now,
            inventory=config.inventory,
        )
        self.confirmer = Confirmer(host.zone, cells(config), config.confirm_probes_per_minute)
        self._confirmation_sources = surroundings.confirmations(config, token)
        surroundings.metrics.export_host(host.name, self.transport.spool, lambda: self.selfcheck.untrusted)
        self._checks = CheckWorker(
            config,
            host,
            len(surroundings.all_hosts),
            network=network,
            clock=clock,
            recorder=self.recorder,
            stood_still=ticker.stood_still,
        )
        self.on_table_failure: Callable[[ConfirmationRequest, Confirmer], None] | None = None
        """Repeats another zone's failed probe of a table. It is set only while this host probes tables."""

    async def run(self) -> None:
        """Run the checks and deliver all results until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(keep_running(f"self-check of {self.host.name}", self.selfcheck.run))
            group.create_task(self.reporter.run())
            group.create_task(self._checks.run())
            for source in self._confirmation_sources:
                group.create_task(self.receive_confirmation_requests(source))

    async def receive_confirmation_requests(self, source: ConfirmationSource) -> None:
        """Handle the requests of one collector until cancelled."""
        await keep_running(f"confirmations of {self.host.name}", partial(source.run, self.on_confirmation_request))

    def apply(self, config: CanaryConfig, paths: PathMap) -> None:
        """Switch to the checks of ``config``, and send the report at once."""
        self._checks.apply(config)  # first, because only this can fail
        self.recorder.apply(paths, config.inventory)
        self.network.paths = paths
        self.selfcheck.has_tables = bool(config.endpoints)
        counts = self.confirmer.counts
        self.confirmer = Confirmer(self.host.zone, cells(config), config.confirm_probes_per_minute)
        self.confirmer.counts = counts
        self.reporter.flush_now()

    def on_confirmation_request(self, request: ConfirmationRequest) -> None:
        """Handle a collector's report that a probe has failed: repeat it, if it failed in another zone."""
        is_for_check = is_check(request.operation)
        if not is_for_check and self.on_table_failure:
            self.on_table_failure(request, self.confirmer)
            return
        # The confirmer counts every request, also one for a table that is not being probed now.
        confirmation = self.confirmer.accept(request, keys=(), at=monotonic())
        if confirmation and is_for_check:
            self._checks.confirm(request.check, confirmation.address)

    def close(self) -> None:
        """Close the checks' sockets that no task owns."""
        self._checks.close()

    def _health(self) -> Health | None:
        health = self.selfcheck.health()
        report = replace(
            self._surroundings.report(), machine=socket.gethostname(), silent_name_servers=NAME_SERVERS.all_silent
        )
        return health and self._report_timer.attach(health, report, monotonic())
