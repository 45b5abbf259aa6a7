"""The console and the terminal can read whatever the alarm engine writes."""

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

import msgspec
import pytest
from msgspec import inspect

from cfa.config import CfaConfig
from cfa.detectors.rules import internal_problems
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident
from cfa.incidents.silence import Mute
from cfa.reports.publishing.edition import Edition
from fivenines.commands.display.views import incident_table, incident_text, render_banner
from fivenines_core.wire import api_incidents, api_monitoring, api_reports, api_services
from fivenines_core.wire.api_reading import read as read_as
from fivenines_core.wire.api_status import Status
from fivenines_core.wire.internal_problems import InternalProblem, InternalProblemKind
from fivenines_core.wire.series import ScrapeState
from tests.cfa import world
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.detectors.fleet.centre import Centre
from tests.cfa.detectors.jobs.story import HOUR, NIGHTLY, JobStory
from tests.cfa.messages.scenarios import notifications
from tests.cfa.world import START, ZONES
from tests.dashboards.console.page_support import pages, text_of
from tests.dashboards.engine_answers import answers_of
from tests.dashboards.real_engine import printed, readers_of

RECORDS = (inspect.StructType, inspect.DataclassType, inspect.NamedTupleType)
LISTS = (inspect.ListType, inspect.VarTupleType)


def mismatches(written: inspect.Type, read: inspect.Type, path: str = "$") -> list[str]:
    """Return the places at which a value of the type ``written`` may not decode as ``read``."""
    if written == read:
        return []
    if isinstance(written, inspect.UnionType):
        return [place for option in written.types for place in mismatches(option, read, path)]
    if isinstance(read, inspect.UnionType):
        return min((mismatches(written, option, path) for option in read.types), key=lambda at: (path in at, len(at)))
    if isinstance(written, RECORDS) and isinstance(read, RECORDS):
        fields = {field.encode_name: field.type for field in written.fields}
        missing = [f"{path}.{field.name}" for field in read.fields if field.required and field.name not in fields]
        shared = [field for field in read.fields if field.name in fields]
        return missing + [at for f in shared for at in mismatches(fields[f.name], f.type, f"{path}.{f.name}")]
    if isinstance(written, LISTS) and isinstance(read, LISTS):
        return mismatches(written.item_type, read.item_type, f"{path}[]")
    if isinstance(written, inspect.DictType) and isinstance(read, inspect.DictType):
        return mismatches(written.value_type, read.value_type, f"{path}[]")
    if isinstance(written, inspect.LiteralType):
        return [] if read == inspect.StrType() and {*map(type, written.values)} == {str} else [path]
    return [] if (written, read) == (inspect.IntType(), inspect.FloatType()) else [path]


@pytest.mark.parametrize(
    ("written", "read"),
    [
        (Mute, api_monitoring.Mute),
        (ScrapeState, api_monitoring.Target),
        (Edition, api_reports.Report),
    ],
)
def test_the_consoles_types_accept_the_engines(written: type, read: type) -> None:
    assert mismatches(inspect.type_info(written), inspect.type_info(read)) == []


def test_the_comparison_finds_a_type_that_is_too_narrow() -> None:
    class Narrow(NamedTuple):
        owner: str
        opened_at: int
        closed_at: float
        earlier: list[dict[str, float | str | None]]

    places = mismatches(inspect.type_info(Incident), inspect.type_info(Narrow))
    assert places == ["$.owner", "$.opened_at", "$.closed_at", "$.earlier[]"]


def flapping() -> Story:
    """Return a story with a grouped incident that was reopened, and a maintenance window."""
    story = Story({"db": {"page_after": "3s"}, "shop": {"needs": "db", "page_after": "3s"}, "blog": {}})
    for _ in range(2):
        story.run(20)
        story.run(10, down("shop", "db"))
    story.maintain("blog", 60)
    return story


def trouble_incidents() -> list[Incident]:
    reports = [InternalProblem(kind, "collector", "it failed", START) for kind in InternalProblemKind]
    return list(
        {
            e.incident.id: e.incident for e in internal_problems.evaluate(reports, [], now=START, watched_since=0)
        }.values()
    )


@pytest.mark.slow
async def test_a_field_that_cannot_be_read_hides_no_incident() -> None:
    answers = answers_of(flapping().evaluator)
    (incident,) = answers["open"]
    odd = incident | {"id": "i-odd", "title": "An odd one", "evidence": {"failures": None}, "earlier": 2 * [1]}
    answers["open"].append(odd)
    home, listed, own = map(text_of, await pages(answers, "/", "/incidents", "/incidents/i-odd"))
    assert "2 open incidents" in home
    assert incident["title"] in listed
    assert "An odd one" in listed
    assert "An odd one" in own
    both = read_as([incident, odd], list[api_incidents.Incident])
    assert printed(incident_table(both)).count("PAGE") == 2
    assert "An odd one" in incident_text(both[1])
    assert "2 incidents" in render_banner(read_as(answers["status"], Status), both).plain


@pytest.mark.slow
async def test_an_incident_that_cannot_be_worded_is_listed_by_its_summary(tmp_path) -> None:
    """Another release may have stored a kind of trouble that this one does not know."""
    odd = replace(trouble_incidents()[0], scope={"trouble": "unheard_of"}, summary="Something new is wrong")
    async with readers_of(flapping().evaluator, tmp_path, [odd]) as readers:
        for text in (await readers.page("/"), await readers.page("/incidents"), await readers.incident_list()):
            assert "Something new is wrong" in text
            assert "HTTP 500" in text
        assert all("Something new is wrong" in text for text in await readers.incident(odd.id))


@pytest.mark.slow
async def test_every_kind_of_stored_incident_is_shown(tmp_path) -> None:
    kinds = [*(sent.incident for sent, _ in notifications().values()), *trouble_incidents()]
    stored = [replace(incident, id=f"i-{number}") for number, incident in enumerate(kinds)]
    story = Story({"shop": {}})
    story.run(5)
    async with readers_of(story.evaluator, tmp_path, stored) as readers:
        listed = "".join([await readers.page(f"/incidents?offset={n}") for n in range(0, len(stored), 20)])
        table = (await readers.incident_list()).split()
        for incident in stored:
            assert f'incidents/{incident.id}"' in listed
            assert incident.id in table
        await assert_readable(readers)


def states(folder) -> Iterator[Evaluator]:
    """Yield engines with a grouped and reopened, a renamed, a job's, a widened, a retracted and a store's incident."""
    yield flapping().evaluator

    renamed = flapping()
    renamed.restart({"db": {}, "market": {"was": "shop"}})
    renamed.run(5, down("db", "market"))
    yield renamed.evaluator

    job = JobStory({"backup": {"heartbeat": NIGHTLY}})
    job.wait(12 * HOUR)
    yield job.evaluator

    widened = Story({"shop": {}}, locations=ZONES)
    widened.run(40, lambda probe: probe.location == "az1")
    widened.run(10, down("shop"))
    yield widened.evaluator

    centre = Centre(folder, 60)
    centre.cut()
    centre.ledger.close()
    centre.database.close()
    assert any(incident.is_retracted for incident in centre.evaluator.incidents())
    yield centre.evaluator

    store, region = Evaluator(CfaConfig()), world.World()
    world.power_off(region, 3, 30, "az1")
    for entry in region.run(8):
        store.step(entry)
    yield store


@pytest.mark.slow
async def test_every_page_and_command_reads_the_live_state(tmp_path) -> None:
    for number, evaluator in enumerate(states(tmp_path)):
        (folder := tmp_path / str(number)).mkdir()
        async with readers_of(evaluator, folder) as readers:
            for path in ("/incidents", "/maintenance", "/locations", "/scopes"):
                await readers.page(path)
            await assert_readable(readers)


async def assert_readable(readers) -> None:
    """Open every service and incident. The responses must fit the types, with no field left out or text replaced."""
    overview = await readers.fetch("/v1/services")
    assert msgspec.convert(overview, api_services.Services).services
    assert "No alarm engine" not in await readers.page("/") + await readers.page("/monitoring")
    assert await readers.status(detail=True)
    for name in (row["name"] for row in overview["services"]):
        msgspec.convert(await readers.fetch(f"/v1/services/{name}"), api_services.ServiceDetail)
        for text in (await readers.page(f"/services/{name}"), await readers.status(name), await readers.status()):
            assert name in text
    listed = msgspec.convert(await readers.fetch("/v1/incidents?limit=1000"), api_incidents.Incidents).incidents
    assert listed
    for incident in listed:
        page, shown = await readers.incident(incident.id)
        assert incident.title in text_of(page)
        assert incident.id in shown
        assert "cannot describe" not in shown
