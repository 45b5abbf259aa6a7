"""What the console says about excluding an incident."""

from dashboards.console.excluding import exclusion_choices
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.api_status_pages import Addressee
from tests.dashboards import sample_traffic, samples
from tests.dashboards.console.page_support import missing, pages
from tests.dashboards.sample_services import outage

FIGURES = {"uptime": 0.9999, "uptime_verdict": "met", "downtime_seconds": 260}


def test_failed_parts_are_offered_first_and_a_service_is_marked_as_everybody():
    incident = read(outage(samples.NOW, services=["api"]), Incident)
    addressees = [Addressee(name="/status"), Addressee(name="api/acme"), Addressee(name="api/birch", has_failed=True)]
    choices = exclusion_choices(incident, addressees)
    assert list(choices) == ["api/birch", "api", "api/acme"]
    assert "everybody" in choices["api"]


async def previews(**preview):
    """Return the previews of excluding and of undoing."""
    answers = samples.state("well") | {"preview": preview}
    return await pages(answers, "/excluding/i-1/preview", "/excluding/i-1/preview?undo=true")


async def test_the_preview_warns_that_an_open_incident_goes_on_counting():
    change = {"service": "api", "period": "2026-10", "before": FIGURES, "after": FIGURES | {"downtime_seconds": 0}}
    excluding, undoing = await previews(changes=[change], is_open=True)
    assert "still open" in excluding
    assert "still open" not in undoing


async def test_an_exclusion_without_effect_cannot_be_made_but_can_be_removed():
    excluding, undoing = await previews(changes=[])
    assert "data-confirmable" not in excluding
    assert "data-confirmable" in undoing


async def test_excluded_downtime_is_not_called_planned_work():
    answers = sample_traffic.few_services()
    answers["part"] = answers["part"] | {"planned_downtime_seconds": 60, "excluded_downtime_seconds": 300}
    (page,) = await pages(answers, "/services/shop/part?part=acme")
    assert not missing(page, "1 min down during planned work", "Excluded Down 5 min")
