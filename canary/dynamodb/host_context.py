"""The objects that one canary host needs to probe DynamoDB tables, in one container (shell).

:mod:`canary.dynamodb.zone_tables` builds a container for each host.
"""

from dataclasses import dataclass

from canary.client.attempt import HttpClient
from canary.client.clock import Clock
from canary.client.pool import ConnectionPool
from canary.client.resolver import Resolver
from canary.config import CanaryConfig
from canary.dynamodb.extra_probes import CloseWatch, Quarantine
from canary.dynamodb.history import WriteHistory
from canary.dynamodb.store import ProbedTable
from canary.reporting.recorder import Recorder
from canary.schedule.plan import Host
from canary.self_check.selfcheck import SelfCheckRunner


@dataclass(frozen=True, slots=True)
class HostContext:
    """The shared objects of one canary host.

    * ``all_hosts``: every canary host of the region, including this one.
    * ``history``: this host's writes, against which its reads are checked.
    * ``tables``: the DynamoDB tables to probe, shared with the process's other hosts.
    * ``recorder``: counts each probe result.
    * ``quarantine``: schedules repeats of the table probes that failed on this host.
    * ``close_watch``: schedules frequent table probes for about a minute after a failure in any zone.
    * ``selfcheck``: tests this host's own network and clock, to decide if its results can be trusted.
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
    recorder: Recorder
    quarantine: Quarantine
    close_watch: CloseWatch
    selfcheck: SelfCheckRunner
