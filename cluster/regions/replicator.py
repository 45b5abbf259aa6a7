"""Replicate the partitions of global tables that a storage node leads, and export their metrics (shell).

A *channel* is one such partition and one destination region. Each has a task that *ships* (sends) new writes, and is
periodically *scrubbed*: compared with the destination, which is repaired if it differs.
"""

import asyncio
import logging
from collections.abc import Iterator

from prometheus_client import Counter
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from cluster.contract.regions import Regions
from cluster.node.node import StorageNode
from cluster.regions.channel import Channel
from cluster.regions.scrub import Comparison, scrub
from cluster.regions.shipping import Shipping

logger = logging.getLogger("cluster")

LOOK_SECONDS = 0.25
"""How often to check which partitions the node leads."""


class Replicator(Collector):
    """Runs the channels of one storage node. ``scrub_seconds`` is the pause between two scrubs of them all."""

    def __init__(self, node: StorageNode, regions: Regions, scrub_seconds: float) -> None:
        self._node, self._regions, self._scrub_seconds = node, regions, scrub_seconds
        self._shipping: dict[Channel, Shipping] = {}
        self._scrubs: dict[Channel, Comparison] = {}
        self._fully_scrubbed_at: dict[Channel, float] = {}
        registry, labels = node.metrics.registry, ["table", "destination"]
        self._mismatches = Counter(
            "store_region_scrub_mismatch", "items that differed between regions", labels, registry=registry
        )
        self._repaired = Counter(
            "store_region_scrub_repaired", "items that the scrub repaired in another region", labels, registry=registry
        )
        registry.register(self)

    def _channels(self) -> list[Channel]:
        return [
            Channel(self._node, group, replication, destination, self._regions)
            for group in self._node.groups.values()
            if (replication := group.table.replication) is not None and group.serves()
            for destination in replication.others
        ]

    async def run(self) -> None:
        """Start and stop channels as the node gains and loses leadership, until cancelled."""
        running: dict[Channel, asyncio.Task[None]] = {}
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._keep_scrubbing())
            while True:
                channels = self._channels()
                for channel in [channel for channel in running if channel not in channels]:
                    running.pop(channel).cancel()
                    for kept in (self._shipping, self._scrubs, self._fully_scrubbed_at):
                        kept.pop(channel, None)
                for channel in [channel for channel in channels if channel not in running]:
                    self._shipping[channel] = Shipping(channel)
                    # Until the first complete scrub, its age counts from when the channel started.
                    self._fully_scrubbed_at[channel] = self._node.wall_clock()
                    running[channel] = tasks.create_task(self._shipping[channel].run())
                    # Export the counters at zero from the start.
                    for counter in (self._mismatches, self._repaired):
                        counter.labels(channel.group.table.name, channel.destination)
                await asyncio.sleep(LOOK_SECONDS)

    async def _keep_scrubbing(self) -> None:
        while True:
            await asyncio.sleep(self._scrub_seconds)
            await self.scrub()

    async def scrub(self) -> list[Comparison]:
        """Scrub every channel now."""
        return [self._record(channel, await scrub(channel)) for channel in self._channels()]

    def _record(self, channel: Channel, found: Comparison) -> Comparison:
        self._mismatches.labels(found.table, found.destination).inc(found.mismatches)
        self._repaired.labels(found.table, found.destination).inc(found.repaired)
        if found.mismatches:
            logger.error(
                "%s: %d items of %s differ from %s; %d were repaired there",
                self._node.name, found.mismatches, channel.group.name, channel.destination, found.repaired,
            )  # fmt: skip
        if channel in self._shipping:  # leadership may have been lost during the scrub
            self._scrubs[channel] = found
            if found.problem is None:
                self._fully_scrubbed_at[channel] = found.at
        return found

    def scrubs(self) -> list[Comparison]:
        """Return the latest scrub of each channel."""
        return list(self._scrubs.values())

    def describe(self) -> Iterator[Metric]:
        """List the metrics, so that a scrape can select them by name."""
        return self.collect()

    def collect(self) -> Iterator[Metric]:
        """Yield the gauges of each channel."""
        labels = ["table", "partition", "destination"]
        lag = GaugeMetricFamily("store_replication_lag_seconds", "age of the oldest unshipped write", labels=labels)
        backlog = GaugeMetricFamily("store_replication_backlog_items", "items with unshipped writes", labels=labels)
        age = GaugeMetricFamily(
            "store_region_scrub_age_seconds", "time since the last complete scrub, or since the election", labels=labels
        )
        for channel, shipping in self._shipping.items():
            lag.add_metric(channel.labels, round(shipping.lag_seconds(), 3))
            backlog.add_metric(channel.labels, shipping.backlog)
            age.add_metric(
                channel.labels, round(max(0.0, self._node.wall_clock() - self._fully_scrubbed_at[channel]), 3)
            )
        yield from (lag, backlog, age)
