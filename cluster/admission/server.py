"""Global admission control: one server in each zone, with nothing on disk (shell)."""

from cluster.admission.budget import Budget
from cluster.contract.admission import Limit
from cluster.contract.counters import Counts
from cluster.contract.messages import Body, Refused, WantTokens
from cluster.contract.store import ErrorKind
from cluster.faults.fault import FaultKind
from cluster.faults.injection import FaultSet
from cluster.transport.hub import Hub

SWEEP_SECONDS = 60.0


class AdmissionServer:
    """Grants request routers their shares of each table's token bucket.

    A peak in traffic raises an on-demand table's rate ``peak_after`` seconds later.
    """

    def __init__(self, name: str, *, hub: Hub, faults: FaultSet, peak_after: float) -> None:
        self._hub, self._faults, self._peak_after = hub, faults, peak_after
        self._budgets: dict[Limit, Budget] = {}
        self._swept_at = 0.0
        self.grants = Counts("store_admission_grants", "Grants of tokens to routers", ())
        hub.attach(name, self)

    def on_message(self, sender: str, body: Body) -> None:
        """Ignore one-way messages: routers send only requests."""

    async def on_request(self, sender: str, body: Body, deadline: float) -> Body:  # noqa: ARG002 (answers at once)
        """Charge the use that a router reports, and return its new grant."""
        if not isinstance(body, WantTokens):
            return Refused(ErrorKind.INTERNAL, "not a request for admission control")
        if self._faults.newest(FaultKind.ADMISSION_DOWN):
            # The injected fault imitates a crash, which loses all buckets.
            self._budgets.clear()
            return Refused(ErrorKind.UNAVAILABLE, "admission control is down")
        now = self._hub.time()
        if now - self._swept_at > SWEEP_SECONDS:
            self._budgets = {limit: budget for limit, budget in self._budgets.items() if not budget.is_as_new(now)}
            self._swept_at = now
        if body.limit not in self._budgets:
            self._budgets[body.limit] = Budget(body.limit, self._peak_after, now)
        self.grants.of().value += 1
        return self._budgets[body.limit].grant(sender, body, now)
