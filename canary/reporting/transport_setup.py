"""Build a canary host's link to the collectors from the configuration: HTTP or JetStream, and the spool (shell)."""

import logging
import random
import ssl
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from canary.config import CanaryConfig
from canary.reporting.absence import missed_probes
from canary.reporting.backlog import BoundBatch, MemoryStorage, SpoolStorage
from canary.reporting.confirmation_requests import ConfirmationSource, HttpConfirmationSource
from canary.reporting.counts import BatchContent
from canary.reporting.http import HttpTransport
from canary.reporting.spool import Spool
from canary.reporting.spool_files import DiskStorage
from canary.reporting.transport import Transport
from canary.schedule.plan import Host
from fivenines_core.io.client_tls import collector_tls
from fivenines_core.io.full_disk import unless_disk_full
lazy from canary.reporting.jetstream import JetStreamConfirmationSource, JetStreamTransport

logger = logging.getLogger("canary")

type Secret = Callable[[], str | None]
"""A callable that returns a secret file's current contents."""


@dataclass(frozen=True, slots=True)
class ResultTransport:
    """A host's spool and its transports to the collectors.

    ``reported_until`` is the UTC time up to which earlier runs of the host have reported everything. It is None on the
    host's first run.
    """

    spool: Spool
    transports: Sequence[Transport]
    reported_until: float | None

    def report_absence(self, config: CanaryConfig, host: Host, host_count: int, now: float) -> None:
        """Report the probes planned between the previous run and ``now`` as unobserved. Call it when probing begins.

        The previous run's last ``deadline_seconds`` are included, to cover the probes in flight when it ended.
        """
        if self.reported_until is None:
            return
        missed = missed_probes(config, host, host_count, since=self.reported_until - config.deadline_seconds, until=now)
        if missed:
            count = sum(row.count for row in missed)
            logger.info("%s has been off since %.0f and missed %d probes", host.name, self.reported_until, count)
            self.spool.add(BatchContent(unobserved=missed), None, now)


def new_boot_id() -> str:
    """Return a unique id for one run of a host."""
    return f"{int(time.time() * 1000):x}-{random.getrandbits(32):08x}"


def build_result_transport(config: CanaryConfig, host: Host, boot: str, token: Secret) -> ResultTransport:
    """Build the host's spool, and its transports to the configured collectors."""
    return spool_for(config, host, boot, build_transports(config, token, host.rank))


def spool_for(config: CanaryConfig, host: Host, boot: str, host_transports: Sequence[Transport]) -> ResultTransport:
    """Build the host's spool for these transports. Raises ``OSError`` if its folder is unusable.

    ``boot`` is the id of this process run.
    """
    names = [transport.name for transport in host_transports]
    storage: SpoolStorage = MemoryStorage()
    earlier: Sequence[BoundBatch] = ()
    reported_until = None
    if config.spool.dir is not None:
        folder = config.spool.dir / host.name
        with unless_disk_full(f"a new spool in {folder}, so results wait in memory until the next start"):
            storage = disk = DiskStorage(folder, max_bytes=config.spool.max_bytes, fsync=config.spool.fsync)
            earlier, reported_until = disk.earlier, disk.last_at
    doubt = config.spool.doubt_seconds
    spool = Spool(host.name, host.zone, boot, names, storage=storage, earlier=earlier, doubt_seconds=doubt)
    return ResultTransport(spool, host_transports, reported_until)


def build_transports(config: CanaryConfig, token: Secret, rank: int) -> list[Transport]:
    """Return the host's transports, preferred first. Hosts prefer different collectors, to spread the load.

    Raises ``ValueError`` when JetStream is configured and its client is not installed.
    """
    if config.jetstream is not None:
        return [JetStreamTransport(config.jetstream)]
    urls = config.collectors
    first = rank % len(urls)
    tls = _tls(config)
    return [HttpTransport(url, token, tls) for url in (*urls[first:], *urls[:first])]


def confirmation_sources(config: CanaryConfig, token: Secret) -> list[ConfirmationSource]:
    """Return the sources of requests to confirm other zones' failures, or none if the budget for that is 0."""
    if not config.confirm_probes_per_minute:
        return []
    if config.jetstream is not None:
        return [JetStreamConfirmationSource(config.jetstream)]
    tls = _tls(config)
    return [HttpConfirmationSource(url, token, tls) for url in config.collectors]


def _tls(config: CanaryConfig) -> Callable[[], ssl.SSLContext] | None:
    context = collector_tls(config.collector_tls, *config.collectors)
    return (lambda: context) if context else None
