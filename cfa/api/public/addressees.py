"""List the services, parts and pages to which an operator can address an incident's update (pure).

Here, a page is a status page.
"""

from collections import defaultdict
from collections.abc import Sequence

from cfa.config import CfaConfig
from cfa.incidents.incident import Incident
from cfa.incidents.public_updates import Readers, is_about_parts, readers_of
from cfa.uptime.calculator import UptimeCalculator
from fivenines_core.model.part_name import counted_form
from fivenines_core.model.status_page import MAIN_PAGE
from fivenines_core.wire.api_status_pages import Addressee
from fivenines_core.wire.part import Part, parse_name, parse_part

MAX_EXAMPLES = 8


class UpdateAddressees:
    """The possible readers of the updates of an incident of these ``services``."""

    def __init__(
        self, incident: Incident, services: Sequence[str], config: CfaConfig, calculator: UptimeCalculator
    ) -> None:
        self._services = services
        self._pages = config.status_pages
        self._inventory = config.inventory
        self._failed = _failed_parts(incident, services, calculator)
        self._is_about_parts = is_about_parts(incident)
        published = {name for name in config.published_parts if parse_name(name).service in services}
        self._names = [*sorted(published & self._failed), *services, MAIN_PAGE, *sorted(published - self._failed)]
        """The choices, the likeliest first."""
        self.must_choose = self._is_about_parts and config.has_customer_pages

    @property
    def choices(self) -> tuple[Addressee, ...]:
        """Each choice with its pages."""
        # There may be a thousand parts and as many pages, so the pages are not searched for each part.
        pages_showing = defaultdict(list)
        for page in self._pages:
            for name in page.services:
                pages_showing[name].append(page)
        choices = []
        for name in self._names:
            candidates = pages_showing[name] if parse_part(name) else self._pages
            readers = readers_of([name], self._services, candidates, self._inventory)
            pages = tuple(page.name for page in readers.pages)
            choices.append(Addressee(name=name, pages=pages, has_failed=name in self._failed))
        return tuple(choices)

    def unknown(self, typed: Sequence[str]) -> list[str]:
        """Return the names, as the operator typed them, to which the update cannot be addressed.

        A part that has failed is accepted even if no page shows it, because a report on demand may quote the update.
        """
        known = {*self._names, *self._failed}
        # ``counted_form`` gives the spelling under which a part is counted: a route loses its first slash.
        return [name for name in typed if counted_form(name) not in known]

    def examples(self) -> str:
        """List the first choices for a message."""
        names = [f"{name} (everybody)" if name in self._services else name for name in self._names]
        if len(names) > MAX_EXAMPLES:
            names[MAX_EXAMPLES:] = ["…"]
        return ", ".join(names)

    def readers(self, typed: Sequence[str]) -> Readers:
        """Return the readers of an update to these names. If ``typed`` is empty, return the default readers."""
        addressed = [counted_form(name) for name in typed] or self._by_default()
        return readers_of(addressed, self._services, self._pages, self._inventory)

    def _by_default(self) -> Sequence[str]:
        if self.must_choose:
            return []
        if self._is_about_parts:
            return [MAIN_PAGE]  # it is the only page, and the reports of the other parts must not quote the update
        return self._services


def _failed_parts(incident: Incident, services: Sequence[str], calculator: UptimeCalculator) -> set[str]:
    failed = set()
    for service in services:
        for time in calculator.failing_times(service):
            if time.incident == incident.id:
                failed |= {str(Part(service, part)) for part in time.parts}
    return failed
