"""Run the hosts of one canary process, and change their settings (shell)."""

import asyncio
from dataclasses import replace

from canary.client.clock import Clock
from canary.client.path import PathMap
from canary.config import CanaryConfig
from canary.running import dynamodb_wiring
from canary.running.host import CanaryHost, Surroundings
from canary.self_check.selfcheck import LagTicker


class Zone:
    """The hosts of one zone. Raises ``ValueError`` or ``OSError`` for settings that cannot be used on this machine."""

    def __init__(self, config: CanaryConfig, zone: str, surroundings: Surroundings) -> None:
        self._config = config
        self._surroundings = surroundings
        self._metrics = surroundings.metrics
        self._lag_ticker = LagTicker()
        self._tables = self._build_tables(config)
        self._tables_changed = asyncio.Event()
        self._paths = paths = PathMap(config)
        self.hosts = [
            CanaryHost(config, host, surroundings, paths, self._lag_ticker)
            for host in surroundings.all_hosts
            if host.zone == zone
        ]
        self._metrics.loop_lag.set_function(self._lag_ticker.recent_seconds)
        self._metrics.export_confirmation_counts([host.confirmer.counts for host in self.hosts])

    async def run(self) -> None:
        """Run all hosts until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._lag_ticker.run())
            for host in self.hosts:
                group.create_task(host.run())
            while True:
                probing = group.create_task(self._probe_tables(self._tables))
                await self._tables_changed.wait()
                probing.cancel()
                await asyncio.wait([probing])
                self._tables_changed.clear()

    def apply(self, config: CanaryConfig) -> None:
        """Switch to other checks and tables. The probes of tables start anew only if their settings differ.

        Raises ``ValueError`` or ``OSError``, and changes nothing, if this machine lacks something that one needs.
        """
        tables = self._tables if self._tables and self._tables.is_current(config) else self._build_tables(config)
        paths = PathMap(config)
        paths.continue_from(self._paths)
        for host in self.hosts:
            host.apply(config, paths)
        if tables is not self._tables:
            self._tables_changed.set()
        self._config, self._tables, self._paths = config, tables, paths
        self._metrics.retain({target.name for targets in (config.checks, config.endpoints) for target in targets})

    def not_ready_reason(self) -> str | None:
        """Return the reason that the zone is not ready yet, or None if it is."""
        if self._tables and (reason := self._tables.not_ready_reason()):
            return reason
        silent = [host.host.name for host in self.hosts if not host.reporter.acknowledged.is_set()]
        return f"no batch has been acknowledged yet from {', '.join(silent)}" if silent else None

    async def wait_until_ready(self) -> None:
        """Wait until every table's partition keys are known and a batch of every host is acknowledged."""
        if self._tables:
            await self._tables.wait_until_ready()
        for host in self.hosts:
            await host.reporter.acknowledged.wait()

    def close(self) -> None:
        """Close the sockets that no task owns."""
        for host in self.hosts:
            host.close()

    def _build_tables(self, config: CanaryConfig) -> dynamodb_wiring.ZoneTables | None:
        if not config.endpoints:
            return None
        clock = Clock(utc_now=self._surroundings.utc_now)
        return dynamodb_wiring.zone_tables_class()(config, self._surroundings.all_hosts, self._metrics, clock)

    async def _probe_tables(self, tables: dynamodb_wiring.ZoneTables | None) -> None:
        if tables:
            await tables.run(self.hosts, on_probing=self._report_absence)
        else:
            self._report_absence()

    def _report_absence(self) -> None:
        """Count the probes that were missed while the process was down as unobserved, so that the gap shows."""
        for host in self.hosts:
            host.transport.report_absence(self._config, host.host, len(self._surroundings.all_hosts), host.clock.wall())
            # This method runs again when the tables change, and must not report the same gap twice.
            host.transport = replace(host.transport, reported_until=None)
