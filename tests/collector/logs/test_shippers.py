"""A steady shipper that was away, and comes back without its lines, has lost that time."""

import pytest

from collector.logs.shippers import Run, note_lines, without_old
from fivenines_core.wire.progress import LostTime

HOUR = 3_600


def lost(hours_by_shipper):
    """Return what is lost if each shipper sends a line in each of its hours."""
    runs, found = {}, []
    for hour, shipper in sorted((hour, name) for name, hours in hours_by_shipper.items() for hour in hours):
        found += note_lines(runs, shipper, Run(hour * HOUR, hour * HOUR))
        runs = without_old(runs, hour * HOUR)
    return found


def test_a_steady_shipper_that_was_away():
    hours = {"web1": range(60), "web2": [*range(30), *range(40, 60)]}
    assert lost(hours) == [LostTime(29 * HOUR, 40 * HOUR, "missing_lines")]


@pytest.mark.parametrize(
    "hours",
    [
        pytest.param({"web1": range(60), "web2": [*range(30), *range(34, 60)]}, id="a deployment"),
        pytest.param({"web1": range(60), "web2": [*range(8, 18), *range(32, 42)]}, id="one that rests at night"),
        pytest.param({"web1": range(60), "web2": range(30)}, id="one that has left"),
        pytest.param(dict.fromkeys(("web1", "web2"), (*range(30), *range(40, 60))), id="a silence of all"),
    ],
)
def test_nothing_is_lost_by(hours):
    assert lost(hours) == []
