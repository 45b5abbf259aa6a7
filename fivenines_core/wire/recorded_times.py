"""The times that an operator has recorded as downtime, marked as idle, vouched for or explained (pure)."""

from collections import defaultdict
from collections.abc import Iterable
from typing import Literal, Self
from urllib.parse import urlencode

import msgspec

from fivenines_core.wire.marks import ServiceName, Timestamp
from fivenines_core.wire.part import ServiceOrPart, parse_name

RecordedKind = Literal["downtime", "idle", "vouched", "explanation"]
"""``downtime`` counts like an outage of the checks. The others change no figure.

``idle`` says that a time is no gap, and ``vouched`` that the service worked in a time that is unknown or a gap. An
``explanation`` gives its public reason to the outages in that time.
"""


class RecordedTime(msgspec.Struct, frozen=True, kw_only=True):
    """A time that was recorded ``at`` for one service or part. Those that were recorded together share their ``id``.

    Customers see the times and the ``public_reason`` of downtime or of an explanation, and never ``by`` or ``reason``.
    """

    id: str
    kind: RecordedKind
    service: ServiceName
    start: Timestamp
    end: Timestamp
    at: Timestamp
    by: str
    reason: str
    public_reason: str = ""

    @property
    def about(self) -> ServiceOrPart:
        """The service or part that it is about."""
        return parse_name(self.service)

    @property
    def action(self) -> tuple[str, float, str, str, str, str]:
        """The fields that the records of one action share. Their services and their times may differ."""
        return self.id, self.at, self.kind, self.by, self.reason, self.public_reason


class OwnTime(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The time of one service or part, where it differs from that of the others that are recorded with it."""

    service: ServiceName
    start: Timestamp
    end: Timestamp

    def __str__(self) -> str:
        """Return it as a query parameter: ``START,END,NAME``."""
        return f"{self.start},{self.end},{self.service}"

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read a query parameter. Raises ``ValueError``."""
        start, end, service = text.split(",", 2)
        return cls(service, float(start), float(end))


class RecordBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """The request to record a time for some services or parts. Those in ``own_times`` get another start and end.

    An idle time that names none is for all services that count requests. The kind ``vouched`` says that whole services
    worked in a past time, which is then neither unknown nor a gap.
    """

    by: str
    reason: str
    services: tuple[str, ...]
    start: float
    end: float
    kind: RecordedKind = "downtime"
    public_reason: str = ""
    own_times: tuple[OwnTime, ...] = ()

    def query(self) -> str:
        """Return its names and times as the query that asks for a preview, or for the choices."""
        values = {"service": self.services, "start": self.start, "end": self.end, "own_time": self.own_times}
        return urlencode(values, doseq=True)


class RecordingChoices(msgspec.Struct, frozen=True, kw_only=True):
    """The ``services`` that have an uptime, and those of them that count requests, and so can be idle.

    ``silent_too`` are those that read the same log as the ones asked about, and had no request in that time either.
    """

    services: tuple[str, ...]
    with_requests: tuple[str, ...]
    silent_too: tuple[str, ...]


class RecordedTimes(msgspec.Struct, frozen=True, kw_only=True):
    """Recorded times that are in force, the latest first."""

    recorded: tuple[RecordedTime, ...]


def recorded_together(recorded: Iterable[RecordedTime]) -> list[list[RecordedTime]]:
    """Group the records by the action that made them, so that they are shown and undone as one."""
    by_action = defaultdict(list)
    for each in recorded:
        by_action[each.action].append(each)
    return list(by_action.values())
