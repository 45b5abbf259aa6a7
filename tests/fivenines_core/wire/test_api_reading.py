"""One odd incident hides nothing else in the alarm engine's response."""

import msgspec
import pytest

from fivenines_core.wire.api_reading import read
from fivenines_core.wire.api_services import Services


def test_an_incidents_odd_field_is_left_out() -> None:
    fields = {"id": "i-1", "severity": "page", "opened_at": None}
    (incident,) = read({"at": 2, "incidents": [fields]}, Services).incidents
    assert (incident.severity, incident.opened_at) == ("page", 0.0)


@pytest.mark.parametrize("odd", [{"incidents": [{}]}, {"incidents": 1}, {"monitoring": {"feed_error": 1}}])
def test_anything_else_that_is_unreadable_is_an_error_rather_than_an_all_clear(odd: dict) -> None:
    with pytest.raises(msgspec.ValidationError):
        read({"at": 2} | odd, Services)
