"""Keep in touch with all gateways of the centre: their assignment, their time and their addresses (shell).

Each gateway offers an assignment. A gateway's ``pin`` is the fingerprint of its certificate.
"""

import asyncio
import contextlib
import random
from collections.abc import Callable, Mapping
from time import monotonic

from canary.joining.addresses import centre_url
from canary.joining.centre_clock import CentreClock
from canary.joining.folder import LastContact, Membership
from canary.joining.gateway_link import GatewayError, GatewayLink, TokenRefused
from canary.joining.offers import Offers
from fivenines_core.model.join_token import JoinToken
from fivenines_core.wire.assignment import AssignmentUpdate, GatewayAddress

WAIT_SECONDS = 5.0
"""The length of a long poll. It is short, because a connection that died silently is noticed only after it."""
PAUSE_SECONDS = (0.1, 0.3, 0.5, 1.0, 1.5)
"""The pause before a gateway's next poll, by the number of failures in a row."""
ANNOUNCED_FAILURES = 3
"""Fewer failures in a row are not worth a message; a reload of the centre may cause them."""


class Centre:
    """The centre as one canary sees it. ``changed`` is set after each response or failure.

    ``links[0]`` is the gateway that was joined, and only it names the others. A gateway that it no longer names loses
    its pin but stays in ``links``, because the queue of unsent results refers to gateways by their position.
    ``offers.leader`` is the first gateway that accepts the canary now.
    """

    def __init__(
        self, membership: Membership, saved: LastContact, environ: Mapping[str, str], say: Callable[[str], None]
    ) -> None:
        token = JoinToken.parse(membership.token)
        self.secret = token.secret
        self.clock = CentreClock(saved.clock)
        self.offers = Offers(saved.assignment)
        self.changed = asyncio.Event()
        self.links: list[GatewayLink] = []
        self._environ, self._say = environ, say
        self._errors: dict[str, GatewayError] = {}
        self._add_link(GatewayAddress(membership.url, token.pin))
        self._set_other_gateways(saved.other_gateways)

    @property
    def problem(self) -> str | None:
        """The reason that no gateway accepts the canary, or None if one does."""
        return None if self.offers.leader else str(self._errors.get(self.links[0].url, "no response yet"))

    @property
    def refusal(self) -> TokenRefused | None:
        """The refusal of the token, once it is final: the token is revoked, or no other gateway accepts it either."""
        for url, error in self._errors.items():
            if isinstance(error, TokenRefused) and (error.is_revoked or url == self.offers.refused_by):
                return error
        return None

    def last_contact(self) -> LastContact:
        """Return all that is needed to start while the centre is away."""
        others = tuple(GatewayAddress(link.url, link.pin) for link in self.links[1:] if link.pin)
        return LastContact(assignment=self.offers.chosen, other_gateways=others, clock=self.clock.saved())

    async def contact_once(self) -> None:
        """Fetch the assignment from the gateway that was joined. Raises :class:`GatewayError`."""
        with contextlib.closing(self.links[0]) as link:
            self._record(link, *await link.fetch("", 0.0))

    async def run(self) -> None:
        """Poll every gateway until cancelled."""
        async with asyncio.TaskGroup() as group:
            polled: set[GatewayLink] = set()

            # A response may name further gateways, so each polling task calls this again after every response.
            def poll_new_links() -> None:
                for link in self.links:
                    if link not in polled:
                        polled.add(link)
                        group.create_task(self._poll(link, poll_new_links))

            poll_new_links()

    async def _poll(self, link: GatewayLink, after_response: Callable[[], None]) -> None:
        """Poll one gateway. Each request is a long poll, except the first and any that follows a failure."""
        failures, wait = 0, 0.0
        with contextlib.closing(link):
            while True:
                known = self.offers.offer_of(link.url)
                try:
                    self._record(link, *await link.fetch(known.digest if known else "", wait))
                except GatewayError as error:
                    failures, wait = failures + 1, 0.0
                    self._record_failure(link, error, failures)
                else:
                    if failures >= ANNOUNCED_FAILURES:
                        self._say(f"connected to {link.url}")
                    failures, wait = 0, WAIT_SECONDS
                    after_response()
                self.changed.set()
                # The jitter spreads the canaries that a restart of the centre has disconnected together.
                await asyncio.sleep(PAUSE_SECONDS[min(failures, len(PAUSE_SECONDS) - 1)] * random.uniform(0.7, 1.0))

    def _record(self, link: GatewayLink, update: AssignmentUpdate, round_trip_seconds: float) -> None:
        # A gateway leaves the assignment out if it has not changed.
        offer = update.assignment or self.offers.offer_of(link.url)
        if offer is None:
            raise GatewayError(f"{link.url} sent no assignment")
        self._errors.pop(link.url, None)
        if link is self.links[0]:
            self._set_other_gateways(update.other_gateways)
        self.offers.record_offer(link.url, offer, monotonic())
        if link.url == self.offers.leader:
            self.clock.correct(update.now, round_trip_seconds)

    def _record_failure(self, link: GatewayLink, error: GatewayError, failures: int) -> None:
        previous, self._errors[link.url] = self._errors.get(link.url), error
        self.offers.record_failure(link.url, is_refusal=isinstance(error, TokenRefused))
        is_new_kind_of_error = type(error) is not type(previous)
        if failures == ANNOUNCED_FAILURES or (failures > ANNOUNCED_FAILURES and is_new_kind_of_error):
            probes_without_centre = self.offers.chosen is not None and self.offers.leader is None
            self._say(
                f"{error}. {'Probing goes on, and results wait on disk' if probes_without_centre else 'Retrying'}"
            )

    def _set_other_gateways(self, addresses: tuple[GatewayAddress, ...]) -> None:
        """Add the gateways that are new, skipping invalid ones. Those that are not in ``addresses`` lose their pins."""
        pins = {}
        for address in addresses:
            with contextlib.suppress(ValueError):
                url = centre_url(address.url)
                pins[url] = address.pin
                if all(link.url != url for link in self.links):
                    self._add_link(GatewayAddress(url, address.pin))
        for link in self.links[1:]:
            link.pin = pins.get(link.url)

    def _add_link(self, address: GatewayAddress) -> None:
        self.links.append(GatewayLink(address, self.secret, self._environ))
        self.offers.add_gateway(address.url)
