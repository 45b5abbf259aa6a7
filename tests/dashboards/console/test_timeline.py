"""An incident's timeline and its recipients, in the words that people know."""

from dashboards.console import incident_page
from fivenines.commands.display.views import incident_table, incident_text
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_reading import read
from tests.dashboards.real_engine import printed
from tests.dashboards.sample_services import outage
from tests.dashboards.samples import NOW


def incident_with(**changes) -> Incident:
    return read(outage(NOW, **changes), Incident)


def test_a_destination_is_called_by_its_title():
    entry = {"at": NOW, "event": "updated", "severity": "page", "reason": "escalation", "note": "sent to team-a-smtp"}
    incident = incident_with(timeline=[entry], destination_titles={"team-a-smtp": "Managers (mail)"})
    assert incident_page.build(incident, {}, [], NOW).timeline[0].note == "sent to Managers (mail)"
    assert incident_text(incident).endswith("sent to Managers (mail)")


def test_an_incident_is_not_opened_and_reopened_in_one_moment():
    opened = {"at": NOW, "event": "opened", "severity": "watch", "reason": "returned"}
    incident = incident_with(timeline=[opened, opened | {"event": "reopened", "severity": "page"}])
    (row,) = incident_page.build(incident, {}, [], NOW).timeline
    assert (row.event, row.detail) == ("Opened", "page")


def test_a_muted_incident_is_not_listed_as_a_page():
    assert printed(incident_table([incident_with(muted_by=["m-1"], paged_at=None)])).startswith("MUTED")
    assert printed(incident_table([incident_with(muted_by=["s-1"])])).startswith("PAGE")


def test_a_reopened_incident_says_how_long_its_latest_outage_took_to_page():
    earlier = {"at": NOW - 500, "event": "paged", "severity": "page", "reason": "returned"}
    latest = earlier | {"at": NOW - 10}
    incident = incident_with(first_failure_at=NOW - 130, paged_at=NOW - 10, timeline=[earlier, latest])
    assert incident_page.build(incident, {}, [], NOW).facts[0].detail == "so far, paged after 2 min"
