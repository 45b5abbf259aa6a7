"""The parts of a service, such as its tenants, from ``GET /v1/services/NAME/parts`` (pure)."""

import msgspec

from fivenines_core.wire.progress import UnknownTime


class Part(msgspec.Struct, frozen=True, kw_only=True):
    """A tenant or a route, as its ``label`` says. Its figures cover 30 days, and mean the same as a ``Service``'s.

    ``requests`` and ``failed_requests`` are as the source with the most failures counted them. Requests that were
    excluded from the ledger are left out.
    """

    service: str
    label: str
    part: str
    objective: float
    uptime: float | None = None
    uptime_verdict: str | None = None
    downtime_seconds: float | None = None
    downtime_allowed_seconds: float | None = None
    downtime_budget_remaining: float | None = None
    watched_seconds: float = 0.0
    planned_seconds: float = 0.0
    planned_downtime_seconds: float = 0.0
    excluded_downtime_seconds: float = 0.0
    uptime_estimated: bool = False
    requests: int = 0
    failed_requests: int = 0
    estimated_downtime_seconds: float = 0.0
    has_only_failures: bool = False
    most_downtime_seconds: float | None = None
    unknown: tuple[UnknownTime, ...] = ()
    """Only the longest of its unknown times."""
    restart_seconds: float = 0.0

    @property
    def is_below_objective(self) -> bool:
        """True if its uptime is known and lower than the objective."""
        return self.uptime is not None and self.uptime < self.objective


class PartOutage(msgspec.Struct, frozen=True, kw_only=True):
    """An outage as one part had it. ``kind`` is ``outage``, ``blip``, ``estimated``, or ``recorded`` by an operator."""

    kind: str
    began_at: float
    ended_at: float
    downtime_seconds: float
    incident: str | None = None
    summary: str = ""
    is_ongoing: bool = False
    seen_by: tuple[str, ...] = ()
    estimated_downtime_seconds: float = 0.0
    failed_requests: int = 0
    public_reason: str = ""


class PartWithOutages(Part, frozen=True, kw_only=True):
    """A ``Part`` with its newest 100 ``outages``.

    They add up to its downtime with ``earlier_seconds``, of older outages, and ``scattered_seconds``, of other failures.
    The outages are as of ``at``, and the requests and scattered failures as of ``counted_at``.
    ``budget_spent_seconds`` is as in ``ServiceDetail``. ``counted_by`` has ``servers``, ``clients`` or both.
    ``request_fault`` says how its requests fare now: ``failing``, ``degraded``, ``unknown``, or null without a fault.
    """

    at: float
    counted_at: float
    time_zone: str = "UTC"
    outages: list[PartOutage] = []
    earlier_seconds: float = 0.0
    scattered_seconds: float = 0.0
    counted_by: list[str] = []
    budget_spent_seconds: list[float | None] = []
    request_fault: str | None = None


class Parts(msgspec.Struct, frozen=True, kw_only=True):
    """A page of a service's parts, worst first. ``label`` is empty if the service has no ``part`` setting.

    * ``computed_at``: the time of the figures; null while there are none yet. ``problem`` says why they are not renewed.
    * ``counts``: all parts but ``other``, by ``uptime_verdict``. ``summary`` says it in a sentence, with the worst.
    * ``total``: the parts that match the query.
    * ``overflowing``: the sources that have reached ``parts_max``. ``warning`` gives the remedy.
    * ``locked_out``: the parts whose requests are refused now, as a page or a ticket says. They are listed first.
    """

    at: float
    service: str
    label: str = ""
    computed_at: float | None = None
    problem: str | None = None
    counts: dict[str, int] = {}
    summary: str = ""
    total: int = 0
    parts: list[Part] = []
    overflowing: list[str] = []
    warning: str | None = None
    locked_out: list[str] = []

    @property
    def is_being_computed(self) -> bool:
        """True if the first figures are on their way."""
        return bool(self.label) and self.computed_at is None and self.problem is None
