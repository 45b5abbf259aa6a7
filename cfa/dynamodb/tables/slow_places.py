"""Find the zone and the software version in which a service's slow responses are concentrated (pure)."""

from typing import Any

import msgspec

from fivenines_core.model.resources import service_of
from fivenines_core.wire.categories import Source
from fivenines_core.wire.marks import ServiceName
from fivenines_core.wire.series import Series

FADE_FACTOR = 0.85
"""What each tick leaves of the counts, so that they describe about the last minute."""
FORGET_BELOW_RESPONSES = 0.01
MIN_RESPONSES_ELSEWHERE = 5
CONCENTRATION = 10
"""A place is named if its share of slow responses is this many times that of the other places."""


class PlaceCounts(msgspec.Struct):
    """A service's recent responses from one place. ``key`` is ``zone`` or ``version``, and ``name`` says which."""

    service: ServiceName
    key: str
    name: str
    responses: float = 0.0
    slow: float = 0.0


class SlowPlaces:
    """The recent responses of each service, by the zone and by the version that served them."""

    def __init__(self) -> None:
        self._counts: dict[tuple[str, str, str], PlaceCounts] = {}

    def count(self, series: Series, fast: int, slow: int) -> None:
        """Add the responses of one reading."""
        service = service_of(series.resource, series.operation)
        if service is None:
            return
        # The ``zone`` of a canary or a client is where it asks from.
        zone = series.zone if series.source is Source.SERVER else series.address_zone
        for key, name in (("zone", zone), ("version", series.software_version)):
            if name:
                counts = self._counts.setdefault((service, key, name), PlaceCounts(service, key, name))
                counts.responses += fast + slow
                counts.slow += slow

    def fade(self) -> None:
        """Let one tick pass."""
        for place, counts in list(self._counts.items()):
            counts.responses *= FADE_FACTOR
            counts.slow *= FADE_FACTOR
            if counts.responses < FORGET_BELOW_RESPONSES:
                del self._counts[place]

    def scope_of(self, service: str, allowed: float) -> dict[str, str]:
        """Return the ``zone`` and the ``version`` that alone are slow, if any. ``allowed`` is the objective's share."""
        scope = {}
        for key in ("zone", "version"):
            places = [counts for counts in self._counts.values() if (counts.service, counts.key) == (service, key)]
            if name := _only_slow_place(places, allowed):
                scope[key] = name
        return scope

    def state(self) -> list[PlaceCounts]:
        """Return the state to store in a snapshot."""
        return list(self._counts.values())

    def load(self, state: Any) -> None:
        """Restore the state returned by :meth:`state`."""
        places = msgspec.convert(state, list[PlaceCounts])
        self._counts = {(counts.service, counts.key, counts.name): counts for counts in places}


def _only_slow_place(places: list[PlaceCounts], allowed: float) -> str | None:
    """Return the place with the most slow responses, if it is clearly slower than the others together.

    It needs more than one slow response, and more than ``allowed``. The others need enough responses to compare with.
    """
    if not places:
        return None
    *others, worst = sorted(places, key=lambda place: place.slow)
    responses_elsewhere = sum(place.responses for place in others)
    if responses_elsewhere < MIN_RESPONSES_ELSEWHERE or worst.slow <= max(1, allowed * worst.responses):
        return None
    share_elsewhere = sum(place.slow for place in others) / responses_elsewhere
    return worst.name if worst.slow / worst.responses >= CONCENTRATION * share_elsewhere else None
