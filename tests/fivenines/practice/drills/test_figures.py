"""Figures of a drill: sampling, expectations and the chart."""

import xml.etree.ElementTree as ET

import pytest
from prometheus_client.parser import text_string_to_metric_families

from fivenines.practice.drills.chart import render_chart
from fivenines.practice.drills.figures import FigureRecorder, MeasuredFigure
from fivenines.practice.drills.scenario import Scenario, ScenarioError, parse
from fivenines.practice.drills.verdict import DrillObservations, evaluate_drill

TYPES = "# TYPE b_total counter\n# TYPE a_total counter\n"


def scenario(figure: str, expected: str = "at_least: 0", name: str = "f") -> Scenario:
    """One figure and one expectation."""
    text = f"name: x\nfigures:\n- {{name: f, {figure}}}\nexpect:\n  figures:\n  - {{name: {name}, {expected}}}"
    return parse(text, "x.yaml")


def measure(wanted: Scenario, *seconds: dict[str, str]) -> MeasuredFigure:
    """The figure of the servers' pages, second by second."""
    recording = FigureRecorder(wanted.figures[0])
    for at, pages in enumerate(seconds):
        recording.add_sample(
            at, {name: list(text_string_to_metric_families(TYPES + text)) for name, text in pages.items()}
        )
    return recording.evaluate(wanted.expect.figures)


def test_a_rate_counts_each_increase_once() -> None:
    """A restart, a missed page and a server that appears late make no spike."""
    pages = [{"r": "a_total 100"}, {"r": "a_total 110"}, {"s": "a_total 900"}, {"r": "a_total 112"}, {"r": "a_total 3"}]
    assert measure(scenario("rate: a_total"), *pages).lines == {"": [(1, 10), (2, 0), (3, 2), (4, 3)]}


def test_the_mean_of_a_ratio_is_the_ratio_of_the_totals() -> None:
    """Only the stretch counts, and a missed bound fails the drill with the figure."""
    wanted = scenario("rate: a_total, per: b_total", "from: 1s, at_least: 0.5")
    found = measure(wanted, *({"r": f"a_total {a}\nb_total {b}"} for a, b in [(0, 0), (50, 1), (51, 2), (52, 11)]))
    verdict = evaluate_drill(wanted, DrillObservations(in_force_at=None, ended_at=3, figures=[found]), seed=0)
    assert (verdict.passed, verdict.reason) == (False, "f, 1 s to the end: mean 0.2, expected at least 0.5")
    assert verdict.to_json()["figures"][0]["checks"][0]["found"] == 0.2


def test_labels_make_lines_and_stay_text_in_the_chart() -> None:
    """Each label value has a line and a check of its own."""
    wanted = scenario("value: lag, by: to, combine: max", "of: max, at_most: 4")
    pages = {"r": 'lag{to="<a>"} 3\nlag{to="b"} 5', "s": 'lag{to="<a>"} 2'}
    found = measure(wanted, pages, pages)
    assert [(check.found, check.passed) for check in found.checks] == [(3, True), (5, False)]
    assert "■ <a>" in ET.fromstring(render_chart(wanted, [found])).itertext()


@pytest.mark.parametrize(
    ("figure", "expected", "passed"),
    [
        ("rate: a_total", "", True),
        ("rate: a", "", False),
        ("rate: c_total", "", False),
        ("rate: a_total", "from: 9s", False),
    ],
)
def test_only_a_measured_zero_passes_as_zero(figure: str, expected: str, passed: bool) -> None:
    """A counter without series is zero; a misspelt metric and a stretch without samples fail."""
    assert measure(scenario(figure, f"at_most: 0, {expected}"), {"r": ""}, {"r": ""}).checks[0].passed is passed


@pytest.mark.parametrize(
    ("given", "message"),
    [
        (("rate: a, value: a",), "x.yaml:3.*either"),
        (("rate: 'a{b}'",), "x.yaml:3.*in quotes"),
        (("rate: a", "to: 5s"), "x.yaml:6.*at_least"),
        (("rate: a", "at_most: 1", "g"), "no figure 'g'"),
    ],
)
def test_a_wrong_figure_is_refused(given: tuple[str, ...], message: str) -> None:
    """The message names the cause."""
    with pytest.raises(ScenarioError, match=message):
        scenario(*given)
