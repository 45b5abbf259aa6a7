"""Hold an open outage of one source of traffic (pure)."""

from cfa.statistics.spans import Stretch
from cfa.uptime.counted_downtime import MeasuredFailure
from fivenines_core.wire.marks import Scope, ServiceName


class TrafficOutage(MeasuredFailure, kw_only=True):
    """The time in which any part failed by one source's counts."""

    id: str
    service: ServiceName
    is_lone_client: bool = False
    is_reported: bool = False
    """True once it has deserved a page or a ticket, or was part of an alert. Only then is it put on record."""
    incident: str | None = None
    scope: Scope | None = None
    """The part and the zone to which it is limited. They decide whether work on only those excuses it."""
    was_general: bool = False
    """True once it has not been limited to certain parts."""

    @property
    def stretches(self) -> tuple[Stretch, ...]:
        """Its downtime so far. A lone client causes none."""
        if self.is_lone_client:
            return (Stretch(self.since, self.until, share=0.0),)
        return super().stretches

    def widen_scope(self, scope: dict[str, str]) -> None:
        """Keep only what the failures have had in common throughout."""
        so_far = scope if self.scope is None else self.scope
        self.scope = {key: value for key, value in so_far.items() if scope.get(key) == value}
