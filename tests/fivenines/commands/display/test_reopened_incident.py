"""An incident that was reopened, on the console and in the terminal."""

import pytest

from fivenines.commands.display.views import incident_table, incident_text
from fivenines_core.wire.api_incidents import Incident as IncidentView
from fivenines_core.wire.api_reading import read
from tests.cfa.detectors.checks.story import Story, down
from tests.dashboards.console.page_support import pages
from tests.dashboards.engine_answers import answers_of


@pytest.mark.slow
async def test_a_service_that_fails_again_is_shown_everywhere() -> None:
    story = Story({"shop": {"page_after": "3s"}})
    for _ in range(2):
        story.run(20)
        story.run(10, down("shop"))
    answers = answers_of(story.evaluator)
    (incident,) = answers["open"]
    assert incident["earlier"][0]["affected"]
    for page in await pages(answers, "/", "/incidents", "/services/shop", f"/incidents/{incident['id']}"):
        assert "HTTP 500" in page
    assert "Reopened" in incident_text(read(incident, IncidentView))
    assert incident_table([read(incident, IncidentView)]).row_count == 1
