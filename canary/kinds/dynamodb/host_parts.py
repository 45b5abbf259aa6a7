"""The objects that one canary host needs to send probes and report their results, in one container (shell).

A canary host is one independent sender of probes within a canary process. :mod:`canary.process` builds a container for
each host and passes it to :class:`canary.worker.Worker` and to the DynamoDB probes.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from canary.client.attempt import HttpClient
from canary.client.clock import Clock
from canary.client.network import Network
from canary.client.pool import ConnectionPool
from canary.client.resolver import Resolver
from canary.config import CanaryConfig
from canary.kinds.dynamodb.history import WriteHistory
from canary.kinds.dynamodb.store import ProbedTable
from canary.reporting.confirmation_requests import ConfirmationSource
from canary.reporting.metrics import Metrics
from canary.reporting.recorder import Recorder
from canary.reporting.reporter import Reporter
from canary.reporting.transport_setup import ResultTransport
from canary.schedule.check_retries import CheckRetries
from canary.schedule.extra_probes import CloseWatch, Confirmer, Quarantine
from canary.schedule.known_checks import KnownChecks
from canary.schedule.plan import Host
from canary.self_check.selfcheck import SelfCheckRunner


@dataclass(frozen=True, slots=True)
class HostComponents:
    """The components of one canary host.

    * ``all_hosts``: every canary host of the region, including this one.
    * ``history``: this host's writes, against which its reads are checked.
    * ``tables``: the DynamoDB tables to probe, shared with the process's other hosts.
    * ``network``: applies the network faults that a drill injects.
    * ``recorder``: counts each probe result.
    * ``quarantine``: schedules repeats of the table probes that failed on this host.
    * ``confirmation_sources``: receive the collectors' requests to repeat a probe that failed in another zone.
    * ``confirmer``: decides which of those requests to act on.
    * ``close_watch``: schedules frequent table probes for about a minute after a failure in any zone.
    * ``retries``: schedules the extra requests of generic checks (HTTP, TCP and so on).
    * ``known_checks``: remembers the checks between runs, to tell which are new or changed.
    * ``transport``: the queue of unsent results and the connections to the collectors.
    * ``reporter``: sends the counted results through ``transport``.
    * ``selfcheck``: tests this host's own network and clock, to decide if its results can be trusted.
    * ``metrics``: the Prometheus metrics, shared with the process's other hosts.
    """

    config: CanaryConfig
    host: Host
    all_hosts: tuple[Host, ...]
    history: WriteHistory
    resolver: Resolver
    pool: ConnectionPool
    client: HttpClient
    clock: Clock
    tables: tuple[ProbedTable, ...]
    network: Network
    recorder: Recorder
    quarantine: Quarantine
    confirmer: Confirmer
    close_watch: CloseWatch
    retries: CheckRetries
    known_checks: KnownChecks
    confirmation_sources: Sequence[ConfirmationSource]
    transport: ResultTransport
    reporter: Reporter
    selfcheck: SelfCheckRunner
    metrics: Metrics
