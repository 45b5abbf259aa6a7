"""Locations on the console and in ``fivenines status``."""

import io

import msgspec
import pytest
from rich.console import Console

from fivenines.commands.display.overview import render_overview
from fivenines.commands.display.views import render_matrix
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.api_services import Services
from fivenines_core.wire.api_status import Cell
from fivenines_core.wire.by_location import ByLocation
from fivenines_core.wire.fleet import Fleet
from tests.cfa.detectors.checks.story import Story
from tests.dashboards import sample_locations, sample_services, samples
from tests.dashboards.console.page_support import missing, pages, text_of
from tests.dashboards.engine_answers import answers_of
from tests.dashboards.sample_locations import healthy, troubled

NOW = samples.NOW


async def test_the_page_of_locations_gives_states_problems_and_remedies() -> None:
    (page,) = await pages(sample_services.bad_night() | {"fleet": troubled(NOW)}, "/locations")
    assert not missing(
        page,
        "Location singapore is silent",
        "Check that its canary runs",
        "LOGIN_PASSWORD is not set",
        "1 check that no location runs intranet",
        "singapore Silent 7 min ago 99.7632 %",
        "11 of 12 up to date 1.0.0 virginia-canary-1",
        "sydney Waiting never no data",
        "fivenines locations add NAME",
    )


@pytest.mark.slow
async def test_a_silent_location_is_on_the_first_screen_and_is_never_all_healthy() -> None:
    fleet = Fleet(at=NOW, locations=(healthy("<b>az1", NOW, state="silent"), healthy("az2", NOW)))
    quiet, bad = [
        (await pages(state | {"fleet": fleet}, "/"))[0]
        for state in (samples.state("well"), sample_services.bad_night())
    ]
    assert "All healthy" not in quiet
    assert "Monitoring works" not in quiet
    assert bad.index("Location &lt;b&gt;az1 is silent") < bad.index('id="services"')


@pytest.mark.slow
async def test_one_location_adds_nothing_to_the_pages() -> None:
    story = Story({"shop": {}}, locations=("local",))
    story.run(40)
    for page in await pages(answers_of(story.evaluator), "/", "/services/shop"):
        assert "By location" not in page
        assert "Locations" not in text_of(page.partition("<footer>")[0])


@pytest.mark.slow
async def test_a_location_that_does_not_run_a_check_is_not_missing_data() -> None:
    story = Story({"shop": {}}, locations=("az1", "az2"))
    story.run(40)
    answers = answers_of(story.evaluator)
    (check,) = answers["services"][0]["checks"]
    answers["services"][0]["checks"].append(check | {"id": "admin", "locations": ["az1"], "results": []})
    (page,) = await pages(answers, "/services/shop")
    assert not missing(page, "– no data not run")


def test_thirty_locations_fit_the_terminal() -> None:
    answers = sample_services.bad_night() | {"fleet": troubled(NOW, 30), "open": []}
    overview = sample_services.listing(answers, "")
    overview["monitoring"] |= {"feed_error": None, "delivery": {}, "feeds": [], "tasks": [], "services_not_followed": 0}
    figures = msgspec.convert(sample_locations.by_location(answers, None), ByLocation)
    terminal = Console(file=io.StringIO(), width=80)
    terminal.print(render_overview(read(overview, Services), fleet=answers["fleet"], figures=figures))
    text = terminal.file.getvalue()
    assert len(text.splitlines()) <= 23
    assert all(part in text for part in ("Location singapore is silent", "99.7632 %", "no data", "27 more locations"))


def test_a_check_names_each_of_thirty_locations_in_the_terminal() -> None:
    story = Story({"shop": {}}, locations=tuple(f"edge-{number:02}" for number in range(30)))
    story.run(3)
    terminal = Console(file=io.StringIO(), width=80)
    terminal.print(*render_matrix(read(answers_of(story.evaluator)["services"][0]["matrix"], list[Cell])))
    assert all(f"{name}:" in terminal.file.getvalue() for name in story.locations)
