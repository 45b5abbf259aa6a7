"""The ways in which the demo's shop can be broken (pure)."""

from enum import StrEnum

from fivenines.practice.demo.shop.names import BALANCERS

BROKEN_TENANT = "elm"
BROKEN_BALANCER = "lb-2"
DROPPED_ONE_IN = len(BALANCERS)
SLOW_RESPONSE_SECONDS = 0.8
"""Above the limit in ``shop.yaml``, but under a second, so that the tenants keep their rate of requests."""


class ShopFault(StrEnum):
    """A fault of the shop.

    The monitoring has three sources: its own checks, the server's request counts and the clients' request counts. Each
    kind of failure shows in a different set of them, so that it is not mistaken for a recurrence of another fault.
    """

    TENANT = "tenant"
    """The server fails every request of ``BROKEN_TENANT``. Servers and clients see it."""
    BALANCER = "balancer"
    """``BROKEN_BALANCER`` drops all its requests. Only clients see it."""
    DEPLOYMENT = "deployment"
    """The login crashes. Only checks see it, because the customers are logged in already."""
    SLOW = "slow"
    """The tenants' requests succeed, but slowly. Only the server times them, and the login stays fast."""

    @property
    def path(self) -> str:
        """The path at which the shop and the control socket switch this fault."""
        return f"/shop/{self}"
