"""Build and run a canary process, which sends the probes of one availability zone (shell).

The process runs several canary *hosts*. A host is not a machine but an independent sender of probes. Each host has its
own connections, its own health check (the self-check) and its own queue of unsent results (the spool).

This module creates those components and starts their tasks. :mod:`canary.worker` sends the probes, and
:mod:`canary.reporting.reporter` delivers the results to a collector, which stores them.
"""

import asyncio
import logging
import random
import time
from collections.abc import Callable, Coroutine, Sequence
from dataclasses import dataclass, field
from typing import Any

from prometheus_client import CollectorRegistry

from canary.admin import AdminServer
from canary.client.attempt import HttpClient
from canary.client.clock import Clock
from canary.client.faults import Component, Fault
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.pool import ConnectionPool
from canary.client.resolver import Resolver
from canary.client.tls import tls_context
from canary.config import CanaryConfig
from canary.config.tables import tables
from canary.kinds.dynamodb.history import WriteHistory
from canary.kinds.dynamodb.host_parts import HostComponents
from canary.kinds.dynamodb.replication_lag import exchange_heartbeats
from canary.kinds.dynamodb.sdk_stream import SdkStream
from canary.kinds.dynamodb.store import build_probed_table, renewed_secret
from canary.kinds.runner import CheckRunner
from canary.reporting.confirmation_requests import ConfirmationSource
from canary.reporting.counts import ResultCounts
from canary.reporting.metrics import Metrics
from canary.reporting.recorder import Recorder
from canary.reporting.reporter import Reporter
from canary.reporting.transport_setup import ResultTransport, Secret, build_result_transport, confirmation_sources
from canary.schedule.check_retries import CheckRetries
from canary.schedule.extra_probes import CloseWatch, Confirmer, Quarantine
from canary.schedule.known_checks import KnownChecks
from canary.schedule.plan import Host, cells, hosts
from canary.self_check.selfcheck import LagTicker, SelfCheckRunner, serve_loopback
from canary.worker import Worker

logger = logging.getLogger("canary")


@dataclass(frozen=True, slots=True)
class Ports:
    """The dependencies that a simulation replaces, with the real ones as defaults.

    ``build_transport`` builds a host's link to the collectors. ``confirmations`` builds the listeners for a collector's
    requests to repeat a probe that failed in another zone. ``serve`` runs the admin HTTP server. ``faults`` holds the
    faults that a drill has injected, by id.
    """

    build_transport: Callable[[CanaryConfig, Host, str, Secret], ResultTransport] = build_result_transport
    confirmations: Callable[[CanaryConfig, Secret], Sequence[ConfirmationSource]] = confirmation_sources
    serve: Callable[[AdminServer, str, int, Callable[[], None]], Coroutine[Any, Any, None]] = AdminServer.run
    faults: dict[str, Fault] = field(default_factory=dict)


async def run(
    config: CanaryConfig, zone: str, ready: asyncio.Event | None = None, *, ports: Ports | None = None
) -> None:
    """Run the hosts of ``zone`` until cancelled.

    ``ready`` is set once the partition keys to probe are known for every DynamoDB table, and a collector has
    acknowledged a batch of results from every host.
    """
    process = await build(config, zone, ports or Ports())
    try:
        await process.run(ready or asyncio.Event())
    finally:
        process.close()


async def build(config: CanaryConfig, zone: str, ports: Ports) -> "Process":
    """Create all hosts of ``zone`` without starting them. Raises ValueError for unusable settings.

    They get only the checks and endpoints of their zone, and idle if there are none.

    The only socket opened here is the loopback echo server that the hosts use to test their own network.
    """
    if zone not in config.zones:
        raise ValueError(f"zone {zone} is not configured; zones: {', '.join(config.zones)}")
    loopback = await serve_loopback()
    try:
        return Process(config.share_of(zone), zone, loopback, ports)
    except BaseException:
        loopback[0].close()
        raise


class Process:
    """The hosts of one zone and the components they share. Create it with :func:`build`."""

    def __init__(self, config: CanaryConfig, zone: str, loopback: tuple[asyncio.Server, int], ports: Ports) -> None:
        if not config.collectors and config.jetstream is None:
            raise ValueError("canary.collectors is empty: name at least one collector to report to")
        self._config = config
        self._zone = zone
        self._ports = ports
        self._loopback, self._loopback_port = loopback
        self._all_hosts = hosts(config)
        self._faults = ports.faults
        self._paths = PathMap(config)
        self._metrics = Metrics(CollectorRegistry())
        self._lag_ticker = LagTicker()
        _secret(config, "secret_access_key_file")  # report a missing file even if no endpoint needs it
        clients: list[HttpClient] = []
        """The clients of all hosts, any of which may be used to discover partition keys."""
        self._tables = tuple(build_probed_table(table, config, clients) for table in tables(config))
        self._hosts = [self._build_host(host) for host in self._all_hosts if host.zone == zone]
        self._check_runners = {
            components.host.name: CheckRunner(config.checks, components.host, components.network, components.resolver)
            for components in self._hosts
        }
        clients += [components.client for components in self._hosts]
        self._metrics.export_confirmation_counts([components.confirmer.counts for components in self._hosts])

    def _build_host(self, host: Host) -> HostComponents:
        config = self._config
        boot_id = f"{int(time.time() * 1000):x}-{random.getrandbits(32):08x}"
        network = Network(Component(host.name, host.zone, "canary"), self._faults, self._paths, boot_id)
        resolver, pool, counts = Resolver(config.resolver, config.domain_resolvers), ConnectionPool(), ResultCounts()
        clock = Clock(lambda: network.skew_seconds)
        transport = self._ports.build_transport(config, host, boot_id, _secret(config, "collector_token_file"))
        reporter, selfcheck = self._build_reporting(host, network, clock, counts, transport)
        history = WriteHistory(
            boot_id,
            first_version=int(time.time() * 1000),
            began=time.monotonic(),
            eventual_age_seconds=config.eventual_age_seconds,
        )
        recorder = Recorder(
            host,
            clock=clock,
            paths=self._paths,
            counts=counts,
            ticker=self._lag_ticker,
            metrics=self._metrics,
            selfcheck=selfcheck,
            flush_now=reporter.flush_now,
            inventory=config.inventory,
        )
        return HostComponents(
            config=config,
            host=host,
            all_hosts=self._all_hosts,
            history=history,
            resolver=resolver,
            pool=pool,
            client=HttpClient(resolver, network, pool, tls_context(str(config.ca_file) if config.ca_file else None)),
            clock=clock,
            tables=self._tables,
            network=network,
            recorder=recorder,
            quarantine=Quarantine(config.extra_probes_per_second),
            confirmer=Confirmer(host.zone, cells(config), config.confirm_probes_per_minute),
            close_watch=CloseWatch(config.close_probes_per_second),
            retries=CheckRetries(config),
            known_checks=_build_known_checks(config, host),
            confirmation_sources=self._ports.confirmations(config, _secret(config, "collector_token_file")),
            transport=transport,
            reporter=reporter,
            selfcheck=selfcheck,
            metrics=self._metrics,
        )

    def _build_reporting(
        self, host: Host, network: Network, clock: Clock, counts: ResultCounts, transport: ResultTransport
    ) -> tuple[Reporter, SelfCheckRunner]:
        """Build the host's reporter and self-check, which depend on each other."""
        config = self._config
        selfcheck: SelfCheckRunner
        reporter = Reporter(
            counts,
            transport.spool,
            transport.transports,
            clock,
            lambda: selfcheck.health(),  # noqa: PLW0108 - the self-check is made after its reporter
        )
        selfcheck = SelfCheckRunner(
            host.name,
            host.zone,
            network=network,
            clock=clock,
            ticker=self._lag_ticker,
            loopback_port=self._loopback_port,
            echoes=config.echoes(host.zone),
            on_change=reporter.flush_now,
            peers=config.peers,
        )
        return reporter, selfcheck

    async def run(self, ready: asyncio.Event) -> None:
        """Run the admin server and all hosts' tasks until cancelled."""
        names = frozenset(components.host.name for components in self._hosts)
        admin = AdminServer(self._faults, names, self._metrics, self._config, self._not_ready_reason)
        listening = asyncio.Event()
        async with asyncio.TaskGroup() as group:
            host, port = self._config.admin_host, self._config.admin_port(self._zone)
            group.create_task(self._ports.serve(admin, host, port, listening.set))
            group.create_task(self._lag_ticker.run())
            await listening.wait()
            logger.info("%s listens on %s:%d", self._zone, host, port)
            for probed_table in self._tables:
                group.create_task(probed_table.keys.run())
                if probed_table.table.other_regions:
                    group.create_task(exchange_heartbeats(self._hosts[0], probed_table))
                if probed_table.credentials is not None:
                    group.create_task(probed_table.credentials.keep_updated(probed_table.signer))
            group.create_task(SdkStream(self._hosts[0], seed=random.getrandbits(64)).run())
            for components in self._hosts:
                group.create_task(components.selfcheck.run())
                group.create_task(components.reporter.run())
                group.create_task(Worker(components, self._check_runners[components.host.name]).run())
            group.create_task(self._report_absence())
            group.create_task(self._update_gauges())
            group.create_task(self._signal_ready(ready))

    def _not_ready_reason(self) -> str | None:
        """Return the reason that the process is not ready yet, or None if it is."""
        unknown = [f"{s.table.label}: {s.keys.problem}" for s in self._tables if not s.keys.found.is_set()]
        if unknown:
            return f"no keys planned: the target does not answer yet ({'; '.join(unknown)})"
        silent = [components.host.name for components in self._hosts if not components.reporter.acknowledged.is_set()]
        return f"no batch acknowledged yet of {', '.join(silent)}" if silent else None

    async def _report_absence(self) -> None:
        """Report the probes that were missed while the process was down, once probing begins.

        They are counted as unobserved (neither good nor bad), so that the gap does not look healthy.
        """
        for probed_table in self._tables:
            await probed_table.keys.planned.wait()
        for components in self._hosts:
            components.transport.report_absence(
                self._config, components.host, len(self._all_hosts), components.clock.wall()
            )

    async def _signal_ready(self, ready: asyncio.Event) -> None:
        for probed_table in self._tables:
            await probed_table.keys.found.wait()
        for components in self._hosts:
            await components.reporter.acknowledged.wait()
        logger.info("%s is ready", self._zone)
        ready.set()

    async def _update_gauges(self) -> None:
        """Update the Prometheus gauges every second."""
        while True:
            for components in self._hosts:
                self._metrics.queue.labels(components.host.name).set(len(components.transport.spool))
                self._metrics.in_doubt.labels(components.host.name).set(components.transport.spool.in_doubt)
                self._metrics.quarantined.labels(components.host.name).set(len(components.quarantine))
                self._metrics.recused.labels(components.host.name).set(components.selfcheck.recused)
            self._metrics.partitions.set(
                sum(len(probed_table.keys.keys) for probed_table in self._tables if probed_table.keys.found.is_set())
            )
            self._metrics.freshness.clear()
            for probed_table in self._tables:
                for source, age in probed_table.freshness.ages.items():
                    self._metrics.freshness.labels(probed_table.table.label, source).set(age)
            self._metrics.loop_lag.set(self._lag_ticker.worst_ms("metrics") / 1000)
            await asyncio.sleep(1.0)

    def close(self) -> None:
        """Close the sockets that no task owns."""
        self._loopback.close()
        for components in self._hosts:
            components.pool.close()
            self._check_runners[components.host.name].close()
            components.resolver.close()


def _build_known_checks(config: CanaryConfig, host: Host) -> KnownChecks:
    return KnownChecks(config.checks, config.spool.dir / f"{host.name}.checks.json" if config.spool.dir else None)


def _secret(config: CanaryConfig, setting: str) -> Secret:
    """Return a reader of the secret file that ``setting`` names. It yields None if the setting is unset."""
    return renewed_secret(getattr(config, setting), setting)
