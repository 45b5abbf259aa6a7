"""OpenSLO objectives are loaded, or rejected with file, line and remedy."""

import json
from pathlib import Path

import pytest

from cfa.config import CfaConfig
from cfa.config.openslo import parse_objectives
from cfa.config.slow import SlowObjective
from fivenines.config import parse
from fivenines_core.io.encodings import FileError

SLO = """apiVersion: openslo/v1
kind: SLO
metadata:
  name: orders-availability
  labels:
    fivenines/table: orders
spec:
  service: shop
  indicator:
    metadata: {name: good}
    spec:
      ratioMetric:
        counter: true
        good: {metricSource: {type: fivenines, spec: {}}}
        total: {metricSource: {type: fivenines, spec: {}}}
  timeWindow:
    - duration: 30d
      isRolling: true
  budgetingMethod: Occurrences
  objectives:
    - displayName: answered
      target: 0.99999
"""
DEFAULT = SLO.replace("    fivenines/table: orders\n", "    team: shop\n").replace(
    "target: 0.99999", "targetPercent: 99.95"
)
SERVICE = "apiVersion: openslo/v1\nkind: Service\nmetadata: {name: shop}\nspec: {description: a shop}\n"


@pytest.mark.parametrize(
    ("key", "remedy"),
    [
        ("fivenines/tabel", "did you mean fivenines/table?"),
        ("FiveNines.Table", "did you mean fivenines/table?"),
        ("fivenines/measure", "did you mean fivenines/measures?"),
        ("fivenines/service", "write fivenines/table or fivenines/measures"),
    ],
)
def test_a_misspelt_annotation_is_a_warning(tmp_path: Path, key: str, remedy: str) -> None:
    path, misspelt = tmp_path / "slo.yaml", SLO.replace("fivenines/table", key)
    path.write_text(f"{misspelt}---\n{SLO}")
    config = parse(json.dumps({"cfa": {"objectives": {"openslo": [str(path)]}}}), "fivenines.yaml")
    assert config.cfa.objectives.default == 0.99999
    (warning,) = config.origin.warnings
    assert warning.startswith(f"{path}:6: ")
    assert all(text in warning for text in (key, "is the default", remedy))
    with pytest.raises(FileError, match=key):  # a second default was always an error
        parse_objectives([("a.yaml", DEFAULT), ("b.yaml", misspelt)])


def test_an_slo_applies_to_the_service_that_it_names(tmp_path: Path) -> None:
    path = tmp_path / "slo.yaml"
    path.write_text(f"{DEFAULT}---\n{DEFAULT.replace('service: shop', 'service: blog')}")
    services = dict.fromkeys(("shop", "blog", "other"), "tcp://127.0.0.1:9")
    config = parse(json.dumps({"services": services, "cfa": {"objectives": {"openslo": [str(path)]}}}), "my.yaml")
    saved = parse(config.model_dump_json(exclude={"services"}), "resolved.json")
    for each in (config, saved):
        assert each.cfa.objectives.tables == {"shop": 0.9995, "blog": 0.9995}
        assert each.cfa.objectives.default == 0.9999
    assert not config.origin.warnings


@pytest.mark.parametrize("service", ["blog", "shop"])
def test_an_slo_whose_service_is_unknown_or_has_one_is_the_default_with_a_warning(tmp_path: Path, service: str) -> None:
    path = tmp_path / "slo.yaml"
    path.write_text(f"{DEFAULT}---\n{SLO.replace('orders', service)}")
    settings = {"services": {service: "tcp://127.0.0.1:9"}, "cfa": {"objectives": {"openslo": [str(path)]}}}
    config = parse(json.dumps(settings), "my.yaml")
    assert config.cfa.objectives.default == 0.9995
    (warning,) = config.origin.warnings
    assert warning.startswith(f"{path}:8: this SLO is the default for all services")


def test_a_labelled_slo_applies_to_its_table_and_another_sets_the_default() -> None:
    """Documents of other kinds are skipped."""
    found = parse_objectives([("a.yaml", f"{SERVICE}---\n{SLO}"), ("b.yaml", DEFAULT)])
    assert found.resources == {"orders": 0.99999}
    assert found.default == pytest.approx(0.9995)


@pytest.mark.parametrize(
    ("old", "new", "line", "word"),
    [
        ("openslo/v1", "openslo.com/v2alpha", 1, "apiVersion"),
        ("kind: SLO\n", "", 1, "kind"),
        ("target: 0.99999", "target: 99.999", 21, "ratio above 0"),
        ("target: 0.99999", "target: often", 21, "not a number"),
        ("target: 0.99999", "value: 0.9", 20, "without target"),
        ("target: 0.99999", "target: 0.95\n      op: lte\n      value: 200", 22, "threshold"),
        ("Occurrences", "Timeslices", 18, "Occurrences"),
        ("Occurrences", "RatioTimeslices", 18, "interval and down_at under slas"),
        ("duration: 30d", "count: 7\n      unit: Day", 17, "7 Day"),
        ("kind: SLO", "kind: slo", 2, "write kind: SLO"),
        pytest.param(SLO, SERVICE, 1, "no kind: SLO", id="no SLO"),
        pytest.param(SLO, "", 1, "empty", id="empty"),
        ("displayName: answered", "indicator: {spec: {thresholdMetric: {}}}", 21, "op: lte"),
        ("30d", "7d", 16, "30 days"),
        ("ratioMetric", "thresholdMetric", 20, "op: lte"),
        ("ratioMetric", "logMetric", 11, "ratioMetric"),
        ("    - displayName: answered\n      target: 0.99999\n", "    {}\n", 20, "list"),
        ("service: shop", "service: [", 10, "syntax"),
    ],
)
def test_an_unsupported_slo_is_rejected(old: str, new: str, line: int, word: str) -> None:
    """The error names the file, the line and what to write instead."""
    with pytest.raises(FileError) as refused:
        parse_objectives([("slo.yaml", SLO.replace(old, new))])
    assert refused.value.file == "slo.yaml"
    assert abs(refused.value.line - line) <= 1
    assert word in str(refused.value)


def test_a_referenced_indicator_must_measure_availability() -> None:
    """``indicatorRef`` is looked up in all files; an SLO of latency does not become an objective of availability."""
    inline = SLO[SLO.index("  indicator:") : SLO.index("  timeWindow:")]
    slo = SLO.replace(inline, "  indicatorRef: answers\n")
    sli = "apiVersion: openslo/v1\nkind: SLI\nmetadata: {name: answers}\nspec: {KIND: {}}\n"
    assert parse_objectives([("a.yaml", slo), ("b.yaml", sli.replace("KIND", "ratioMetric"))]).resources == {
        "orders": 0.99999
    }
    with pytest.raises(FileError, match=r"a\.yaml:15: a thresholdMetric without an upper limit"):
        parse_objectives([("a.yaml", slo), ("b.yaml", sli.replace("KIND", "thresholdMetric"))])
    with pytest.raises(FileError, match=r"a\.yaml:9: no SLI answers in these files"):
        parse_objectives([("a.yaml", slo)])


TIMES = "http_request_duration_seconds"
THRESHOLD = (
    SLO[: SLO.index("      ratioMetric")]
    + """      thresholdMetric:
        metricSource: {type: Prometheus, spec: {query: METRIC}}
  budgetingMethod: Occurrences
  objectives: [{op: lte, value: 0.5, target: 0.95}]
"""
)
RATIO = SLO.replace(
    "good: {metricSource: {type: fivenines, spec: {}}}", "good: {metricSource: {spec: {query: 'GOOD'}}}"
)


def of_metric(name: str) -> str:
    """Return an SLO with a threshold on each response's latency."""
    return THRESHOLD.replace("METRIC", name)


def of_bucket(query: str) -> str:
    """Return an SLO on the share of responses that a query counts."""
    return RATIO.replace("GOOD", query)


@pytest.mark.parametrize(
    ("text", "limit_ms", "objective"),
    [
        (of_metric(TIMES), 500, 0.95),
        (of_metric("checkout_summary_ms").replace("lte, value: 0.5", "lt, value: 200"), 200, 0.95),
        (of_metric("latency.milliseconds").replace("value: 0.5, target: 0.95", "value: 1000, targetPercent: 99"), 1000, 0.99),
        (of_bucket(f'sum(rate({TIMES}_bucket{{le="0.5"}}[5m]))'), 500, 0.99999),
        (of_bucket('"answers_ms_bucket{job=\\"shop\\", le = \\"20\\"}"').replace("'", ""), 20, 0.99999),
    ],
)  # fmt: skip
def test_a_latency_limit_becomes_a_separate_objective(text: str, limit_ms: float, objective: float) -> None:
    """As a threshold or as a bucket, in the metric's unit; the table keeps its objective of availability."""
    found = parse_objectives([("latency.yaml", text), ("availability.yaml", SLO)])
    assert found.slow == {"orders": SlowObjective(limit_ms=limit_ms, objective=objective)}
    assert (found.default, found.resources) == (None, {"orders": 0.99999})


@pytest.mark.parametrize(
    ("text", "line", "words"),
    [
        (of_metric("latency"), 15, "0.5 has no unit; name a metric that ends in _seconds or _ms"),
        (of_metric("latency_ms or latency_seconds"), 15, "0.5 has no unit"),
        (of_metric(TIMES).replace("0.5", "0.3"), 15, "no latency bucket ends at 300 ms; write 200 ms or 500 ms"),
        (of_metric(TIMES).replace("0.5", "fast"), 15, "write one number"),
        (of_metric(TIMES).replace("lte", "gte"), 15, "write op: lte and a value"),
        (of_metric(TIMES).replace("op: lte, ", ""), 15, "write op: lte and a value"),
        (of_metric("latency_p99_ms"), 15, "a limit for a statistic"),
        (of_metric(f"histogram_quantile(0.95, {TIMES}_bucket)"), 15, "a limit for a statistic; count responses"),
        (of_metric(TIMES).replace("    fivenines/table: orders\n", "    team: shop\n"), 1, "each table has a limit of its own"),
        (of_bucket('answers_bucket{le="0.5"}'), 13, "0.5 has no unit"),
        (of_bucket(f'{TIMES}_bucket{{le=~"0.5|1"}}'), 13, "write one number"),
        (of_bucket(f'{TIMES}_bucket{{le="1"}} - {TIMES}_bucket{{le="0.5"}}'), 13, "write one number"),
    ],
)  # fmt: skip
def test_an_unsupported_latency_limit_is_rejected(text: str, line: int, words: str) -> None:
    """It becomes neither another limit nor an objective of availability."""
    with pytest.raises(FileError) as refused:
        parse_objectives([("slo.yaml", text)])
    assert refused.value.line == line
    assert words in str(refused.value)


def test_a_list_of_objects_and_the_older_version_are_read() -> None:
    """In v1alpha the metrics are inside the objective."""
    text = """- {apiVersion: openslo/v1alpha, kind: Service}
- apiVersion: openslo/v1alpha
  kind: SLO
  metadata: {labels: {fivenines/table: 00123}}
  spec:
    timeWindows: [{count: 30, unit: Day}]
    objectives: [{target: 99.5 %, value: 1, ratioMetrics: {good: {query: 'a_duration_seconds_count'}}}]
"""
    assert parse_objectives([("a.yaml", text)]).resources == {"00123": 0.995}
    found = parse_objectives([("a.yaml", text.replace("_count", '_bucket{le="1"}'))])
    assert (found.resources, found.slow) == ({}, {"00123": SlowObjective(limit_ms=1000, objective=0.995)})


@pytest.mark.parametrize(
    "text",
    [SLO.replace("-availability", "-latency"), of_bucket("count(*) where duration < 2").replace("-availability", "")],
)
def test_a_ratio_that_may_count_fast_answers_needs_a_label(text: str) -> None:
    with pytest.raises(FileError, match="annotate it with fivenines/measures: availability"):
        parse_objectives([("a.yaml", text)])
    labelled = text.replace("labels:\n", "labels:\n    fivenines/measures: availability\n")
    assert parse_objectives([("a.yaml", labelled)]).resources == {"orders": 0.99999}
    assert parse_objectives([("a.yaml", labelled.replace("labels:", "annotations:"))]).resources == {"orders": 0.99999}


def test_an_annotation_names_the_table_and_a_label_must_agree() -> None:
    found = parse_objectives([("a.yaml", SLO.replace("labels:", "annotations:"))])
    assert (found.resources, found.default) == ({"orders": 0.99999}, None)
    both = SLO.replace("  labels:", "  annotations: {fivenines/table: TABLE}\n  labels:")
    assert parse_objectives([("a.yaml", both.replace("TABLE", "orders"))]) == found
    with pytest.raises(FileError, match="contradicts the annotation"):
        parse_objectives([("a.yaml", both.replace("TABLE", "carts"))])


def test_the_last_bucket_of_a_histogram_is_not_a_latency_limit() -> None:
    """It counts every response, however slow."""
    found = parse_objectives([("slo.yaml", of_bucket(f'{TIMES}_bucket{{le="+Inf", code="200"}}'))])
    assert (found.resources, found.slow) == ({"orders": 0.99999}, {})


@pytest.mark.parametrize("text", [SLO, of_metric(TIMES)])
def test_two_objectives_of_one_table_are_refused(text: str) -> None:
    """There can be only one of availability, and one of latency."""
    with pytest.raises(FileError, match="already"):
        parse_objectives([("a.yaml", text), ("b.yaml", text)])


def test_the_configuration_file_overrides_openslo_objectives(tmp_path: Path) -> None:
    (tmp_path / "slo.yaml").write_text(f"{SLO}---\n{DEFAULT}---\n{of_metric(TIMES)}")
    files = [str(tmp_path / "slo.yaml")]
    found = CfaConfig.model_validate({"objectives": {"openslo": files}}).objectives
    assert (found.default, found.tables) == (pytest.approx(0.9995), {"orders": 0.99999})
    more = {"openslo": files, "default": 0.999, "tables": {"orders": 0.99}}
    found = CfaConfig.model_validate({"objectives": more}).objectives
    assert (found.default, found.tables) == (0.999, {"orders": 0.99})
    assert found.slow == {"orders": SlowObjective(limit_ms=500, objective=0.95)}
    slower = {"openslo": files, "slow": {"orders": {"limit_ms": 1000}}}
    found = CfaConfig.model_validate_json(json.dumps({"objectives": slower})).objectives
    assert found.slow == {"orders": SlowObjective(limit_ms=1000, objective=0.99)}
    with pytest.raises(ValueError, match="cannot be read"):
        CfaConfig.model_validate({"objectives": {"openslo": [str(tmp_path / "no.yaml")]}})
