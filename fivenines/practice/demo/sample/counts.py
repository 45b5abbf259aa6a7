"""Make up the counts of probes and requests in the sample history, at the rates of the running demo (pure).

The collector and the alarm engine each compute them, and get the same numbers.
"""

from collections.abc import Iterator
from itertools import product

import numpy as np
from msgspec import structs

from fivenines.config import Config
from fivenines.practice.demo.sample.story import SAMPLE_SECONDS, SampleOutage, sample_outages
from fivenines.practice.demo.shop.faults import BROKEN_TENANT, DROPPED_ONE_IN
from fivenines.practice.demo.shop.names import SERVICE, SERVICES, TENANTS
from fivenines_core.model.resources import owner_of
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source
from fivenines_core.wire.interval import INTERVAL_SECONDS, MINUTES_PER_INTERVAL, intervals_between
from fivenines_core.wire.part import Part
from fivenines_core.wire.series import Reading, Series

HOST = "sample"
STORE_OPERATIONS = (OperationClass.STRONG_READ, OperationClass.WRITE)
COUNTING_SOURCES = (Source.SERVER, Source.CUSTOMER)
BACKGROUND_SHARE = 0.000002
"""The share of requests that the network loses outside outages."""
FAILOVER_SHARE = 0.025
"""The share of a table's requests that fail during the loss of a zone, until other replicas have taken over."""


class SampleCounts:
    """The counts of the sample history, which ends at ``until``.

    ``starts`` has the start of each interval. ``attempts[s]`` is the number of attempts of ``series[s]``, which is the
    same in every interval. ``failed[i, s]`` says how many of them failed in the interval that begins at ``starts[i]``.
    """

    def __init__(self, config: Config, until: int) -> None:
        rates = dict(_store_rates(config)) | dict(_shop_rates(config))
        self.series = list(rates)
        self.starts = range(until - SAMPLE_SECONDS, until, INTERVAL_SECONDS)
        self.outages = sample_outages(config, until)
        self.attempts: Ints = np.array([round(rate * INTERVAL_SECONDS) for rate in rates.values()])
        failed = self._background_errors() + sum(map(self.failed_in, self.outages))
        self.failed: Ints = np.minimum(failed, self.attempts)

    def failed_in(self, outage: SampleOutage) -> Ints:
        """Return the part of ``failed`` that is due to one outage."""
        starts = np.array(self.starts)
        overlap_seconds = np.minimum(starts + INTERVAL_SECONDS, outage.end) - np.maximum(starts, outage.start)
        shares = np.array([_failed_share(outage, series) for series in self.series])
        failed = np.outer(overlap_seconds.clip(min=0) / INTERVAL_SECONDS, self.attempts * shares)
        return failed.round().astype(np.int64)

    def minutes_around_outages(self) -> Iterator[Reading]:
        """Yield each series' counts for every minute of the intervals that any outage touches."""
        touched = {start for outage in self.outages for start in intervals_between(outage.start, outage.end)}
        for start in sorted(touched):
            for minute in range(start, start + INTERVAL_SECONDS, 60):
                for series, attempts in zip(self.series, self.attempts.tolist(), strict=True):
                    seconds = sum(_downtime_in_minute(outage, series, minute) for outage in self.outages)
                    failed = round(attempts * seconds / INTERVAL_SECONDS)
                    counts = {Outcome.SUCCESS: attempts // MINUTES_PER_INTERVAL - failed, Outcome.SERVER_FAULT: failed}
                    yield Reading(series=series, at=minute + 59, counts=counts, covered_seconds=60)

    def _background_errors(self) -> Ints:
        is_affected = np.array([_has_background_errors(series) for series in self.series])
        expected = np.where(is_affected, BACKGROUND_SHARE * self.attempts, 0)
        return np.random.default_rng(0).poisson(expected, (len(self.starts), len(self.series)))


def _store_rates(config: Config) -> Iterator[tuple[Series, float]]:
    """Yield each series of the store with its attempts per second."""
    cells = list(product(config.canary.zones, config.cluster.endpoints, STORE_OPERATIONS))
    for zone, endpoint, operation in cells:
        rate = config.cfa.inventory.store_probes_per_second / len(cells)
        yield structs.replace(_probes(config.canary.table, zone, endpoint, operation), address_zone=zone), rate
    uses = list(product(config.traffic.tables, STORE_OPERATIONS))
    for vantage, (table, operation) in product(COUNTING_SOURCES, uses):
        yield _requests(table, vantage, operation), config.traffic.requests_per_second / len(uses)


def _shop_rates(config: Config) -> Iterator[tuple[Series, float]]:
    """Yield each series of the shop and its search with its attempts per second."""
    for name, zone in product(SERVICES, config.canary.zones):
        service = config.cfa.inventory.services[name]
        (check,) = service.checks
        yield _probes(name, zone, check, OperationClass.CHECK), service.probes_per_second / len(config.canary.zones)
    for vantage, tenant in product(COUNTING_SOURCES, TENANTS):
        yield _requests(str(Part(SERVICE, tenant)), vantage, OperationClass.CHECK), TENANTS[tenant]


def _probes(table: str, zone: str, endpoint: str, operation: OperationClass) -> Series:
    return Series(
        source=Source.CANARY,
        host=f"{zone}-{HOST}",
        zone=zone,
        operation=operation,
        resource=table,
        check=endpoint,
        connection=Connection.FRESH,
    )


def _requests(table: str, vantage: Source, operation: OperationClass) -> Series:
    return Series(source=vantage, host=HOST, zone="", operation=operation, resource=table)


def _has_background_errors(series: Series) -> bool:
    """Return whether a series has rare failures outside outages, as the shop's clients and the store's probes do.

    Checks have none, because the alarm engine's record would need a matching blip for each.
    """
    if owner_of(series.resource) in SERVICES:
        return series.source is Source.CUSTOMER
    return series.source is Source.CANARY


def _downtime_in_minute(outage: SampleOutage, series: Series, minute: int) -> float:
    overlap_seconds = min(minute + 60, outage.end) - max(minute, outage.start)
    return overlap_seconds * _failed_share(outage, series) if overlap_seconds > 0 else 0.0


def _failed_share(outage: SampleOutage, series: Series) -> float:
    """Return the share of a series' attempts that fail during an outage."""
    owner = owner_of(series.resource)
    is_store = owner not in SERVICES
    is_probe = series.source is Source.CANARY
    match outage.kind:
        case "zone" if is_store and series.zone == outage.zone:
            return 1.0
        case "zone" if is_store and not is_probe:
            return FAILOVER_SHARE
        case "tenant" if series.resource == str(Part(SERVICE, BROKEN_TENANT)):
            return 1.0
        case "balancer" if owner == SERVICE and series.source is Source.CUSTOMER:
            return 1 / DROPPED_ONE_IN
        case "deployment" | "search" if owner == outage.service and is_probe:
            return 1.0
    return 0.0
