"""Tell from a request's labels which part of a service it belongs to, and limit the number of parts (pure).

The ``part`` setting names the label whose value is the part. The ledger stores each part as
the resource ``service/part``. For example, with ``part: route``, requests to the service ``shop`` with the
label ``route="/cart"`` are counted under ``shop/cart``. Tokens in a path are masked.
"""

from collections.abc import Iterable, Mapping

from collector.config.scrape import SortedRequests
from collector.ingest.shape import TEXT_LENGTH_MAX
from fivenines_core.model.part_name import cut_out, part_name
from fivenines_core.wire.part import Part, parse_name, parts_among
from fivenines_core.wire.traffic import OTHER, UNSPLIT


class NamedParts:
    """The parts that one source counts by name. The ``published_parts`` always are, and take no room from the others."""

    def __init__(self, service: str, settings: SortedRequests, published_parts: Iterable[str] = ()) -> None:
        self._service = service
        self._settings = settings
        self._published = set(published_names(published_parts, service))
        self.known: set[str] = set()

    def name_in(self, labels: Mapping[str, str]) -> str:
        """Return the part that the labels name, or ``OTHER`` if they have no name that can be stored."""
        if self._settings.part is None:
            return UNSPLIT
        part = part_name(cut_out(self._settings.part_pattern, labels.get(self._settings.part, "")))
        is_too_long = len(str(Part(self._service, part))) > TEXT_LENGTH_MAX
        return part if part and part.isprintable() and not is_too_long else OTHER

    def admit(self, part: str) -> bool:
        """Add a part while there is room, and return whether it is counted under its name."""
        if part == OTHER or part in self._published:
            return True
        if len(self.known) < self._settings.parts_max:
            self.known.add(part)
        return part in self.known


def published_names(published_parts: Iterable[str], service: str) -> list[str]:
    """Return the names of one service's parts among the setting ``published_parts``."""
    return [part.name for part in parts_among(map(parse_name, published_parts)) if part.service == service]
