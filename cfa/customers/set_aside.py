"""Set aside the reports whose files or mails cannot be made, and name them in a ticket (shell)."""

from collections.abc import Collection
from typing import NamedTuple

from cfa.customers.refusals import list_problems
from cfa.customers.sent import ReportKey
from cfa.delivery.customer_mail.pace import FIRST_RETRY_SECONDS, MAX_RETRY_SECONDS
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.model.retrying import backoff_seconds
from fivenines_core.wire.internal_problems import InternalProblemKind

COMPONENT = "not made"


class _Failed(NamedTuple):
    problem: str
    failures: int
    retry_at: float


class SetAside:
    """The reports that could not be made. Each is retried and never given up, because the cause may be a full disk."""

    def __init__(self) -> None:
        self._failed: dict[ReportKey, _Failed] = {}
        self._has_reported = False

    def add(self, key: ReportKey, error: Exception, now: float) -> None:
        """Let a report wait, for twice as long as the last time."""
        earlier = self._failed.get(key)
        if earlier and now < earlier.retry_at:  # the same attempt has failed for another of its addresses
            return
        failures = earlier.failures + 1 if earlier else 1
        retry_at = now + backoff_seconds(failures, FIRST_RETRY_SECONDS, MAX_RETRY_SECONDS)
        problem = f"{key.customer}, {key.period}: {str(error) or type(error).__name__}"
        self._failed[key] = _Failed(problem, failures, retry_at)
        self._update_ticket()

    def holds(self, key: ReportKey, now: float) -> bool:
        """Return whether a report must wait. A correction also waits for the report that it corrects."""
        versions = (self._failed.get(key._replace(version=number)) for number in range(1, key.version + 1))
        return any(failed and now < failed.retry_at for failed in versions)

    def keep_only(self, waiting: Collection[ReportKey]) -> None:
        """Forget the reports that have been sent or cancelled."""
        self._failed = {key: failed for key, failed in self._failed.items() if key in waiting}
        # After a restart, it is not yet known whether the waiting reports can be made.
        if self._has_reported or not waiting:
            self._update_ticket()

    def _update_ticket(self) -> None:
        self._has_reported = True
        if problems := [failed.problem for failed in self._failed.values()]:
            INTERNAL_PROBLEMS.report(InternalProblemKind.REPORT_NOT_MADE, COMPONENT, list_problems(problems))
        else:
            INTERNAL_PROBLEMS.clear(InternalProblemKind.REPORT_NOT_MADE, COMPONENT)
