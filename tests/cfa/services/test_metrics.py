"""The metrics of a service's uptime."""

import asyncio

import pytest
from prometheus_client.parser import text_string_to_metric_families

from cfa.api.metrics import render_in_chunks
from cfa.services.board import build_board
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.metrics import service_metrics
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.detectors.traffic.story import TrafficStory
from tests.cfa.services.board_support import board_of


def test_an_outage_is_exported_in_time() -> None:
    story = Story({"shop": {"objective": "99.999 %"}})
    story.run(40, down("shop"))
    story.run(40)
    board = build_board(story.evaluator, ServiceCatalogue(["shop"]), [], story.evaluator.at)
    samples = (sample for family in service_metrics(board, {}) for sample in family.samples)
    values = {each.name.removeprefix("cfa_service_") + each.labels.get("window", ""): each.value for each in samples}
    assert (values["downtime_seconds"], values["downtime_allowed_seconds"], values["uptime_verdict"]) == (40, 25.92, 2)
    assert values["downtime_budget_remaining_ratio"] == pytest.approx(1 - 40 / 25.92)
    assert values["uptime_ratio1d"] == values["uptime_ratio30d"] == pytest.approx(0.5, abs=0.01)
    assert "uptime_estimated" not in values
    assert "source_uptime_ratio30d" not in values


def test_a_source_has_no_uptime_until_its_counts_are_read() -> None:
    story = TrafficStory()
    story.play(10)
    families = {family.name: family for family in service_metrics(board_of(story.evaluator), {})}
    samples = families["cfa_service_source_uptime_ratio"].samples
    assert {(each.labels["source"], each.value) for each in samples} == {("checks", 1)}


def test_the_group_is_exported_as_text_and_follows_a_move() -> None:
    def groups() -> dict[str, str]:
        (family,) = (each for each in service_metrics(board_of(story.evaluator), {}) if "group" in each.name)
        (parsed,) = text_string_to_metric_families(asyncio.run(render_in_chunks([family])).decode())
        return {each.labels["service"]: each.labels["group"] for each in parsed.samples}

    title = '<b>R&D</b>, "Ü" =1+1 \\'
    story = Story({"shop": {"group": title}, "mail": {"group": "Office"}, "wiki": {}})
    story.run(2)
    assert groups() == {"shop": title, "mail": "Office"}
    story.restart({"shop": {"group": "Office"}, "mail": {}, "wiki": {}})
    story.run(2)
    assert groups() == {"shop": "Office"}
