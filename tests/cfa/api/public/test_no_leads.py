"""Nothing that customers' pages, mails and reports are made from has a lead."""

import pytest

from cfa.api.public.addressees import UpdateAddressees
from cfa.api.public.summary import page_content
from cfa.customers.subscriptions.topics import topics_of
from cfa.reports.model.incidents import ReportedIncident
from dashboards.status.feed import atom_feed
from tests.cfa.awkward_leads import MARKER, AwkwardStory
from tests.cfa.detectors.traffic.story import failing


@pytest.mark.slow
def test_customers_get_no_lead_during_or_after_an_incident():
    story = AwkwardStory(status_pages={"acme": {"services": ["api/acme"]}})
    config = story.config.cfa
    story.play(20)
    for share, state in ((0.3, "open"), (0, "closed")):
        story.play(150, failing(share))
        situation = story.situation()
        incident = situation.incidents[story.incident_id]
        assert incident.state == state
        assert MARKER in repr(incident)
        assert MARKER not in repr(ReportedIncident.of(incident, config.inventory))
        assert MARKER not in repr(story.evaluator.uptime_record(0.0, []))
        assert MARKER not in repr(UpdateAddressees(incident, ["api"], config, situation.calculator).choices)
        for page in config.status_pages:
            content = page_content(page, situation, {})
            (mailed,) = topics_of(content, {}).values()
            assert MARKER not in repr((content, mailed, atom_feed(content.summary, "feed")))
