"""The ways in which the demo's shop can be broken (pure)."""

from enum import StrEnum

BROKEN_TENANT = "elm"
DROPPED_ONE_IN = 3


class ShopFault(StrEnum):
    """A fault of the shop. Each shows in other sources, so that none is taken for the return of another."""

    TENANT = "tenant"
    """The server fails every request of ``BROKEN_TENANT``. Servers and clients see it."""
    BALANCER = "balancer"
    """The balancer drops one request in ``DROPPED_ONE_IN``. Only clients see it."""
    DEPLOYMENT = "deployment"
    """The login crashes. Only checks see it, because the customers are logged in already."""

    @property
    def path(self) -> str:
        """The path at which the shop and the control socket switch this fault."""
        return f"/shop/{self}"
