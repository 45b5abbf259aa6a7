"""Look up the hosts of all destinations ahead of need, so that a page gets out while their lookups fail (shell).

:mod:`fivenines_core.io.names` then falls back on a host's last known addresses, but most destinations are rarely used.
"""

import asyncio
import contextlib
import socket
from collections.abc import Sequence
from urllib.parse import urlsplit

from cfa.config.destinations import PAGERDUTY_URL, Destination
from cfa.delivery.destinations.http import read_secret
from cfa.delivery.destinations.port import DeliveryFailed
from fivenines_core.io.http_client import proxy_of
from fivenines_core.io.lookup_threads import in_own_thread
from fivenines_core.io.names import addresses_of
lazy from cfa.delivery.destinations.mail_greeting import machine_name

REFRESH_SECONDS = 60.0


async def keep_addresses_known(destinations: Sequence[Destination]) -> None:
    """Look the hosts up now and then periodically, until cancelled."""
    while True:
        await asyncio.gather(*map(_look_up, destinations))
        await asyncio.sleep(REFRESH_SECONDS)


async def _look_up(destination: Destination) -> None:
    """Make the lookups that sending would make. What is wrong with a destination is reported when it is used."""
    with contextlib.suppress(DeliveryFailed, OSError, ValueError):
        if url := _url_of(destination):
            await addresses_of(urlsplit(proxy_of(url) or url).hostname or "", socket.AI_ADDRCONFIG)
        if destination.smtp:
            await addresses_of(destination.smtp.host)
            await in_own_thread(machine_name)  # it keeps its result


def _url_of(destination: Destination) -> str | None:
    """Return the URL that must be reached to send a message, if there is one. Raises ``DeliveryFailed``."""
    if destination.smtp and destination.smtp.oauth2:
        return destination.smtp.oauth2.token_url
    if destination.smtp or not destination.traits.is_http:
        return None
    if destination.url_file:
        return read_secret(destination.url_file)
    return destination.url or PAGERDUTY_URL  # no other kind may leave its URL out
