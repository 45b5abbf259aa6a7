"""Send each notification destination a test page and its resolution, for ``fivenines config check --ask`` (shell).

The page is the same as that of ``fivenines drill page``, but it bypasses the outbox. It therefore needs no running
alarm engine, and is not retried.
"""

import asyncio
import time

import msgspec

from cfa.config import CfaConfig
from cfa.config.destinations import LOG_NAME
from cfa.delivery.build import destinations
from cfa.delivery.destinations.port import DeliveryFailed, Destination
from cfa.delivery.fire_drill import OVER, page_of_test
from cfa.delivery.planning import Planner
from cfa.incidents.incident import IncidentEvent
from cfa.incidents.lifecycle import ended


class Told(msgspec.Struct, frozen=True):
    """The result of the test page at one destination; ``error`` is None if it was accepted."""

    destination: str
    seconds: float
    error: str | None = None


async def tell(config: CfaConfig, by: str) -> list[Told]:
    """Page all destinations but the local log concurrently; raise ``RuntimeError`` if one lacks its package."""
    targets = destinations(config)
    now = time.time()
    opening_events = page_of_test({"region": config.region}, by, now)
    events = [*opening_events, ended(opening_events[-1].incident, now, OVER)]
    try:
        return await asyncio.gather(
            *(_tell(destination, config, events) for destination in targets if destination.name != LOG_NAME)
        )
    finally:
        for destination in targets:
            await destination.close()


async def _tell(place: Destination, config: CfaConfig, events: list[IncidentEvent]) -> Told:
    planner, began = Planner((place.name,), config.region), time.monotonic()
    try:
        for notification in (planned for event in events for planned in planner.plan(event)):
            await place.send(notification, time.time())
    except DeliveryFailed as failure:
        return Told(place.name, time.monotonic() - began, str(failure))
    return Told(place.name, time.monotonic() - began)
