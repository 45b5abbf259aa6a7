"""Probe the DynamoDB tables of one zone from all its hosts. A running canary enters this folder only here (shell)."""

import asyncio
import random
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from functools import partial
from time import monotonic
from typing import Protocol

from canary.client.attempt import HttpClient
from canary.client.clock import Clock
from canary.client.network import Network
from canary.client.pool import ConnectionPool
from canary.client.resolver import Resolver
from canary.client.tls import tls_context
from canary.config import CanaryConfig
from canary.config.tables import tables
from canary.dynamodb.extra_probes import CloseWatch, Quarantine
from canary.dynamodb.history import WriteHistory
from canary.dynamodb.host_context import HostContext
from canary.dynamodb.replication_lag import exchange_heartbeats
from canary.dynamodb.sdk_stream import SdkStream
from canary.dynamodb.store import build_probed_table
from canary.dynamodb.worker import TableWorker
from canary.reporting.metrics import Metrics
from canary.reporting.recorder import Recorder
from canary.reporting.transport_setup import new_boot_id
from canary.schedule.confirmations import Confirmer
from canary.schedule.plan import Host
from canary.self_check.selfcheck import SelfCheckRunner
from fivenines_core.io.restarts import keep_running
from fivenines_core.wire.confirmation import ConfirmationRequest


class ProbingHost(Protocol):
    """The part of a canary host that table probes use. ``on_table_failure`` is set while they run."""

    host: Host
    network: Network
    clock: Clock
    recorder: Recorder
    selfcheck: SelfCheckRunner
    on_table_failure: Callable[[ConfirmationRequest, Confirmer], None] | None


class ZoneTables:
    """The tables of one configuration. Raises ``ValueError`` or ``OSError`` if a key or certificate is unavailable."""

    def __init__(self, config: CanaryConfig, all_hosts: tuple[Host, ...], metrics: Metrics, clock: Clock) -> None:
        self._config, self._all_hosts, self._metrics = config, all_hosts, metrics
        self._tls = tls_context(str(config.ca_file) if config.ca_file else None)
        self._clients: list[HttpClient] = []
        """The clients of all hosts, any of which may be used to discover partition keys."""
        self._tables = tuple(build_probed_table(table, config, self._clients, clock) for table in tables(config))

    def is_current(self, config: CanaryConfig) -> bool:
        """Return True if ``config`` differs at most in its checks."""
        return config.model_dump(exclude={"checks"}) == self._config.model_dump(exclude={"checks"})

    def not_ready_reason(self) -> str | None:
        """Return why the partition keys of some tables are unknown, or None if all are known."""
        unknown = [f"{each.table.label}: {each.keys.problem}" for each in self._tables if not each.keys.found.is_set()]
        return f"no keys planned: the target has not responded yet ({'; '.join(unknown)})" if unknown else None

    async def wait_until_ready(self) -> None:
        """Wait until every table's partition keys are known."""
        for table in self._tables:
            await table.keys.found.wait()

    async def run(self, hosts: Sequence[ProbingHost], on_probing: Callable[[], None]) -> None:
        """Probe until cancelled. ``on_probing`` is called once the probes of all tables have begun."""
        with ExitStack() as stack:
            workers = [stack.enter_context(closing(self._build_worker(host))) for host in hosts]
            # The list is filled in place, because each table's key discovery already holds it.
            self._clients[:] = [worker.context.client for worker in workers]
            async with asyncio.TaskGroup() as group:
                self._start_tasks(group, workers)
                for host, worker in zip(hosts, workers, strict=True):
                    host.on_table_failure = worker.on_failure
                try:
                    for table in self._tables:
                        await table.keys.planned.wait()
                    on_probing()
                    await asyncio.Future()  # wait until cancelled
                finally:
                    for host in hosts:
                        host.on_table_failure = None  # so that no confirmation starts in a worker that is stopping

    def _build_worker(self, host: ProbingHost) -> TableWorker:
        """Return a new worker. It knows nothing of earlier writes, so it gets a new boot id as after a restart."""
        config = self._config
        resolver, pool = Resolver(config.resolver, config.domain_resolvers), ConnectionPool()
        history = WriteHistory(
            new_boot_id(),
            first_version=int(host.clock.wall() * 1000),
            began=monotonic(),
            eventual_age_seconds=config.eventual_age_seconds,
        )
        context = HostContext(
            config=config,
            host=host.host,
            all_hosts=self._all_hosts,
            history=history,
            resolver=resolver,
            pool=pool,
            client=HttpClient(resolver, host.network, pool, self._tls),
            clock=host.clock,
            tables=self._tables,
            recorder=host.recorder,
            quarantine=Quarantine(config.extra_probes_per_second),
            close_watch=CloseWatch(config.close_probes_per_second),
            selfcheck=host.selfcheck,
        )
        return TableWorker(context)

    def _start_tasks(self, group: asyncio.TaskGroup, workers: Sequence[TableWorker]) -> None:
        for table in self._tables:
            label = table.table.label
            group.create_task(keep_running(f"key discovery of {label}", table.keys.run))
            if table.table.other_regions:
                exchange = partial(exchange_heartbeats, workers[0].context, table)
                group.create_task(keep_running(f"heartbeats of {label}", exchange))
            if table.credentials is not None:
                renew = partial(table.credentials.keep_updated, table.signer)
                group.create_task(keep_running(f"key renewal of {label}", renew))
        stream = SdkStream(workers[0].context, seed=random.getrandbits(64))
        group.create_task(keep_running("SDK calls of the canary", stream.run))
        for worker in workers:
            group.create_task(keep_running(f"table probes of {worker.context.host.name}", worker.run))
        group.create_task(keep_running("metrics of the canary", partial(self._update_gauges, workers)))

    async def _update_gauges(self, workers: Sequence[TableWorker]) -> None:
        """Update the gauges of tables every second, and reset them at the end."""
        metrics, hosts = self._metrics, [worker.context for worker in workers]
        try:
            while True:
                for each in hosts:
                    metrics.quarantined.labels(each.host.name).set(len(each.quarantine))
                metrics.partitions.set(sum(len(table.keys.keys) for table in self._tables if table.keys.found.is_set()))
                metrics.freshness.clear()
                for table in self._tables:
                    for source, age in table.freshness.ages.items():
                        metrics.freshness.labels(table.table.label, source).set(age)
                await asyncio.sleep(1.0)
        finally:
            for each in hosts:
                metrics.quarantined.labels(each.host.name).set(0)
            metrics.partitions.set(0)
            metrics.freshness.clear()
