"""Readers tolerate an alarm engine of another release."""

import msgspec
import pytest

from fivenines_core.wire.api_reading import read
from fivenines_core.wire.api_services import Services


def test_new_values_are_kept_and_an_incidents_odd_field_is_left_out() -> None:
    entry = {"at": 1, "event": "new_event", "severity": "page", "reason": "", "new_field": 1}
    fields = {"id": "i-1", "severity": "page", "finding": "new_finding", "timeline": [entry], "opened_at": "soon"}
    (incident,) = read({"at": 2, "incidents": [fields]}, Services).incidents
    assert (incident.severity, incident.finding, incident.opened_at) == ("page", "new_finding", 0.0)
    assert incident.timeline[0].event == "new_event"


@pytest.mark.parametrize("odd", [{"incidents": [{}]}, {"incidents": 1}, {"monitoring": {"feed_error": 1}}])
def test_anything_else_that_is_unreadable_is_an_error_rather_than_an_all_clear(odd: dict) -> None:
    with pytest.raises(msgspec.ValidationError):
        read({"at": 2} | odd, Services)
