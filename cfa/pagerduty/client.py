"""Ask PagerDuty's REST API who has acknowledged a page (shell)."""

import asyncio
import math
import time
from collections.abc import Callable, Collection, Mapping
from http import HTTPStatus
from urllib.parse import quote

import msgspec

from cfa.config.destinations import PAGERDUTY_API_URL, Destination
from cfa.delivery.destinations.http import SecretText, read_secret
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.destinations.refusal import describe, refusal
from cfa.pagerduty.connection import ApiConnection, Response
from cfa.pagerduty.replies import AlertList, IncidentList, PagerDutyIncident
from cfa.pagerduty.rules import Acknowledgement

QUESTION_SECONDS = 20.0
"""The limit for all requests of one question. An escalation waits less, but a slow answer still stops later ones."""
MAX_RESULTS = 100
"""The most results that PagerDuty puts into one reply."""
RATE_LIMIT_SECONDS = 60.0
"""The pause after status 429, if PagerDuty does not say how long it should be."""
_UNUSED_KEY = "fivenines-api-key-test"
_HEADERS = {
    "Accept": "application/vnd.pagerduty+json;version=2",
    "Content-Type": "application/json",  # the API requires it even without a body
    "User-Agent": "fivenines",
}


class PagerDutyClient:
    """The client for one destination's API key.

    A question that fails, or takes too long, raises ``DeliveryFailed``. That is ``permanent`` if the key or the URL
    needs correcting.
    """

    def __init__(self, settings: Destination, monotonic: Callable[[], float] = time.monotonic) -> None:
        self._url = (settings.api_url or PAGERDUTY_API_URL).rstrip("/")
        self._api_key = settings.api_key_file or SecretText(settings.api_key or "")
        self._connection = ApiConnection(settings.ca_file)
        self._monotonic = monotonic
        self._paused_until = -math.inf

    async def acknowledgements(self, key: str, names: Collection[str], *, is_shared: bool) -> list[Acknowledgement]:
        """Return people's acknowledgements of the destination's page with this key, the oldest first.

        ``names`` has the destination's names. ``is_shared`` says that another destination may have the same key.
        """
        found = []
        try:
            async with asyncio.timeout(QUESTION_SECONDS):
                incidents = await self._incidents(key)
                # Two teams whose services fail together get the same key, and the API searches their whole account.
                # One team's acknowledgement must not stop the other's escalation.
                may_be_of_others = is_shared or len(incidents) > 1
                for incident in incidents:
                    by_people = incident.acknowledgements_by_people()
                    if by_people and (not may_be_of_others or await self._was_sent_to(names, incident, key)):
                        found += by_people
        except TimeoutError:
            raise DeliveryFailed(f"no answer within {QUESTION_SECONDS:g} s") from None
        return sorted(found)

    async def try_api_key(self) -> None:
        """Ask about a page that does not exist, to learn whether the API key may read incidents."""
        await self.acknowledgements(_UNUSED_KEY, names=(), is_shared=False)

    async def close(self) -> None:
        """Close the connections."""
        await self._connection.close()

    async def _incidents(self, key: str) -> list[PagerDutyIncident]:
        """Return the incidents that hold an alert with this key."""
        incidents: list[PagerDutyIncident] = []
        while True:
            # Without a date range, PagerDuty searches only one month.
            query = {"incident_key": key, "date_range": "all", "offset": str(len(incidents))}
            reply = await self._get("/incidents", query, IncidentList)
            incidents += reply.incidents
            if not reply.more or not reply.incidents:
                return incidents

    async def _was_sent_to(self, names: Collection[str], incident: PagerDutyIncident, key: str) -> bool:
        reply = await self._get(f"/incidents/{quote(incident.id, safe='')}/alerts", {"alert_key": key}, AlertList)
        return not reply.destinations().isdisjoint(names)

    async def _get[T](self, path: str, query: Mapping[str, str], shape: type[T]) -> T:
        if self._monotonic() < self._paused_until:
            raise DeliveryFailed("the rate limit of the API key is used up")
        api_key = self._read_api_key()
        headers = {**_HEADERS, "Authorization": f"Token token={api_key}"}
        response = await self._connection.get(self._url + path, {**query, "limit": str(MAX_RESULTS)}, headers)
        if response.status != HTTPStatus.OK:
            text = response.body.decode(errors="replace").replace(api_key, "***")
            failure = refusal(response.status, describe(text), _pause_seconds(response))
            self._paused_until = max(self._paused_until, self._monotonic() + failure.wait_seconds)
            raise failure
        try:
            return msgspec.json.decode(response.body, type=shape)
        except ValueError as error:
            raise DeliveryFailed(f"the answer is not that of PagerDuty's REST API: {error}", permanent=True) from None

    def _read_api_key(self) -> str:
        try:
            return read_secret(self._api_key)
        except DeliveryFailed as failure:
            raise DeliveryFailed(str(failure), permanent=True) from None


def _pause_seconds(response: Response) -> float:
    """Return for how long PagerDuty wants no further request."""
    if response.status != HTTPStatus.TOO_MANY_REQUESTS:
        return 0.0
    reset = response.headers.get("ratelimit-reset", "")
    return float(reset) if reset.isdecimal() else RATE_LIMIT_SECONDS
