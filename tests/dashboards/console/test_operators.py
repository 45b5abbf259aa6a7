"""The console's display of acknowledgements, silences, notes, an incident's parts and evidence of recovery."""

import aiohttp

from dashboards.console import incident
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_reading import read
from tests.dashboards import samples
from tests.dashboards.conftest import console


def cards(name: str) -> list[incident.IncidentCard]:
    return [incident.card(read(one, Incident), samples.NOW, "UTC") for one in samples.state(name)["open"]]


def test_a_card_says_who_acknowledged_it_or_that_nobody_did() -> None:
    taken, muted = cards("operated")
    assert [chip for card in (taken, muted) for chip in card.chips] == [
        "acknowledged by bob, 15:59:48",
        "reopened 1 time",
        "muted",
    ]
    assert cards("zone_down")[0].chips == ("not acknowledged",)


async def test_notes_are_shown_as_text_and_parts_as_links() -> None:
    """A note cannot put markup into the page; folded incidents and the evidence of the end are there."""
    answers = samples.state("operated")
    async with console(answers) as running, aiohttp.ClientSession() as session:
        async with session.get(f"{running.url}/incidents/{answers['open'][0]['id']}") as answer:
            page = await answer.text()
        async with session.get(f"{running.url}/incidents/{answers['closed'][0]['id']}") as answer:
            over = await answer.text()
    assert "certificate &lt;b&gt;expired&lt;/b&gt;" in page
    assert 'href="../incidents/i-20251124-155900-zone-az2-endpoint-fips"' in page
    assert "182 successes from 3 observers" in over


async def test_an_incident_that_another_one_explains_says_so_and_leads_there() -> None:
    """It had no page of its own; in the list of past ones, too."""
    held_back = samples.incident(
        id="i-2-region-local-customer", state="closed", muted_by=["i-1-zone-az1"], paged_at=None, closed_at=samples.NOW
    )
    answers = samples.state("well") | {"closed": [held_back]}
    async with console(answers) as running, aiohttp.ClientSession() as session:
        async with session.get(f"{running.url}/incidents/{held_back['id']}") as answer:
            page = await answer.text()
        async with session.get(f"{running.url}/incidents") as answer:
            overview = await answer.text()
    assert "another incident explains it" in page
    assert 'href="../incidents/i-1-zone-az1"' in page
    assert ">page, muted<" in overview
