"""The list of customers, and the requests that send or cancel their reports (pure)."""

from typing import Literal

import msgspec

from fivenines_core.wire.part import ServiceOrPart, parse_name
from fivenines_core.wire.progress import UnknownTime

ReportState = Literal["running", "draft", "no_address", "sending", "sent", "refused", "changed", "cancelled"]
"""The state of a customer's report for one period.

* ``running``: the period is not over, or its last counts are not final.
* ``draft``: it waits for an operator. With ``no_address``, the customer has no ``to``.
* ``sending``: it waits for the mail server.
* ``sent``: every address has it. With ``refused``, the mail server has turned an address down for good.
* ``changed``: its figures have changed since it was sent, and sending again makes a correction.
* ``cancelled``: an operator has stopped it before every address had it. If none had, the row's ``sent`` is empty.
"""
SENDABLE: frozenset[ReportState] = frozenset({"draft", "refused", "changed", "cancelled"})


class LongRun(msgspec.Struct, frozen=True):
    """A time in which none of a line's requests succeeded. ``failed_requests`` is None for a whole service."""

    start: float
    end: float
    failed_requests: int | None


class MeasuredLine(msgspec.Struct, frozen=True, kw_only=True):
    """The figures of one of a customer's services or parts. Those that need data are None without any."""

    service: str
    uptime: float | None
    uptime_estimated: bool
    watched_seconds: float
    downtime_seconds: float | None
    planned_downtime_seconds: float
    excluded_downtime_seconds: float
    lacks_requests: bool = False
    """True for a part of which no request was counted. Its name may be misspelt, and any figure is that of the checks."""
    estimated_downtime_seconds: float = 0.0
    failed_requests: int | None = None
    """None for a whole service, whose requests are those of all customers."""
    has_only_failures: bool = False
    requests: int | None = None
    """A part's requests in the period."""
    gaps: tuple[tuple[float, float], ...] = ()
    """The gaps of the service, and those of the part alone, which count as up.

    They are listed only if counting them as downtime could change the verdict or the credit.
    """
    long_gaps: tuple[tuple[float, float], ...] = ()
    """If the gaps could change neither, those that may each be longer than the allowed downtime. They hold nothing back."""
    left_out_gaps: tuple[tuple[float, float], ...] = ()
    """Those of ``gaps`` or ``long_gaps`` in which requests did arrive, but only left-out ones, such as with 403."""
    refused_gaps: tuple[tuple[float, float], ...] = ()
    """The times among ``gaps`` or ``long_gaps`` in which only this part's requests were refused, and none succeeded."""
    uncounted_run: LongRun | None = None
    """The longest run of failures, as a warning under a contract that counts by intervals.

    It is set only if the target is not missed, although all runs together lasted longer than the allowed downtime.
    """
    has_open_run: bool = False
    """True if no request has succeeded since a failure in the period, and more failures could change verdict or credit."""
    most_downtime_seconds: float | None = None
    """The downtime if everything had failed in the ``unknown`` times."""
    unknown: tuple[UnknownTime, ...] = ()
    """The times of which nobody knows whether the service worked, as when it was not watched or a log is missing."""
    is_unknown_decisive: bool = False
    """True if those times could change the verdict or the credit."""

    @property
    def about(self) -> ServiceOrPart:
        """The service or part that one of a row's ``single_lines`` is about."""
        return parse_name(self.service)

    @property
    def single_lines(self) -> tuple[MeasuredLine, ...]:
        """The figures of each service or part that it stands for."""
        return (self,)


class CustomerLine(MeasuredLine, frozen=True, kw_only=True):
    """A line of a contract, with its verdict and its credit. Under a combined contract, the customer has only one.

    ``time_left_seconds`` is negative once the target is missed. ``credit_percent`` is None if the contract has no
    credits. ``credit_is_minimum`` means that the period is not over, that unknown time could earn more, or that
    the line ``has_only_failures``.
    """

    uptime_verdict: Literal["met", "missed", "not_enough_watched"]
    downtime_allowed_seconds: float
    time_left_seconds: float | None
    credit_percent: float | None
    credit_is_minimum: bool
    credit_rests_on_estimate: bool
    credit_days: float | None = None
    """The credit of a contract that pays in days of service. ``credit_percent`` is then None."""
    members: tuple[MeasuredLine, ...] = ()
    """The services and parts that the line combines. Its ``service`` is then their names, joined by `` + ``."""

    @property
    def single_lines(self) -> tuple[MeasuredLine, ...]:
        """Its ``members``, or else the line itself."""
        return self.members or (self,)

    @property
    def credit(self) -> float | None:
        """The credit in the contract's unit, or None if the contract has no credits."""
        return self.credit_percent if self.credit_days is None else self.credit_days


class Silence(msgspec.Struct, frozen=True):
    """A time in which a service had no requests at all. A contract takes it to be up, but a dead server logs nothing."""

    service: str
    start: float
    end: float


class SentVersion(msgspec.Struct, frozen=True, kw_only=True):
    """One report that an operator has released, with the figures that it has. ``by`` is None if it went automatically.

    Each address is ``waiting``, ``delivered``, ``cancelled``, or ``refused`` with the mail server's reason. If its
    mail was under way when it was cancelled, it is ``waiting`` too until the mail server has responded.
    """

    version: int
    is_correction: bool
    released_at: float
    by: str | None
    lines: tuple[CustomerLine, ...]
    waiting: tuple[str, ...] = ()
    delivered: tuple[str, ...] = ()
    refused: dict[str, str] = {}
    cancelled: tuple[str, ...] = ()
    cancelled_by: str | None = None
    cancelled_at: float | None = None

    @property
    def is_withdrawn(self) -> bool:
        """True if it was cancelled before it reached anybody. It then does not count as sent."""
        return bool(self.cancelled) and not self.delivered and not self.waiting


class CustomerRow(msgspec.Struct, frozen=True, kw_only=True):
    """A customer in one period of their contract, which counts from ``start`` to ``end``.

    ``sent`` lists the oldest version first. It and the fields after it come only from a running alarm engine.
    """

    name: str
    title: str
    sla: str
    target: float
    period: str
    start: int
    end: int
    lines: tuple[CustomerLine, ...]
    to: tuple[str, ...] = ()
    sent: tuple[SentVersion, ...] = ()
    state: ReportState | None = None
    page_path: str = ""
    page_url: str = ""
    credit_differs: bool = False
    """True if the present figures give another credit than the latest sent version.

    After an upgrade of fivenines, that can be so although the ``state`` is not ``changed``.
    """
    time_zone: str | None = None
    """The time zone of the contract's periods and hours."""
    longest_silence: Silence | None = None
    """The longest time in which one of the customer's services had no requests. Only the operator sees it.

    It is set only if the contract counts by intervals, and no line has ``gaps`` or ``long_gaps``.
    """
    withdrawn: tuple[SentVersion, ...] = ()
    """The versions that were cancelled before they reached anybody. They keep their numbers, and are not in ``sent``."""

    @property
    def single_lines(self) -> list[MeasuredLine]:
        """The figures of each service or part, whether the contract combines them or not."""
        return [each for line in self.lines for each in line.single_lines]

    @property
    def can_be_cancelled(self) -> bool:
        """True if an address waits for any version, which can be so in the state ``changed`` too."""
        return any(version.waiting for version in self.sent)

    @property
    def is_unsent(self) -> bool:
        """True if sending makes the customer's first report."""
        return self.state in ("draft", "cancelled") and not self.sent

    @property
    def is_outdated(self) -> bool:
        """True if sending again makes a new version."""
        return self.state == "changed" or self.credit_differs

    @property
    def unreached(self) -> tuple[str, ...]:
        """The present addresses that neither have the latest sent version, nor wait for it."""
        if not self.sent:
            return ()
        latest = self.sent[-1]
        return tuple(address for address in self.to if address not in (*latest.delivered, *latest.waiting))

    @property
    def recipients(self) -> tuple[str, ...]:
        """The addresses that would get a mail now. An unchanged report goes only to those that lack it."""
        return self.to if self.is_unsent or self.is_outdated else self.unreached

    @property
    def to_correct(self) -> SentVersion | None:
        """The version that the next mail would correct. One that reached nobody needs no correction."""
        if not self.is_outdated:
            return None
        return next((version for version in reversed(self.sent) if version.delivered or version.waiting), None)


class CustomerList(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/customers``, the worst customer first.

    ``digest`` changes with the reports that could be sent. ``drafts`` has the number of drafts in each recent period.
    ``reading_past`` has the customers' services whose past is still being read, so that their figures are incomplete.
    ``cannot_store`` says why the alarm engine cannot write to its disk, so that no report leaves. ``unstored_counts``
    says why a collector cannot, so that the figures lack its latest counts. Both are empty if all is well.
    """

    period: str
    time_zone: str
    computed_at: float
    customers: tuple[CustomerRow, ...]
    digest: str = ""
    drafts: dict[str, int] = {}
    has_mail_server: bool = False
    reading_past: tuple[str, ...] = ()
    cannot_store: str = ""
    unstored_counts: str = ""


class SendBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The request to send or cancel the reports of some ``customers``, or of all.

    With the ``digest`` of a list, sending is refused if the reports are no longer those that the operator has seen.
    """

    by: str
    period: str
    customers: tuple[str, ...] = ()
    digest: str | None = None


class SendResult(msgspec.Struct, frozen=True, kw_only=True):
    """The customers whose reports are now on their way, those of them that get a correction, and the others' states."""

    queued: tuple[str, ...]
    corrections: tuple[str, ...]
    skipped: dict[str, ReportState]


class CancelResult(msgspec.Struct, frozen=True, kw_only=True):
    """The addresses of the reports that were waiting, by customer. Each table has only the customers that it concerns.

    Those in ``cancelled`` get no mail, and those in ``delivered`` have it already. A mail that is ``under_way`` is being
    handed to the mail server. It may still arrive, but is not tried again.
    """

    cancelled: dict[str, tuple[str, ...]]
    delivered: dict[str, tuple[str, ...]]
    under_way: dict[str, tuple[str, ...]]
