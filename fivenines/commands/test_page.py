"""Sends each destination a page that is marked as a test, and its end (shell).

It is the page of a fire drill, without the outbox between: so it needs no running judgement, and is tried only once.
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
    """What became of the test at one destination; ``error`` None: it has taken it."""

    destination: str
    seconds: float
    error: str | None = None


async def tell(config: CfaConfig, by: str) -> list[Told]:
    """All destinations at a time, but for the log, which is a file here. Raises ``RuntimeError`` when a package is missing."""
    places = destinations(config)
    now = time.time()
    begin = page_of_test({"region": config.region}, by, now)
    events = [*begin, ended(begin[-1].incident, now, OVER)]
    try:
        return await asyncio.gather(*(_tell(place, config, events) for place in places if place.name != LOG_NAME))
    finally:
        for place in places:
            await place.close()


async def _tell(place: Destination, config: CfaConfig, events: list[IncidentEvent]) -> Told:
    planner, began = Planner((place.name,), config.region), time.monotonic()
    try:
        for notification in (one for event in events for one in planner.plan(event)):
            await place.send(notification, time.time())
    except DeliveryFailed as failure:
        return Told(place.name, time.monotonic() - began, str(failure))
    return Told(place.name, time.monotonic() - began)
