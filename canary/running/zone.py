"""Run the hosts of one canary process with the DynamoDB tables that they share, and change their settings (shell)."""

import asyncio
import random
from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from canary.client.attempt import HttpClient
from canary.client.clock import Clock
from canary.client.path import PathMap
from canary.client.tls import tls_context
from canary.config import CanaryConfig
from canary.config.tables import tables
from canary.dynamodb.replication_lag import exchange_heartbeats
from canary.dynamodb.sdk_stream import SdkStream
from canary.dynamodb.store import ProbedTable, build_probed_table
from canary.dynamodb.worker import TableWorker
from canary.running.host import CanaryHost, Surroundings
from canary.self_check.selfcheck import LagTicker
from fivenines_core.io.restarts import keep_running


class Zone:
    """The hosts of one zone. Raises ``ValueError`` or ``OSError`` for settings that cannot be used on this machine."""

    def __init__(self, config: CanaryConfig, zone: str, surroundings: Surroundings) -> None:
        self._config = config
        self._surroundings = surroundings
        self._metrics = surroundings.metrics
        self._lag_ticker = LagTicker()
        self._clients: list[HttpClient] = []
        """The clients of all hosts, any of which may be used to discover partition keys."""
        self._tables = self._build_tables(config)
        self._tables_changed = asyncio.Event()
        self._paths = paths = PathMap(config)
        self.hosts = [
            CanaryHost(config, host, surroundings, paths, self._lag_ticker)
            for host in surroundings.all_hosts
            if host.zone == zone
        ]
        self._table_workers = self._build_table_workers()
        self._metrics.export_confirmation_counts([host.confirmer.counts for host in self.hosts])

    async def run(self) -> None:
        """Run all hosts until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._lag_ticker.run())
            for host in self.hosts:
                group.create_task(host.run())
            group.create_task(keep_running("metrics of the canary", self._update_gauges))
            while True:
                probing = group.create_task(self._probe_tables(self._tables, self._table_workers))
                await self._tables_changed.wait()
                for host in self.hosts:
                    host.tables = None  # so that no confirmation starts in a worker that is stopping
                probing.cancel()
                await asyncio.wait([probing])
                self._tables_changed.clear()
                for worker in self._table_workers:
                    worker.close()
                self._table_workers = self._build_table_workers()

    def apply(self, config: CanaryConfig) -> None:
        """Switch to other checks and tables. The probes of tables start anew only if their settings differ.

        Raises ``ValueError`` or ``OSError``, and changes nothing, if this machine lacks something that one needs.
        """
        is_same = _table_settings(config) == _table_settings(self._config)
        probed_tables, paths = self._tables if is_same else self._build_tables(config), PathMap(config)
        paths.continue_from(self._paths)
        for host in self.hosts:
            host.apply(config, paths)
        self._config, self._tables, self._paths = config, probed_tables, paths
        self._metrics.retain({target.name for targets in (config.checks, config.endpoints) for target in targets})
        if not is_same:
            self._tables_changed.set()

    def not_ready_reason(self) -> str | None:
        """Return the reason that the zone is not ready yet, or None if it is."""
        unknown = [f"{s.table.label}: {s.keys.problem}" for s in self._tables if not s.keys.found.is_set()]
        if unknown:
            return f"no keys planned: the target does not answer yet ({'; '.join(unknown)})"
        silent = [host.host.name for host in self.hosts if not host.reporter.acknowledged.is_set()]
        return f"no batch acknowledged yet of {', '.join(silent)}" if silent else None

    async def wait_until_ready(self) -> None:
        """Wait until every table's partition keys are known and a batch of every host is acknowledged."""
        for probed_table in self._tables:
            await probed_table.keys.found.wait()
        for host in self.hosts:
            await host.reporter.acknowledged.wait()

    def close(self) -> None:
        """Close the sockets that no task owns."""
        for host in self.hosts:
            host.close()
        for worker in self._table_workers:
            worker.close()

    def _build_tables(self, config: CanaryConfig) -> tuple[ProbedTable, ...]:
        clock = Clock(utc_now=self._surroundings.utc_now)
        if config.endpoints and config.ca_file:
            tls_context(str(config.ca_file))  # fail now, not when the workers are replaced
        return tuple(build_probed_table(table, config, self._clients, clock) for table in tables(config))

    def _build_table_workers(self) -> list[TableWorker]:
        workers = [host.build_table_worker(self._config, self._tables) for host in self.hosts if self._tables]
        self._clients[:] = [worker.components.client for worker in workers]
        return workers

    async def _probe_tables(self, probed_tables: Sequence[ProbedTable], workers: Sequence[TableWorker]) -> None:
        async with asyncio.TaskGroup() as group:
            for probed_table in probed_tables:
                label = probed_table.table.label
                group.create_task(keep_running(f"key discovery of {label}", probed_table.keys.run))
                if probed_table.table.other_regions:
                    exchange = partial(exchange_heartbeats, workers[0].components, probed_table)
                    group.create_task(keep_running(f"heartbeats of {label}", exchange))
                if probed_table.credentials is not None:
                    renew = partial(probed_table.credentials.keep_updated, probed_table.signer)
                    group.create_task(keep_running(f"key renewal of {label}", renew))
            if workers:
                stream = SdkStream(workers[0].components, seed=random.getrandbits(64))
                group.create_task(keep_running("SDK calls of the canary", stream.run))
            for worker in workers:
                group.create_task(keep_running(f"table probes of {worker.components.host.name}", worker.run))
            for probed_table in probed_tables:
                await probed_table.keys.planned.wait()
            self._report_absence()

    def _report_absence(self) -> None:
        """Count the probes that were missed while the process was down as unobserved, so that the gap shows."""
        for host in self.hosts:
            host.transport.report_absence(self._config, host.host, len(self._surroundings.all_hosts), host.clock.wall())
            host.transport = replace(host.transport, reported_until=None)

    async def _update_gauges(self) -> None:
        """Update the Prometheus gauges every second."""
        metrics = self._metrics
        while True:
            for host in self.hosts:
                name = host.host.name
                metrics.queue.labels(name).set(len(host.transport.spool))
                metrics.in_doubt.labels(name).set(host.transport.spool.in_doubt)
                metrics.quarantined.labels(name).set(len(host.tables.components.quarantine) if host.tables else 0)
                metrics.recused.labels(name).set(host.selfcheck.recused)
            metrics.partitions.set(sum(len(table.keys.keys) for table in self._tables if table.keys.found.is_set()))
            metrics.freshness.clear()
            for probed_table in self._tables:
                for source, age in probed_table.freshness.ages.items():
                    metrics.freshness.labels(probed_table.table.label, source).set(age)
            metrics.loop_lag.set(self._lag_ticker.worst_ms("metrics") / 1000)
            await asyncio.sleep(1.0)


def _table_settings(config: CanaryConfig) -> object:
    return config.model_dump(exclude={"checks"}) if config.endpoints else None
