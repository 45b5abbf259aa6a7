"""Send each notification destination a test page and its resolution, for ``fivenines config check --ask`` (shell).

The page is the same as that of ``fivenines drill page``, but it is sent directly instead of through the alarm engine's
delivery queue. It therefore needs no running alarm engine, is not retried, and has no incident to link to.
"""

import asyncio
import time

import msgspec
from msgspec.structs import replace

from cfa.config import CfaConfig
from cfa.config.destinations import LOG_NAME, destinations_by_name
from cfa.delivery.destinations.port import DeliveryFailed, DestinationClient
from cfa.delivery.fire_drills.rules import OVER, start_drill
from cfa.delivery.planning.planner import Planner
from cfa.delivery.planning.routes import Routes
from cfa.delivery.sending.build import build_destinations
from cfa.incidents.incident import IncidentEvent
from cfa.incidents.lifecycle import close_incident
from fivenines_core.wire.scope import Scope


class PageDeliveryResult(msgspec.Struct, frozen=True):
    """The result of the test page at one destination; ``error`` is None if it was accepted.

    ``doubt`` says why a real page may not arrive all the same. ``is_paged`` is False if the file sends it no pages.
    """

    destination: str
    seconds: float
    error: str | None = None
    doubt: str | None = None
    is_paged: bool = True


async def send_test_pages(config: CfaConfig, by: str) -> list[PageDeliveryResult]:
    """Send the test page concurrently to all destinations except the local log.

    An address with several names gets one page, whose result is reported under each name.
    Raise ``RuntimeError`` if a destination needs a Python package that is not installed.
    """
    destinations = build_destinations(config, is_stored=False)
    now = time.time()
    opening_events = start_drill(Scope(region=config.region), by, now)
    events = [*opening_events, close_incident(opening_events[-1].incident, now, OVER)]
    aliases = Routes.from_config(config.destinations).aliases
    # ``aliases`` maps each name to the first name of the same address.
    distinct = [each for each in destinations if each.name == aliases[each.name] and each.name != LOG_NAME]
    try:
        sent = await asyncio.gather(*(_send_to(destination, config, events) for destination in distinct))
    finally:
        for destination in destinations:
            await destination.close()
    results = {result.destination: result for result in sent}
    return [replace(results[first], destination=name) for name, first in aliases.items() if name != LOG_NAME]


async def _send_to(
    destination: DestinationClient, config: CfaConfig, events: list[IncidentEvent]
) -> PageDeliveryResult:
    # The page ignores routes and severities, but not the kind of destination: Alertmanager needs its own labels.
    settings = destinations_by_name(config.destinations)[destination.name]
    routes = Routes({destination.name: settings.model_copy(update={"severities": ("page",)})})
    planner = Planner(routes, config.region)
    began = time.monotonic()
    try:
        for notification in (planned for event in events for planned in planner.plan(event)):
            await destination.send(notification, time.time())
    except DeliveryFailed as failure:
        return PageDeliveryResult(destination.name, time.monotonic() - began, str(failure))
    return PageDeliveryResult(destination.name, time.monotonic() - began)
