"""Define the list of the routes with most failures in a sample of a log (pure)."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class FailingRoute:
    """A route's failures, and the number of ``addresses`` that they came from, which is None if the log has none."""

    route: str
    failures: int
    addresses: int | None
    failures_are_minimum: bool
    addresses_are_minimum: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class SuspectedRobot:
    """A route that has nearly all failures, from a few addresses. The ``matcher`` selects its requests."""

    route: str
    failing_addresses: int
    addresses_at_least: int
    matcher: str
    already_excluded: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class FailingRoutes:
    """The worst routes among all ``failures`` of the lines that were read."""

    failures: int
    worst: tuple[FailingRoute, ...]
    robot: SuspectedRobot | None
