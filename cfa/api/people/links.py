"""Sign the link with which one destination acknowledges a page, and find the alerts that it covers (pure)."""

import base64
import hmac
from collections.abc import Container
from dataclasses import dataclass, replace
from typing import NamedTuple

import msgspec

from cfa.delivery.planning.tracked import TrackedIncident
from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.notification import Notification
from fivenines_core.model.renames import Renames
from fivenines_core.wire.marks import NEVER

LINK_SECONDS = 86_400


class SignedLink(NamedTuple):
    """The notification that a link stands for."""

    incident: str
    notify: str
    n: int
    destination: str
    expires_at: int


@dataclass(frozen=True, slots=True)
class LinkSigner:
    """Signs the notifications of these ``destinations`` as they are sent, so that no link is ever stored."""

    key: str
    destinations: Container[str]

    def sign(self, sent: Notification) -> Notification:
        """Return a notification with its link."""
        if sent.destination not in self.destinations:
            return sent
        link = SignedLink(sent.incident.id, sent.notify, sent.n, sent.destination, int(sent.at) + LINK_SECONDS)
        payload = base64.urlsafe_b64encode(msgspec.msgpack.encode(link)).decode().rstrip("=")
        return replace(sent, link=f"{payload}.{self._signature(payload)}")

    def verify(self, text: str) -> SignedLink | None:
        """Return what a link stands for, or None unless this key signed exactly this text."""
        payload, _, signature = text.partition(".")
        if not (text.isascii() and hmac.compare_digest(signature, self._signature(payload))):
            return None
        return msgspec.msgpack.decode(base64.urlsafe_b64decode(f"{payload}=="), type=SignedLink)

    def _signature(self, payload: str) -> str:
        return hmac.new(self.key.encode(), payload.encode(), "sha256").hexdigest()[:32]


def covered_alerts(
    sent: Notification, tracked: TrackedIncident, destination: str, renames: Renames
) -> list[AlertStatus]:
    """Return the firing alerts that are acknowledged if the reader of the message ``sent`` acknowledges it.

    These are the alerts in the message, and any that are routed to the same destination and have since joined the same
    page. A failure that has come back since the message is another outage, and is not covered.
    """
    record = tracked.records.get(destination)
    if record is None or tracked.incident.episode_number != sent.incident.episode_number:
        return []
    in_message = [told for told in sent.told if told.stage != "resolved"]
    named = {renames.name(told.service) for told in in_message}
    # The alerts of one page share the time at which it was sent.
    page_times = {told.page_sent_at for told in in_message} - {NEVER}
    routed_here = tracked.routed.get(destination, {})

    covered = []
    for told in record.open:
        alert = tracked.alerts.get(told.service)
        if alert is None or alert.phase != "firing" or _has_come_back(told.service, sent, tracked, renames):
            continue
        has_joined_page = told.service in routed_here and told.page_sent_at in page_times
        if told.service in named or has_joined_page:
            covered.append(alert)
    return covered


def _has_come_back(service: str, sent: Notification, tracked: TrackedIncident, renames: Renames) -> bool:
    """Return whether a service has recovered and failed again since the message was sent."""
    affected = tracked.affected_services.get(service)
    returns = tracked.incident.returns_of(affected)
    if returns and returns.since > sent.at:
        return True
    outages_in_message = {renames.name(each.service): each.outage_number for each in sent.incident.affected}
    return affected is not None and affected.outage_number > outages_in_message.get(service, 0)
