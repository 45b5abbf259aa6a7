"""Build and run a canary process, which contains all canary hosts of one zone (shell).

A canary host is one independent sender of probes, with its own connections, self-check and spool of unsent results.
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
from canary.client.attempt import HttpClient, tls_context
from canary.client.clock import Clock
from canary.client.faults import Component, Fault
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.pool import ConnectionPool
from canary.client.resolver import Resolver
from canary.config import CanaryConfig
from canary.config.tables import tables
from canary.kinds.checks import CheckRunner
from canary.kinds.dynamodb.history import WriteHistory
from canary.kinds.dynamodb.host_parts import HostComponents
from canary.kinds.dynamodb.replication_lag import exchange_heartbeats
from canary.kinds.dynamodb.sdk_stream import SdkStream
from canary.kinds.dynamodb.store import open_store, renewed_secret
from canary.reporting.confirmation_requests import ConfirmationSource
from canary.reporting.counts import ResultCounts
from canary.reporting.metrics import Metrics
from canary.reporting.recorder import Recorder
from canary.reporting.reporter import Reporter
from canary.reporting.transport_setup import ResultTransport, Secret, build_result_transport, confirmation_sources
from canary.schedule.extra_probes import CloseWatch, Confirmer, Quarantine
from canary.schedule.plan import Host, cells, hosts
from canary.schedule.rechecks import Rechecks
from canary.self_check.selfcheck import LagTicker, SelfCheckRunner, serve_loopback
from canary.worker import Worker

logger = logging.getLogger("canary")


@dataclass(frozen=True, slots=True)
class Ports:
    """The dependencies that a simulation replaces, with the real ones as defaults.

    ``way`` builds the transport to the collectors, ``confirmations`` builds the sources of confirmation requests,
    ``serve`` runs the admin HTTP server, and ``faults`` holds the active faults.
    """

    way: Callable[[CanaryConfig, Host, str, Secret], ResultTransport] = build_result_transport
    confirmations: Callable[[CanaryConfig, Secret], Sequence[ConfirmationSource]] = confirmation_sources
    serve: Callable[[AdminServer, str, int, Callable[[], None]], Coroutine[Any, Any, None]] = AdminServer.run
    faults: dict[str, Fault] = field(default_factory=dict)


async def run(
    config: CanaryConfig, zone: str, ready: asyncio.Event | None = None, *, ports: Ports | None = None
) -> None:
    """Run the hosts of ``zone`` until cancelled. Set ``ready`` once the keys are found and every host has reported."""
    process = await build(config, zone, ports or Ports())
    try:
        await process.run(ready or asyncio.Event())
    finally:
        process.close()


async def build(config: CanaryConfig, zone: str, ports: Ports) -> "Process":
    """Wire up all hosts of ``zone``; only the loopback echo listens yet. Raises ValueError for unusable settings."""
    if zone not in config.zones:
        raise ValueError(f"zone {zone} is not configured; zones: {', '.join(config.zones)}")
    loopback = await serve_loopback()
    try:
        return Process(config, zone, loopback, ports)
    except BaseException:
        loopback[0].close()
        raise


class Process:
    """The hosts of one zone and the components they share. Create it with :func:`build`."""

    def __init__(self, config: CanaryConfig, zone: str, loopback: tuple[asyncio.Server, int], ports: Ports) -> None:
        if not config.endpoints and not config.checks:
            raise ValueError("canary.endpoints and canary.checks are empty: name something to ask")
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
        self._ticker = LagTicker()
        _secret(config, "secret_access_key_file")  # report a missing file even if no endpoint needs it
        clients: list[HttpClient] = []
        """The clients of all hosts, any of which may be used to discover partition keys."""
        self._stores = tuple(open_store(table, config, clients) for table in tables(config))
        self._hosts = [self._build_host(host) for host in self._all_hosts if host.zone == zone]
        self._checks = {
            parts.host.name: CheckRunner(config.checks, parts.host, parts.network, parts.resolver)
            for parts in self._hosts
        }
        clients += [parts.asker for parts in self._hosts]
        self._metrics.export_confirmation_counts([parts.confirmer.counts for parts in self._hosts])

    def _build_host(self, host: Host) -> HostComponents:
        config = self._config
        boot = f"{int(time.time() * 1000):x}-{random.getrandbits(32):08x}"
        network = Network(Component(host.name, host.zone, "canary"), self._faults, self._paths, boot)
        resolver, pool, counts = Resolver(config.resolver, config.domain_resolvers), ConnectionPool(), ResultCounts()
        clock = Clock(lambda: network.skew_seconds)
        transport = self._ports.way(config, host, boot, _secret(config, "collector_token_file"))
        reporter, selfcheck = self._build_reporting(host, network, clock, counts, transport)
        history = WriteHistory(
            boot,
            first_version=int(time.time() * 1000),
            began=time.monotonic(),
            eventual_age_seconds=config.eventual_age_seconds,
        )
        recorder = Recorder(
            host,
            clock=clock,
            paths=self._paths,
            counts=counts,
            ticker=self._ticker,
            metrics=self._metrics,
            selfcheck=selfcheck,
            flush_now=reporter.flush_now,
        )
        return HostComponents(
            config=config,
            host=host,
            everyone=self._all_hosts,
            history=history,
            resolver=resolver,
            pool=pool,
            asker=HttpClient(resolver, network, pool, tls_context(str(config.ca_file) if config.ca_file else None)),
            clock=clock,
            stores=self._stores,
            network=network,
            recorder=recorder,
            quarantine=Quarantine(config.extra_probes_per_second),
            confirmer=Confirmer(host.zone, cells(config), config.confirm_probes_per_minute),
            close_watch=CloseWatch(config.close_probes_per_second),
            rechecks=_build_rechecks(config),
            confirmations=self._ports.confirmations(config, _secret(config, "collector_token_file")),
            way=transport,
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
            ticker=self._ticker,
            loopback_port=self._loopback_port,
            echoes=config.echoes(host.zone),
            on_change=reporter.flush_now,
            peers=config.peers,
        )
        return reporter, selfcheck

    async def run(self, ready: asyncio.Event) -> None:
        """Run the admin server and all hosts' tasks until cancelled."""
        names = frozenset(parts.host.name for parts in self._hosts)
        admin = AdminServer(self._faults, names, self._metrics, self._config, self._not_ready_reason)
        listening = asyncio.Event()
        async with asyncio.TaskGroup() as group:
            host, port = self._config.admin_host, self._config.admin_port(self._zone)
            group.create_task(self._ports.serve(admin, host, port, listening.set))
            group.create_task(self._ticker.run())
            await listening.wait()
            logger.info("%s listens on %s:%d", self._zone, host, port)
            for store in self._stores:
                group.create_task(store.keys.run())
                if store.table.other_regions:
                    group.create_task(exchange_heartbeats(self._hosts[0], store))
                if store.credentials is not None:
                    group.create_task(store.credentials.keep_updated(store.signer))
            group.create_task(SdkStream(self._hosts[0], seed=random.getrandbits(64)).run())
            for parts in self._hosts:
                group.create_task(parts.selfcheck.run())
                group.create_task(parts.reporter.run())
                group.create_task(Worker(parts, self._checks[parts.host.name]).run())
            group.create_task(self._report_absence())
            group.create_task(self._update_gauges())
            group.create_task(self._signal_ready(ready))

    def _not_ready_reason(self) -> str | None:
        """Return the reason that the process is not ready yet, or None if it is."""
        unknown = [f"{s.table.label}: {s.keys.problem}" for s in self._stores if not s.keys.found.is_set()]
        if unknown:
            return f"no keys planned: the target does not answer yet ({'; '.join(unknown)})"
        silent = [parts.host.name for parts in self._hosts if not parts.reporter.acknowledged.is_set()]
        return f"no batch acknowledged yet of {', '.join(silent)}" if silent else None

    async def _report_absence(self) -> None:
        """Once probing begins, report the probes missed since the previous run as unobserved."""
        for store in self._stores:
            await store.keys.planned.wait()
        for parts in self._hosts:
            parts.way.report_absence(self._config, parts.host, len(self._all_hosts), parts.clock.wall())

    async def _signal_ready(self, ready: asyncio.Event) -> None:
        for store in self._stores:
            await store.keys.found.wait()
        for parts in self._hosts:
            await parts.reporter.acknowledged.wait()
        logger.info("%s is ready", self._zone)
        ready.set()

    async def _update_gauges(self) -> None:
        """Update the Prometheus gauges every second."""
        while True:
            for parts in self._hosts:
                self._metrics.queue.labels(parts.host.name).set(len(parts.way.spool))
                self._metrics.in_doubt.labels(parts.host.name).set(parts.way.spool.in_doubt)
                self._metrics.quarantined.labels(parts.host.name).set(len(parts.quarantine))
                self._metrics.recused.labels(parts.host.name).set(parts.selfcheck.recused)
            self._metrics.partitions.set(
                sum(len(store.keys.keys) for store in self._stores if store.keys.found.is_set())
            )
            self._metrics.freshness.clear()
            for store in self._stores:
                for source, age in store.freshness.ages.items():
                    self._metrics.freshness.labels(store.table.label, source).set(age)
            self._metrics.loop_lag.set(self._ticker.worst_ms("metrics") / 1000)
            await asyncio.sleep(1.0)

    def close(self) -> None:
        """Close the sockets that no task owns."""
        self._loopback.close()
        for parts in self._hosts:
            parts.pool.close()
            self._checks[parts.host.name].close()
            parts.resolver.close()


def _build_rechecks(config: CanaryConfig) -> Rechecks:
    deadlines = {check.name: check.deadline_seconds or config.deadline_seconds for check in config.checks}
    return Rechecks(deadlines, config.close_probes_per_second)


def _secret(config: CanaryConfig, setting: str) -> Secret:
    """Return a reader of the secret file that ``setting`` names. It yields None if the setting is unset."""
    return renewed_secret(getattr(config, setting), setting)
