"""List the gaps in a service's requests as the console's pages show them (pure).

``reading_past`` always names the services whose past is still being read. Their gaps are left out, because the requests
of that time may still arrive.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from fivenines_core.model.formatting import plural
from fivenines_core.model.gap_events import GapEvent, gap_events
from fivenines_core.model.gap_wording import REFUSED, describe_gaps, gaps_by_name, left_out_by_service, what_arrived
from fivenines_core.model.spans import Span, clip, intersect, length, subtract, union
from fivenines_core.wire.api_customers import CustomerRow
from fivenines_core.wire.part import parse_name


class GapRow(NamedTuple):
    """A row of gaps. In the customers' list, ``customers`` counts those whose verdict or credit it could change."""

    event: GapEvent
    left_out: Sequence[Span]
    """The gaps of its services in which only left-out requests arrived."""
    customers: int | None = None

    @property
    def seconds(self) -> float:
        """Its length."""
        return length([self.event.span])

    @property
    def arrived(self) -> str:
        """The words for what its services had, such as ``no requests``."""
        if self.event.is_of_tenants:
            return REFUSED
        return what_arrived([bool(clip(self.left_out, *gap)) for gap in self.event.gaps.values()])


def of_resource(
    name: str, spans: Iterable[Span], left_out: Sequence[Span] = (), refused: Sequence[Span] = ()
) -> list[GapRow]:
    """Return the gaps that concern a service or one of its parts. The ``refused`` times are those of the part alone."""
    gaps = union(spans)
    of_service = gap_events({parse_name(name).service: subtract(gaps, refused)})
    of_part = gap_events({name: intersect(gaps, refused)})
    return [GapRow(event, union(left_out)) for event in sorted([*of_service, *of_part], key=lambda event: event.span)]


def of_customers(rows: Sequence[CustomerRow], reading_past: Collection[str]) -> list[GapRow]:
    """Return each event once. Customers may have different pieces of it, because their hours and outages differ."""
    lines = [line for row in rows for line in row.single_lines if line.about.service not in reading_past]
    decisive = _by_name(rows, reading_past)
    left_out = left_out_by_service(lines)
    found = []
    for event in gap_events(gaps_by_name(lines)):
        concerned: set[str] = set()
        for name, gap in event.gaps.items():
            concerned.update(customer for customer, own in decisive.get(name, {}).items() if clip(own, *gap))
        services = {parse_name(name).service for name in event.gaps}
        found.append(GapRow(event, union(gap for service in services for gap in left_out[service]), len(concerned)))
    return found


def sentences(rows: Sequence[CustomerRow], zone: str, reading_past: Collection[str]) -> list[str]:
    """Describe the gaps of each service or tenant to an operator who is about to send these customers' reports."""
    left_out = left_out_by_service(line for row in rows for line in row.single_lines)
    texts = []
    for name, by_customer in _by_name(rows, reading_past).items():
        whose = f" of {plural(len(by_customer), 'customer')}" if len(rows) > 1 else ""
        texts.append(
            f"{describe_gaps(name, _joined(by_customer), zone, left_out.get(name, ()))} "
            f"That time is not counted as downtime. If it were, it could change the verdict or credit{whose}."
        )
    return texts


def _by_name(rows: Iterable[CustomerRow], reading_past: Collection[str]) -> dict[str, dict[str, list[Span]]]:
    """Return for each service or tenant the gaps of each customer whose verdict or credit they could change."""
    found: dict[str, dict[str, list[Span]]] = {}
    for row in rows:
        lines = (line for line in row.single_lines if line.gaps and line.about.service not in reading_past)
        for name, own in sorted(gaps_by_name(lines).items()):
            found.setdefault(name, {})[row.name] = own
    return found


def _joined(by_customer: Mapping[str, list[Span]]) -> list[Span]:
    return union(gap for own in by_customer.values() for gap in own)
