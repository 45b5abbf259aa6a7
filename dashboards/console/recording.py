"""Convert the console's forms that record downtime, an idle or vouched time, or an explanation (pure)."""

import msgspec

from dashboards.console.local_times import parse_field, parse_zone
from fivenines_core.model.spans import Span
from fivenines_core.wire.recorded_times import OwnTime, RecordBody, RecordedKind


class RecordForm(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The fields of the form. ``start`` and ``end`` are local times in ``time_zone``."""

    by: str
    kind: RecordedKind
    services: tuple[str, ...]
    start: str
    end: str
    time_zone: str
    reason: str = ""
    public_reason: str = ""
    own_times: tuple[OwnTime, ...] = ()

    def to_request_body(self) -> RecordBody:
        """Return the request for the alarm engine. Raises ``ValueError`` with a hint."""
        start, end = parse_times(self.start, self.end, self.time_zone)
        return RecordBody(
            by=self.by,
            kind=self.kind,
            services=self.services,
            start=start,
            end=end,
            reason=self.reason,
            public_reason=self.public_reason,
            own_times=self.own_times,
        )


def parse_times(start: str, end: str, time_zone: str) -> Span:
    """Return the time that the form's fields name. Raises ``ValueError`` with a hint."""
    zone = parse_zone(time_zone)
    return parse_field(start, zone), parse_field(end, zone)
