"""Lay out a log's routes with most failures, for ``watch`` and ``config check --ask`` (shell)."""

from collections.abc import Iterator

from fivenines.commands.shared.output import align_columns
from fivenines.guessing.failing_routes import FailingRoute, FailingRoutes, SuspectedRobot
from fivenines_core.model.formatting import failed_percent


def route_lines(routes: FailingRoutes) -> Iterator[str]:
    """Yield the table, and the setting that leaves out a robot's route."""
    headings = ("Route", "Failures", f"Share of {routes.failures:,} in the lines read", "From addresses")
    yield from align_columns([headings, *(_row(each, routes.failures) for each in routes.worst)])
    if routes.robot:
        yield from _robot_lines(routes.robot)


def _row(route: FailingRoute, all_failures: int) -> tuple[str, ...]:
    failures = _count(route.failures, is_minimum=route.failures_are_minimum)
    addresses = _count(route.addresses, is_minimum=route.addresses_are_minimum)
    return route.route, failures, failed_percent(route.failures / all_failures), addresses


def _count(number: int | None, *, is_minimum: bool) -> str:
    if number is None:
        return "unknown"
    return f"at least {number:,}" if is_minimum else f"{number:,}"


def _robot_lines(robot: SuspectedRobot) -> Iterator[str]:
    """Yield why a robot is suspected, and the setting that leaves out its route and whatever is left out already."""
    yield (
        f"Nearly all failures are at {robot.route}, from {robot.failing_addresses} of at least "
        f"{robot.addresses_at_least:,} addresses. That may be a robot, or a customer's server."
    )
    yield "Only if no customer uses that route, put this into the log's settings. An outage of it then pages nobody."
    entries = ", ".join(map(_quoted, (*robot.already_excluded, robot.matcher)))
    yield f"  excluded: [{entries}]"


def _quoted(text: str) -> str:
    """Quote a text for the configuration, in which ``${`` would begin a variable."""
    escaped = text.strip().replace("'", "''").replace("${", "$${")
    return f"'{escaped}'"
