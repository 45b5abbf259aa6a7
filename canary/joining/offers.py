"""Decide which assignment to run when the centre has several gateways, which may disagree for a while (pure).

The canary follows a *change* at any gateway, because that is somebody's reload. It never switches merely because
another gateway responded last.

The chosen assignment is *orphaned* while no gateway that accepts the canary offers it. The canary then switches to the
most preferred offer: at once if all gateways are responding, and otherwise after ``ORPHANED_SECONDS``, since an absent
gateway may still have it. Times are monotonic seconds.
"""

from dataclasses import dataclass
from typing import Literal

from fivenines_core.wire.assignment import Assignment

ORPHANED_SECONDS = 30.0
"""How long the canary keeps an assignment that only an absent gateway offers, while another offers a different one."""


@dataclass(slots=True)
class _Gateway:
    offer: Assignment | None = None
    state: Literal["untried", "accepts", "refuses", "absent"] = "untried"
    knows_token: bool = False
    """True for the gateway that was joined, and for any that has accepted the token. Only their refusals count."""


class Offers:
    """The gateways' offers, in the order of preference. ``chosen`` starts as the saved assignment."""

    def __init__(self, chosen: Assignment | None) -> None:
        self.chosen = chosen
        self._gateways: dict[str, _Gateway] = {}
        self._orphaned_since: float | None = None

    def add_gateway(self, url: str) -> None:
        """Add a gateway. The first is the one that was joined."""
        is_first = not self._gateways
        self._gateways.setdefault(url, _Gateway(knows_token=is_first))

    def offer_of(self, url: str) -> Assignment | None:
        """Return a gateway's last offer."""
        return self._gateways[url].offer

    def record_offer(self, url: str, offer: Assignment, at: float) -> None:
        """Record a gateway's response."""
        gateway = self._gateways[url]
        has_changed = gateway.offer is not None and gateway.offer.digest != offer.digest
        if self.chosen is None or has_changed:
            self.chosen = offer
        gateway.offer, gateway.state, gateway.knows_token = offer, "accepts", True
        offers = [each.offer for each in self._gateways.values() if each.offer and each.state == "accepts"]
        if any(each.digest == self.chosen.digest for each in offers):
            self._orphaned_since = None
            return
        if self._orphaned_since is None:
            self._orphaned_since = at
        do_all_accept = len(offers) == len(self._gateways)
        if do_all_accept or at - self._orphaned_since >= ORPHANED_SECONDS:
            self.chosen, self._orphaned_since = offers[0], None

    def record_failure(self, url: str, *, is_refusal: bool) -> None:
        """Record that a gateway refused the token, or could not be used."""
        self._gateways[url].state = "refuses" if is_refusal else "absent"

    @property
    def leader(self) -> str | None:
        """The URL of the most preferred gateway that accepts the canary now."""
        return next((url for url, gateway in self._gateways.items() if gateway.state == "accepts"), None)

    @property
    def refused_by(self) -> str | None:
        """The URL of a gateway that should know the token and refuses it, if no other one may accept it."""
        if any(gateway.state in ("untried", "accepts") for gateway in self._gateways.values()):
            return None
        refusing = (url for url, each in self._gateways.items() if each.state == "refuses" and each.knows_token)
        return next(refusing, None)
