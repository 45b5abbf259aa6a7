"""The bundle of components that one canary host's probes use, built by :mod:`canary.process` (shell)."""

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
from canary.schedule.extra_probes import CloseWatch, Confirmer, Quarantine
from canary.schedule.plan import Host
from canary.schedule.rechecks import Rechecks
from canary.self_check.selfcheck import SelfCheckRunner


@dataclass(frozen=True, slots=True)
class HostComponents:
    """The components of one canary host. ``metrics`` and ``stores`` are shared with the process's other hosts.

    ``everyone`` lists all hosts of the region, ``asker`` is the HTTP client, and ``way`` is the transport to the
    collectors.
    """

    config: CanaryConfig
    host: Host
    everyone: tuple[Host, ...]
    history: WriteHistory
    resolver: Resolver
    pool: ConnectionPool
    asker: HttpClient
    clock: Clock
    stores: tuple[ProbedTable, ...]
    network: Network
    recorder: Recorder
    quarantine: Quarantine
    confirmer: Confirmer
    close_watch: CloseWatch
    rechecks: Rechecks
    confirmations: Sequence[ConfirmationSource]
    way: ResultTransport
    reporter: Reporter
    selfcheck: SelfCheckRunner
    metrics: Metrics
