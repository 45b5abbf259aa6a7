"""The files of Sloth, Pyrra and OpenSLO become services with counters."""

import json
import subprocess
import sys

import pytest

from tests.fivenines.importing.importer import imported, reasons, run, services, statuses, write
from tests.fivenines.importing.slo_documents import events, indicator, openslo, pyrra, rate, raw, sloth

pytestmark = pytest.mark.slow

PROMETHEUS = "http://127.0.0.1:9090"
ALL = 'http_total{job="shop"}'
FAILED = 'http_total{job="shop",code=~"5.."}'
GOOD = 'http_total{job="shop",code!~"5.."}'
TIMED = 'http_seconds_count{job="shop"}'
FAST = 'http_seconds_bucket{job="shop",le="0.25"}'
COUNTERS = {"prometheus": PROMETHEUS, "total": ALL, "bad": 'code=~"5.."', "past": "62d"}


def pyrra_ratio(**more):
    return {"ratio": {"errors": {"metric": FAILED}, "total": {"metric": ALL}, **more}}


def report_on(*documents):
    files = {f"slos/{number}.yaml": document for number, document in enumerate(documents)}
    return imported(files, "slos", "--prometheus", PROMETHEUS)


SERVED = events(rate(FAILED), rate(ALL))
QUICK = events(f"{rate(TIMED)} - {rate(FAST)}", rate(TIMED), name="quick", objective=99)
IN_KUBERNETES = {
    "apiVersion": "sloth.slok.dev/v1",
    "kind": "PrometheusServiceLevel",
    "spec": {
        "service": "shop",
        "slos": [SERVED | {"sli": {"events": {"errorQuery": rate(FAILED), "totalQuery": rate(ALL)}}}],
    },
}
SLI = {"apiVersion": "openslo/v1", "kind": "SLI", "metadata": {"name": "ok"}} | indicator(good=GOOD, total=ALL)
ALPHA = {key: {"source": "prometheus", "query": query} for key, query in (("good", GOOD), ("total", ALL))}


@pytest.mark.parametrize(
    "documents",
    [
        [sloth(SERVED | {"alerting": {"name": "ShopFails", "page_alert": {"labels": {"severity": "page"}}}})],
        [IN_KUBERNETES],
        [sloth(events(f"({rate(FAILED)} or on() vector(0))", f"{rate(ALL)} > 0"))],
        [sloth(events(f"{rate(ALL)} - {rate(GOOD)}", rate(ALL)))],
        [sloth(raw(f"{rate(FAILED)} / {rate(ALL)}"))],
        [sloth(raw(f"1 - ({rate(GOOD)} / {rate(ALL)})"))],
        [pyrra(pyrra_ratio())],
        [openslo(indicator=indicator(bad=f"sum({FAILED})", total=f"sum({ALL})"), alertPolicies=["burn"])],
        [openslo(indicatorRef="ok", alertPolicies=[{"alertPolicyRef": "burn"}]), SLI],
    ],
)
def test_every_spelling_of_a_ratio_gives_the_same_service(documents):
    report = report_on(*documents)
    assert list(statuses(report).values()) == ["same"]
    assert services() == {"shop": {"objective": "99.95 %", "counters": COUNTERS}}
    assert report_on(*documents)["added"] == [], "a second import adds nothing"


@pytest.mark.parametrize(
    ("errors", "total", "expected"),
    [
        (rate("failed_total"), rate("all_total"), {"total": "all_total", "errors": "failed_total"}),
        (rate('t{code=~"5.."}'), rate('t{code!~"4.."}'), {"total": 't{code!~"4.."}', "bad": 'code=~"5.."'}),
        (rate(r't{path=~"/a\\.b"}'), rate("t"), {"total": "t", "bad": r'path=~"/a\\.b"'}),
        (rate("t") + "-" + rate('t{code="200",cut=""}'), rate("t"), {"total": "t", "bad": ['code!="200"', 'cut!=""']}),
        (rate('t_bucket{le="+Inf",code="500"}'), rate("t_count"), {"total": "t_count", "bad": 'code="500"'}),
        (rate('t{a="b"}'), "sum by (route) (rate(t[5m]))", {"total": "t", "bad": 'a="b"', "part": "route"}),
    ],
)
def test_the_settings_select_what_the_queries_do(errors, total, expected):
    report_on(sloth(events(errors, total)))
    assert services()["shop"]["counters"] == {"prometheus": PROMETHEUS, "past": "62d"} | expected


@pytest.mark.parametrize(
    ("document", "reason"),
    [
        (sloth(raw("avg_over_time(queue_age[{{.window}}])")), "it computes avg_over_time(queue_age[5m])"),
        (sloth(raw("1 - avg_over_time(probe_success[{{.window}}])")), "blackbox_exporter"),
        (sloth(events(f"2 * {rate(FAILED)}", rate(ALL))), "only a ratio of two counters"),
        (sloth(events(f"{rate(FAILED)} > bool 0", rate(ALL))), "only a ratio of two counters"),
        (sloth(events(f"sum(rate({FAILED}[5m] offset 1h))", rate(ALL))), "only a ratio of two counters"),
        (sloth(events("sum(job:failed:rate5m)", "sum(job:all:rate5m)")), "only a ratio of two counters"),
        (sloth(events(rate('http_total{code="500"}'), rate(ALL))), 'only its total has job="shop"'),
        (sloth(events(rate('t{code=~"5..|429"}'), rate('t{code!~"4.."}'))), "only its total has code"),
        (sloth(events(f"{rate('other')} - {rate(GOOD)}", rate(ALL))), "subtracts from other requests"),
        (sloth(events(rate(ALL), rate(ALL))), "the same requests"),
        (sloth(events("sum(", rate(ALL))), "not valid PromQL"),
        (sloth(events(rate('t{job="{{ .Values.job }}"}'), rate("t"))), "template"),
        (sloth(events(["a"], rate(ALL))), "is missing"),
        (sloth(SERVED | {"objective": "high"}), "no number"),
        (sloth(SERVED | {"sli": {"plugin": {"id": "common/http"}}}), "plugin common/http"),
        (pyrra({"latencyNative": {"latency": "1s"}}), "native histogram"),
        (pyrra({"bool_gauge": {"metric": "up"}}), "counts no requests"),
        (openslo(indicator=indicator("Datadog", good="a", total="b")), "in Datadog"),
        (openslo(indicator=indicator(good="ok_total", total="all_total")), "a counter of their own"),
        (openslo(indicator={"spec": {"thresholdMetric": {}}}), "no ratioMetric"),
        (openslo(indicatorRef="elsewhere"), "SLI elsewhere"),
    ],
)
def test_anything_else_is_left_out_with_the_reason(document, reason):
    (check,) = report_on(document)["checks"]
    assert check["status"] == "left out"
    assert reason in reasons(check)


@pytest.mark.parametrize(("bound", "limit"), [('="0.25"', "250 ms"), (r'=~"1(\\.0)?"', "1000 ms")])
def test_a_bucket_becomes_the_slow_of_the_service_with_the_same_requests(bound, limit):
    success = f'http_seconds_bucket{{job="shop",code=~"2..",le{bound}}}'
    latency = {"success": {"metric": success}, "total": {"metric": 'http_seconds_count{job="shop",code=~"2.."}'}}
    report_on(pyrra({"latency": latency}, name="quick"), pyrra(pyrra_ratio()))
    assert services()["shop"]["slow"] == {"limit": limit, "objective": "99.95 %"}
    assert services()["shop"]["counters"] == COUNTERS | {"duration": "http_seconds"}


def test_a_second_limit_is_left_out_and_that_of_another_service_stays_apart():
    report = report_on(sloth(SERVED, QUICK, QUICK | {"name": "second"}), sloth(QUICK, service="cart"))
    assert statuses(report) == {"served": "same", "second": "left out", "quick": "changed"}
    assert services()["shop"]["slow"] == {"limit": "250 ms", "objective": "99 %"}


def latency(histogram, conditions="", name="quick"):
    success, total = f'{histogram}_bucket{{le="0.25",{conditions}}}', f"{histogram}_count{{{conditions}}}"
    return pyrra({"latency": {"success": {"metric": success}, "total": {"metric": total}}}, name)


@pytest.mark.parametrize(
    ("status", "bad"),
    [
        ('code=~"2.."', 'code=~"5.."'),
        ('code!~"5.."', 'code=~"5.."'),
        ('code!="404"', 'code=~"5.."'),
        ('status="2xx"', 'status=~"5.."'),
        ('result="ok"', 'result!="ok"'),
        ('result!="error"', 'result="error"'),
        ("", 'code=~"5.."'),
    ],
)
def test_a_latency_slo_alone_becomes_a_service_without_an_objective_for_availability(status, bad):
    (check,) = report_on(latency("http_seconds", f'job="shop",{status}'))["checks"]
    assert f"the default objective, and {bad} counts as failed" in reasons(check)
    assert services()["quick"] == {
        "counters": COUNTERS | {"total": TIMED, "bad": bad, "duration": "http_seconds"},
        "slow": {"limit": "250 ms", "objective": "99.95 %"},
    }


def test_a_latency_slo_of_fewer_requests_than_its_neighbour_keeps_its_conditions():
    total, fast = TIMED.replace("}", ',verb!="WATCH"}'), FAST.replace("}", ',verb!="WATCH"}')
    report_on(sloth(SERVED, events(f"{rate(total)} - {rate(fast)}", rate(total), name="quick", objective=90)))
    assert "slow" not in services()["shop-served"]
    assert services()["shop-quick"] == {
        "counters": COUNTERS | {"total": total, "duration": "http_seconds"},
        "slow": {"limit": "250 ms", "objective": "90 %"},
    }


def test_a_latency_slo_of_failed_requests_is_left_out():
    (check,) = report_on(latency("http_seconds", 'code="500"'))["checks"]
    assert (check["status"], "selects no successful requests" in reasons(check)) == ("left out", True)


def with_time_window(**window):
    return openslo(indicator=indicator(bad=FAILED, total=ALL), timeWindow=[window])


@pytest.mark.parametrize(
    ("document", "window"),
    [
        (pyrra(pyrra_ratio(), window="4w"), "28d"),
        (pyrra(pyrra_ratio(), window="168h"), "7d"),
        (pyrra(pyrra_ratio(), window="4w2d"), None),
        (with_time_window(duration="1M", isRolling=True), None),
        (with_time_window(duration="1Q", isRolling=True), "90d"),
        (with_time_window(duration="1M", isRolling=False), "month"),
        (with_time_window(duration="1Q", calendar={"timeZone": "UTC"}), "quarter"),
        (with_time_window(count=2, unit="Week", isRolling=True), "14d"),
    ],
)
def test_the_window_is_kept(document, window):
    (check,) = report_on(document)["checks"]
    assert (check["status"], services()["shop"].get("window")) == ("same", window)
    assert "is not for" not in str(check["notes"])


@pytest.mark.parametrize(
    ("document", "words"),
    [
        (pyrra(pyrra_ratio(), window="1d"), "not for 1d"),
        (pyrra(pyrra_ratio(), window="13w"), "not for 13w"),
        (pyrra(pyrra_ratio(), window="7d12h"), "not for 7d12h"),
        (pyrra(pyrra_ratio(), window="long"), "not for long"),
        (with_time_window(duration="1w", isRolling=False), "not for a calendar period of 1w"),
    ],
)
def test_a_window_that_cannot_be_kept_is_named(document, words):
    (check,) = report_on(document)["checks"]
    assert words in str(check["notes"])
    assert "window" not in services()["shop"]


def test_a_latency_slo_takes_the_window_of_its_service():
    (check,) = report_on(pyrra(pyrra_ratio(), window="2w"), latency("http_seconds", 'job="shop"'))["checks"]
    assert services()["shop"]["window"] == "14d"
    assert "the error budget of quick is not for 30d" in str(check["notes"])


@pytest.mark.parametrize(("histogram", "is_joined"), [("app_request_seconds", True), ("app_disk_seconds", False)])
def test_without_conditions_the_names_must_show_the_same_requests(histogram, is_joined):
    ratio = {"ratio": {"errors": {"metric": "app_errors_total"}, "total": {"metric": "app_requests_total"}}}
    report_on(pyrra(ratio), latency(histogram))
    assert ("slow" in services()["shop"]) == is_joined


def test_two_stages_with_the_same_queries_each_get_their_limit():
    report_on(*[pyrra(pyrra_ratio()), latency("http_seconds", 'job="shop"')] * 2)
    assert [service["slow"]["limit"] for service in services().values()] == ["250 ms", "250 ms"]


def with_alerting(document, **alerting):
    return document | {"spec": document["spec"] | {"alerting": alerting}}


OFF = {"disable": True}


@pytest.mark.parametrize(
    ("document", "loses_alerts"),
    [
        (sloth(SERVED | {"alerting": {"page_alert": OFF, "ticket_alert": OFF}}), False),
        (sloth(SERVED | {"alerting": {"pageAlert": OFF}}), True),
        (sloth(SERVED | {"alerting": {"page_alert": OFF, "ticket_alert": OFF}}, QUICK), True),
        (with_alerting(pyrra(pyrra_ratio()), disabled=True), False),
        (with_alerting(pyrra(pyrra_ratio()), burnrates=False), False),
        (openslo(indicator=indicator(bad=FAILED, total=ALL)), False),
        (openslo("v1alpha", {"ratioMetrics": ALPHA}), False),
    ],
)
def test_an_slo_that_never_paged_notifies_nobody(document, loses_alerts):
    (check,) = report_on(document)["checks"]
    assert services()["shop"]["notify"] == "none"
    assert services()["shop"]["counters"].items() >= COUNTERS.items()
    assert ("reach nobody" in reasons(check)) == loses_alerts


def test_a_latency_slo_without_pages_does_not_silence_its_service():
    report = report_on(sloth(SERVED, QUICK | {"alerting": {"page_alert": OFF}}))
    assert (statuses(report), services()["shop"].get("notify")) == ({"served": "same"}, None)


def test_the_alerts_of_sloth_are_not_taken_for_those_of_gatus():
    report = report_on(sloth(SERVED | {"alerting": {"labels": {"team": "a"}, "page_alert": {"labels": {"a": "b"}}}}))
    assert [note for note in report["notes"] if "slos/0.yaml" in note] == []


def test_several_slos_of_a_service_are_named_apart():
    report_on(sloth(SERVED, events(rate('t{a="b"}'), rate("t"), name="shop-paid")))
    assert list(services()) == ["shop-served", "shop-paid"]


def test_each_difference_is_named_once():
    write({f"{name}.yaml": pyrra(pyrra_ratio(), name, window="1d") for name in "abc"})
    output = run("import", ".", "--prometheus", PROMETHEUS).output
    assert [output.count(words) for words in ("not for 1d", "by downtime", "its own rule")] == [1, 1, 1]


def test_several_labels_of_a_grouping_are_named():
    (check,) = report_on(pyrra(pyrra_ratio(grouping=["route", "method"])))["checks"]
    assert "not divided by route, method" in reasons(check)


def test_without_a_prometheus_the_option_is_asked_for():
    write({"slo.yaml": sloth(SERVED)})
    result = run("import", "slo.yaml", "--json")
    assert result.exit_code == 1
    assert "add --prometheus URL" in reasons(json.loads(result.stdout)["checks"][0])


def test_other_imports_do_not_load_the_parser():
    code = "import sys, fivenines.commands.setup.importing; sys.exit('promql_parser' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0
