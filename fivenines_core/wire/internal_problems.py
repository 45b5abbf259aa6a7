"""Define the internal problems of fivenines, which its components report and the alarm engine announces (pure)."""

from dataclasses import dataclass
from enum import StrEnum

from fivenines_core.wire.traffic import TrafficSource

INTERNAL_PROBLEMS_PATH = "/v1/troubles"
UNREADABLE_SECONDS = 120.0
"""A collector reports ``counters_unreadable`` once it has failed to read a server or a log for this long."""
SILENT_SECONDS = 10.0
"""``name_servers_silent`` is reported after this long, so that the restart of a name server gets no ticket."""
_OF_SERVERS = "service "
_OF_CLIENTS = "clients of "


class InternalProblemKind(StrEnum):
    """The cause of an internal problem, and the ``reason`` of its incident."""

    CANNOT_STORE = "cannot_store"
    DISK_NEARLY_FULL = "disk_nearly_full"
    OUT_OF_FILES = "out_of_files"
    OVERLOADED = "overloaded"
    NAME_SERVERS_SILENT = "name_servers_silent"
    DISCOVERY_FAILED = "discovery_failed"
    HOSTS_NOT_WATCHED = "hosts_not_watched"
    BACKUP_FAILED = "backup_failed"
    EVALUATION_FAILED = "evaluation_failed"
    ENGINE_NAME_TAKEN = "engine_name_taken"
    COMPONENT_FAILED = "component_failed"
    REPLICAS_INDISTINCT = "replicas_indistinct"
    COUNTERS_UNREADABLE = "counters_unreadable"
    FAILURES_COUNT_AS_GOOD = "failures_count_as_good"
    RELOAD_REJECTED = "reload_rejected"
    TOKENS_UNUSABLE = "tokens_unusable"
    DESTINATION_UNUSABLE = "destination_unusable"
    SUBSCRIBER_MAIL_FAILED = "subscriber_mail_failed"
    REPORT_REFUSED = "report_refused"
    REPORT_NOT_MADE = "report_not_made"
    DATA_DAMAGED = "data_damaged"
    STATE_LOST = "state_lost"

    @property
    def is_event(self) -> bool:
        """True for something that happened once, rather than a condition that lasts until it is cleared."""
        return self in (InternalProblemKind.DATA_DAMAGED, InternalProblemKind.STATE_LOST)

    @property
    def notifies_each_report(self) -> bool:
        """True if a further report is news although the ticket is open, as when another service is unwatched."""
        lasting = (
            InternalProblemKind.COUNTERS_UNREADABLE,
            InternalProblemKind.RELOAD_REJECTED,
            InternalProblemKind.REPORT_REFUSED,
        )
        return self.is_event or self in lasting


@dataclass(frozen=True, slots=True)
class InternalProblem:
    """A component's report on one kind of problem. ``since`` is in UTC; ``detail`` is one line without secrets.

    ``is_over`` says that the component has seen the thing work, which is more than having reported nothing.
    ``may_have_moved`` is set for a pushed log, whose shipper may have turned to another collector.
    """

    kind: InternalProblemKind
    component: str
    detail: str
    since: float
    is_over: bool = False
    may_have_moved: bool = False

    @property
    def unreadable_service(self) -> str | None:
        """The service whose counters or logs cannot be read, if that is the problem.

        A report has the service only within its :func:`service_component`.
        """
        if self.kind is not InternalProblemKind.COUNTERS_UNREADABLE:
            return None
        return self.component.removeprefix(_OF_SERVERS).removeprefix(_OF_CLIENTS)


def service_component(service: str, source: TrafficSource = "servers") -> str:
    """Return the component name under which a problem with a service's servers, or clients, is reported."""
    return _OF_SERVERS + service if source == "servers" else _OF_CLIENTS + service
