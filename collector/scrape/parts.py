"""Split a service's request counts into components, such as its routes, and limit their number (pure).

The ``part`` setting names the metric label whose value is the component. The ledger (the collector's database) stores
each component in its ``table`` column as ``service/component``. For example, with ``part: route``, requests to the
service ``shop`` with the label ``route="/cart"`` are counted under ``shop/cart``. Tokens in a path are masked.
"""

from collections.abc import Mapping

from collector.config.scrape import ServiceCounters
from collector.ingest.shape import TEXT_LENGTH_MAX
from fivenines_core.model.part_name import part_name
from fivenines_core.wire.traffic import OTHER, UNSPLIT

PARTS_MAX = 200
"""The maximum number of components per service. Routes that contain ids would otherwise be unbounded."""


class ServiceComponents:
    """The components of one service, shared by all its servers. ``overflowed`` counts the times the limit was hit."""

    def __init__(self, counters: ServiceCounters) -> None:
        self._service, self._label = counters.service, counters.part
        self._known: set[str] = set()
        self.overflowed = 0

    def table(self, labels: Mapping[str, str]) -> str:
        """Return the ledger table name for requests with these labels."""
        if self._label is None:
            return f"{self._service}/{UNSPLIT}"
        component = part_name(labels.get(self._label, ""))
        return f"{self._service}/{self._admit(component)}"

    @property
    def description(self) -> str:
        """A count for display, such as ``3 routes``. Empty if the service is not split into components."""
        if self._label is None:
            return ""
        number = f"more than {PARTS_MAX}" if self.overflowed else str(len(self._known))
        return f"{number} {self._label}{'' if number == '1' else 's'}"

    def _admit(self, component: str) -> str:
        """Register the component and return its name. Return ``OTHER`` if the name is invalid or the limit is reached."""
        if component in self._known:
            return component
        if not component or not component.isprintable() or len(self._service) + 1 + len(component) > TEXT_LENGTH_MAX:
            return OTHER
        if len(self._known) >= PARTS_MAX:
            self.overflowed += 1
            return OTHER
        self._known.add(component)
        return component
