"""Lay out a log's routes with most failures, for ``report --log``, ``watch`` and ``config check --ask`` (shell)."""

from collections.abc import Iterator

from cfa.reports.model.failing_routes import FailingRoutes, SuspectedRobot
from cfa.reports.rendering import route_wording
from fivenines.commands.shared.output import align_columns


def route_lines(routes: FailingRoutes) -> Iterator[str]:
    """Yield the table, and the setting that leaves out a robot's route."""
    yield from align_columns(route_wording.table(routes))
    if routes.robot:
        yield from robot_lines(routes.robot)


def robot_lines(robot: SuspectedRobot) -> list[str]:
    """Return why a robot is suspected, and the setting that leaves out its route."""
    return [route_wording.suspicion(robot), route_wording.PASTE, f"  {route_wording.setting(robot)}"]
