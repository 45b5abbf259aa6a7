"""Send notifications to a Slack incoming webhook, whose URL is a secret (shell)."""

from collections.abc import Sequence

from cfa.config import CfaConfig
from cfa.config.destinations import NO_CREDENTIALS, Access, Destination
from cfa.delivery.destinations.http import JsonPoster, SecretSource, SecretText
from cfa.delivery.destinations.layout import WordedNotification, digest_entries
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.destinations.slack_message import MAX_DIGEST_ENTRIES, build_digest, build_message
from cfa.incidents.notification import Notification
from cfa.messages.compose import compose
from cfa.messages.message import MessageContext


class SlackDestination:
    """A destination that posts one Slack message per notification, or one for a batch."""

    refresh_seconds: float | None = None
    """None, because an open incident need not be posted again periodically."""

    def __init__(self, name: str, url: SecretSource, context: MessageContext, access: Access = NO_CREDENTIALS) -> None:
        self.name = name
        self._context = context
        self._poster = JsonPoster(url, access)

    async def send(self, notification: Notification, now: float) -> None:  # noqa: ARG002 -- part of the interface
        """Post one message. Raises ``DeliveryFailed``."""
        await self._poster.post(build_message(WordedNotification(notification, compose(notification, self._context))))

    async def send_together(self, notifications: Sequence[Notification], now: float) -> None:  # noqa: ARG002
        """Post several notifications in as few messages as Slack allows. Raises ``DeliveryFailed``."""
        entries = digest_entries(notifications, self._context)
        for start in range(0, len(entries), MAX_DIGEST_ENTRIES):
            try:
                await self._poster.post(build_digest(entries[start : start + MAX_DIGEST_ENTRIES]))
            except DeliveryFailed as failure:
                # The earlier messages have arrived, so their notifications must not be retried.
                failure.accepted = frozenset(entry.notification.key for entry in entries[:start])
                raise

    async def close(self) -> None:
        """Close the HTTP connections."""
        await self._poster.close()


def build(name: str, settings: Destination, _config: CfaConfig, context: MessageContext) -> SlackDestination:
    """Return the client for these settings."""
    return SlackDestination(name, settings.url_file or SecretText(settings.url), context, settings)
