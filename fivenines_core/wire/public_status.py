"""The content of the public status page, as served by ``GET /v1/status-page`` and ``/status/summary.json`` (pure).

Customers can read every field. Nothing else leaves the alarm engine for the status page, so a new field here is a
decision to publish it. Times are in UTC; dates are in the summary's ``time_zone``.
"""

import datetime as dt
from collections.abc import Iterable
from datetime import date, datetime
from typing import Literal

import msgspec

State = Literal["disrupted", "degraded", "no_data", "maintenance", "operational"]
STATES_WORST_FIRST: tuple[State, ...] = ("disrupted", "degraded", "no_data", "maintenance", "operational")
DayState = Literal[State, "not_counted"]
"""A day is ``not_counted`` if the customer's contract has counted none of it."""
IncidentState = Literal["ongoing", "resolved", "closed"]
"""``closed`` is an end without a sign of recovery."""
LimitedTo = Literal["some_customers", "some_requests"]
MaintenanceState = Literal["scheduled", "in_progress", "completed", "cancelled"]


class Day(msgspec.Struct, frozen=True, gc=False):
    """One service's calendar day."""

    date: dt.date  # a plain `date` would mean this field
    state: DayState
    availability: float | None
    uptime: float | None = None
    downtime_seconds: float | None = None


class Exclusion(msgspec.Struct, frozen=True, kw_only=True):
    """Downtime that an operator has taken out of a service's figures. ``public_reason`` may be empty."""

    started_at: datetime
    ended_at: datetime
    downtime_seconds: float
    public_reason: str


class RecordedDowntime(msgspec.Struct, frozen=True, kw_only=True):
    """Downtime that an operator has added to a service's figures. ``public_reason`` may be empty."""

    started_at: datetime
    ended_at: datetime
    downtime_seconds: float
    public_reason: str


class CountedOutage(msgspec.Struct, frozen=True, kw_only=True):
    """An outage as the customer's report lists it, with as much of it as counts. It has no end while it lasts.

    If a contract combines several ``services``, it names those that it hit.
    """

    started_at: datetime
    ended_at: datetime | None
    downtime_seconds: float
    is_recorded: bool
    public_reason: str
    services: tuple[str, ...] | msgspec.UnsetType = msgspec.UNSET


class ContractDays(msgspec.Struct, frozen=True):
    """One period of a contract. It may end in the future."""

    first_day: date
    last_day: date


class Service(msgspec.Struct, frozen=True, kw_only=True):
    """A published service. Its figures cover 30 days, or the time from ``watched_since`` if that is set.

    ``availability`` is the share of probes or requests that succeeded; people see it only without ``has_uptime``.
    The downtime leaves out ``planned_downtime_seconds`` for maintenance, and ``excluded_downtime_seconds`` for the
    ``exclusions``. ``recorded_downtime`` is that of all its ``days``. ``has_notice`` is true while a notice names it.
    ``limited_to`` is set while it is degraded because only some of its tenants or routes fail.
    ``period`` is present only if the figures follow a contract's own definition, and they then cover that period.
    ``outages`` is present only for a customer with a contract, and has the latest of its ``days``, newest first.
    ``group`` is the title of its group. It is present only on a main page that shows all services, or names that group.
    """

    name: str
    title: str
    group: str | msgspec.UnsetType = msgspec.UNSET
    state: State = "no_data"
    limited_to: LimitedTo | None = None
    has_notice: bool = False
    has_uptime: bool = False
    uptime: float | None = None
    uptime_estimated: bool = False
    estimated_downtime_seconds: float = 0.0
    has_only_failures: bool = False
    uptime_meets_objective: bool | None = None
    downtime_seconds: float | None = None
    planned_downtime_seconds: float = 0.0
    excluded_downtime_seconds: float = 0.0
    exclusions: tuple[Exclusion, ...] = ()
    recorded_downtime: tuple[RecordedDowntime, ...] = ()
    availability: float | None = None
    meets_objective: bool | None = None
    watched_since: date | None = None
    days: tuple[Day, ...] = ()
    period: ContractDays | msgspec.UnsetType = msgspec.UNSET
    outages: tuple[CountedOutage, ...] | msgspec.UnsetType = msgspec.UNSET


class Outage(msgspec.Struct, frozen=True, kw_only=True):
    """A time in which a service was down, outside of planned maintenance. It has no end or duration while it lasts.

    ``downtime_seconds`` is its recorded downtime so far, which is less than its duration if only a part failed.
    """

    service: str
    started_at: datetime
    ended_at: datetime | None
    duration_seconds: float | None
    downtime_seconds: float | None = None


class Update(msgspec.Struct, frozen=True, kw_only=True):
    """A message from an operator."""

    at: datetime
    text: str


class Incident(msgspec.Struct, frozen=True, kw_only=True):
    """An incident with outages, updates or both; each list is sorted newest first."""

    id: str
    state: IncidentState
    services: tuple[str, ...]
    started_at: datetime
    updated_at: datetime
    outages: tuple[Outage, ...]
    updates: tuple[Update, ...]


class Maintenance(msgspec.Struct, frozen=True, kw_only=True):
    """One maintenance window. ``services`` is empty for work on shared infrastructure, such as a zone."""

    id: str
    state: MaintenanceState
    services: tuple[str, ...]
    starts_at: datetime
    ends_at: datetime
    repeat: str | None
    message: str
    announced_at: datetime
    updated_at: datetime


class Notice(msgspec.Struct, frozen=True, kw_only=True):
    """A message from an operator that belongs to no incident. Without ``services`` it is for the whole page."""

    id: str
    services: tuple[str, ...]
    text: str
    posted_at: datetime
    ended_at: datetime | None


class ReportedLine(msgspec.Struct, frozen=True, kw_only=True):
    """One line of a customer's report. It has no ``verdict`` if too much is unknown, or while a draft is in doubt.

    ``unknown`` has sentences that name the unknown times and their reasons, if those could change the result.
    """

    title: str
    uptime: float | None
    uptime_estimated: bool
    has_only_failures: bool
    downtime_seconds: float | None
    verdict: Literal["met", "missed"] | None
    unknown: tuple[str, ...] = ()


class LastPeriod(msgspec.Struct, frozen=True, kw_only=True):
    """The last finished period of a customer's contract, such as ``2026-12``, with the ``target`` of that time.

    ``reported_at`` is when the report with these figures was sent. Without it they are a draft's, and may change.
    """

    name: str
    title: str
    target: float
    lines: tuple[ReportedLine, ...]
    reported_at: datetime | None = None


class Summary(msgspec.Struct, frozen=True, kw_only=True):
    """The whole page at the time ``at``. The console sets ``title``.

    ``state`` is that of the worst service. The totals are larger than their lists if those were cut off.
    ``target`` is that of the customer's contract. If it is set, it takes the place of every service's objective.
    ``counted_at`` is the time of the oldest counts behind the figures, or null if none have been read.
    ``method`` is present only if the figures follow a contract's own definition, which it puts into words.
    ``combined`` is present only if the contract judges the services together. They then have no verdicts of their own.
    ``last_period`` is present only for a customer with a contract, once a period has finished.
    ``contract_ended_on`` is present after the contract's last day. The services then have no states and no figures.
    """

    title: str = ""
    at: datetime
    counted_at: datetime | None = None
    time_zone: str = "UTC"
    target: float | None = None
    state: State = "no_data"
    services: tuple[Service, ...] = ()
    services_total: int = 0
    incidents: tuple[Incident, ...] = ()
    incidents_total: int = 0
    maintenance: tuple[Maintenance, ...] = ()
    notices: tuple[Notice, ...] = ()
    method: str | msgspec.UnsetType = msgspec.UNSET
    combined: Service | msgspec.UnsetType = msgspec.UNSET
    last_period: LastPeriod | msgspec.UnsetType = msgspec.UNSET
    contract_ended_on: date | msgspec.UnsetType = msgspec.UNSET


def worst_state(services: Iterable[Service]) -> State:
    """Return the state of a page or a group, which is that of its worst service."""
    return min((service.state for service in services), key=STATES_WORST_FIRST.index, default="no_data")
