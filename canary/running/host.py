"""One canary host: an independent sender of probes, with its own connections, self-check and spool (shell)."""

import asyncio
import random
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from time import monotonic

from canary.client.attempt import HttpClient
from canary.client.clock import Clock
from canary.client.faults import Component, Fault
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.pool import ConnectionPool
from canary.client.resolver import Resolver
from canary.client.tls import tls_context
from canary.config import CanaryConfig
from canary.dynamodb.history import WriteHistory
from canary.dynamodb.host_parts import HostComponents
from canary.dynamodb.store import ProbedTable, renewed_secret
from canary.dynamodb.worker import TableWorker
from canary.reporting.confirmation_requests import ConfirmationSource
from canary.reporting.counts import ResultCounts
from canary.reporting.metrics import Metrics
from canary.reporting.own_report import ReportTimer
from canary.reporting.recorder import Recorder
from canary.reporting.reporter import Reporter
from canary.reporting.transport_setup import ResultTransport, Secret, build_result_transport, confirmation_sources
from canary.running.check_worker import CheckWorker
from canary.schedule.extra_probes import CloseWatch, Confirmer, Quarantine
from canary.schedule.plan import Host, cells
from canary.self_check.selfcheck import LagTicker, SelfCheckRunner
from fivenines_core.io.restarts import keep_running
from fivenines_core.wire.canary_report import CanaryReport
from fivenines_core.wire.confirmation import ConfirmationRequest
from fivenines_core.wire.observation import OperationClass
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
    """The components of one host. All but ``tables`` last for the whole run, also when the settings change."""

    def __init__(
        self, config: CanaryConfig, host: Host, surroundings: Surroundings, paths: PathMap, ticker: LagTicker
    ) -> None:
        self.host = host
        self._surroundings = surroundings
        self._network = network = Network(
            Component(host.name, host.zone, "canary"), surroundings.faults, paths, boot_id := _new_boot_id()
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
        self._recorder = Recorder(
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
        host_count = len(surroundings.all_hosts)
        self._checks = CheckWorker(
            config,
            host,
            host_count,
            network=network,
            clock=clock,
            recorder=self._recorder,
            stood_still=ticker.stood_still,
        )
        self.tables: TableWorker | None = None

    async def run(self) -> None:
        """Run the checks and deliver all results until cancelled. The caller runs and closes ``tables``."""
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
        self._recorder.apply(paths, config.inventory)
        self._network.paths = paths
        self.selfcheck.has_tables = bool(config.endpoints)
        counts = self.confirmer.counts
        self.confirmer = Confirmer(self.host.zone, cells(config), config.confirm_probes_per_minute)
        self.confirmer.counts = counts
        self.reporter.flush_now()

    def build_table_worker(self, config: CanaryConfig, tables: tuple[ProbedTable, ...]) -> TableWorker:
        """Set ``tables`` to a new worker, which writes its items as a new run of the process would, and return it."""
        resolver, pool = Resolver(config.resolver, config.domain_resolvers), ConnectionPool()
        tls = tls_context(str(config.ca_file) if config.ca_file else None)
        history = WriteHistory(
            _new_boot_id(),
            first_version=int(self.clock.wall() * 1000),
            began=monotonic(),
            eventual_age_seconds=config.eventual_age_seconds,
        )
        components = HostComponents(
            config=config,
            host=self.host,
            all_hosts=self._surroundings.all_hosts,
            history=history,
            resolver=resolver,
            pool=pool,
            client=HttpClient(resolver, self._network, pool, tls),
            clock=self.clock,
            tables=tables,
            recorder=self._recorder,
            quarantine=Quarantine(config.extra_probes_per_second),
            close_watch=CloseWatch(config.close_probes_per_second),
            selfcheck=self.selfcheck,
        )
        self.tables = TableWorker(components)
        return self.tables

    def on_confirmation_request(self, request: ConfirmationRequest) -> None:
        """Handle a collector's report that a probe has failed.

        If the probe failed in another zone, repeat it from this host. If the probe was of a table, also add its cell
        to the close watch, whichever zone it failed in.
        """
        now, tables = monotonic(), self.tables
        confirmation = self.confirmer.accept(request, tables.keys_of(request.endpoint) if tables else (), now)
        if request.operation is OperationClass.CHECK:
            if confirmation is not None:
                self._checks.confirm(request.endpoint, confirmation.address)
        elif tables is not None:
            if confirmation is not None:
                tables.confirm(confirmation, now)
            if (cell := self.confirmer.cell(request)) is not None:
                tables.watch_closely(cell, request.address, now)

    def close(self) -> None:
        """Close the checks' sockets that no task owns."""
        self._checks.close()

    def _health(self) -> Health | None:
        health = self.selfcheck.health()
        return health and self._report_timer.attach(health, self._surroundings.report(), monotonic())


def _new_boot_id() -> str:
    return f"{int(time.time() * 1000):x}-{random.getrandbits(32):08x}"
