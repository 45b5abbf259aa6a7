"""Post notifications to any HTTP receiver in Alertmanager's webhook format, version "4", optionally signed (shell).

The signature follows Stripe's and GitHub's: ``X-Fivenines-Signature: t=TIMESTAMP,v1=HEX``, with the HMAC-SHA256 of
``TIMESTAMP.BODY`` under the secret. Signing the time prevents a recorded request from being replayed later.
"""

import hashlib
import hmac
from pathlib import Path

import msgspec

from cfa.config import CfaConfig
from cfa.config.destinations import NO_CREDENTIALS, Access, Destination
from cfa.delivery.destinations.alert import webhook_body
from cfa.delivery.destinations.http import JsonPoster, read_secret
from cfa.incidents.notification import Notification
from cfa.messages.message import MessageContext

SIGNATURE = "X-Fivenines-Signature"


def signature(key: bytes, body: bytes, at: float) -> str:
    """Return the value of the signature header."""
    stamp = f"{at:.0f}"
    return f"t={stamp},v1={hmac.new(key, stamp.encode() + b'.' + body, hashlib.sha256).hexdigest()}"


class WebhookDestination:
    """Posts each notification once; ``Idempotency-Key`` lets the receiver drop a delivery repeated after a crash."""

    refresh_seconds: float | None = None
    """None, because an open incident need not be posted again periodically."""

    def __init__(
        self,
        name: str,
        url: str | Path,
        context: MessageContext,
        access: Access = NO_CREDENTIALS,
        *,
        secret_file: Path | None = None,
        headers: dict[str, str] | None = None,
        dedup_prefix: str = "",
    ) -> None:
        self.name = name
        self._context = context
        self._secret_file = secret_file
        self._dedup_prefix = dedup_prefix
        self._poster = JsonPoster(url, access, secret_headers=headers)

    async def send(self, notification: Notification, now: float) -> None:
        """Post one notification. Raises ``DeliveryFailed``."""
        payload = webhook_body(notification, self._context, self._dedup_prefix)
        body = msgspec.json.encode(payload)
        # "notice" is the notification's unique key, which is the same on every attempt.
        headers = {"Idempotency-Key": payload["notice"]}
        if self._secret_file is not None:
            headers[SIGNATURE] = signature(read_secret(self._secret_file).encode(), body, now)
        await self._poster.post_bytes(body, headers)

    async def close(self) -> None:
        """Close the HTTP connections."""
        await self._poster.close()


def build(name: str, settings: Destination, config: CfaConfig, context: MessageContext) -> WebhookDestination:
    """Return the client for these settings."""
    url = settings.url_file or settings.url
    return WebhookDestination(
        name,
        url,
        context,
        settings,
        secret_file=settings.secret_file,
        headers=settings.headers,
        dedup_prefix=config.dedup_prefix,
    )
