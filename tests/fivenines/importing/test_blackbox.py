"""Importing blackbox_exporter: how targets, modules and thresholds are found."""

import re

import pytest

from fivenines.importing.patterns import from_go
from tests.fivenines.importing.blackbox_jobs import PASS_TARGET, job
from tests.fivenines.importing.importer import imported, reasons, services, statuses, written

MODULES = """
    modules:
      http_2xx: {prober: http, timeout: 5s, http: {preferred_ip_protocol: ip4, ip_protocol_fallback: false}}
      http2: {prober: http, http: {valid_http_versions: [HTTP/2.0], fail_if_body_json_matches_cel: body.down}}
      ping: {prober: icmp, icmp: {ttl: 5}}
      postgres:
        prober: tcp
        tcp: {query_response: [{send: !!binary AAAACATSFi8=}, {expect_bytes: S}, {starttls: true}]}
    """


def with_jobs(*jobs, files=None, **keys):
    given = {"blackbox.yml": MODULES, "prometheus.yml": {"scrape_configs": list(jobs), **keys}}
    return imported(given | (files or {}), *given)


def test_intervals_and_timeouts_are_those_that_the_exporter_gets():
    with_jobs(
        job("http_2xx", "a.example"),
        job("http_2xx", "b.example", scrape_interval="3s"),
        job("ping", "c.example", scrape_timeout="20s"),
        {"job_name": "node", "static_configs": [{"targets": ["d.example:9100"]}]},
        **{"global": {"scrape_interval": "30s"}},
    )
    assert {name: (service["every"], service["within"]) for name, service in services().items()} == {
        "a.example": ("30s", "5s"),
        "b.example": ("3s", "2.5s"),
        "c.example": ("30s", "19.5s"),
    }
    assert (
        services()["a.example"].items() >= {"get": "http://a.example", "status": "2xx", "follow": 10, "ip": 4}.items()
    )


def test_target_files_and_relabelling_choose_target_and_module():
    rules = [
        {"source_labels": ["env"], "regex": "test", "action": "drop"},
        {"source_labels": ["module"], "regex": "(.+)", "target_label": "__param_module"},
        {"source_labels": ["__address__", "path"], "regex": "(.*);(/.*)", "replacement": "https://${1}$2", "target_label": "__address__"},
    ]  # fmt: skip
    groups = """[{"targets": ["a.example"], "labels": {"path": "/health"}},
                 {"targets": ["b.example"], "labels": {"module": "ping"}},
                 {"targets": ["c.example"], "labels": {"env": "test"}}]"""
    discovery = [{"files": ["/etc/prometheus/targets/*.json"]}]
    with_jobs(
        job("http_2xx", file_sd_configs=discovery, relabel_configs=rules + PASS_TARGET),
        files={"targets/web.json": groups},
    )
    assert [service.get("get") or service["url"] for service in services().values()] == [
        "https://a.example/health",
        "icmp://b.example",
    ]


def test_alert_rules_give_the_thresholds_of_the_targets_they_select():
    rules = [
        {"alert": "Down", "expr": "probe_success == 0", "for": "5m"},
        {"alert": "ShopDown", "expr": r'probe_success{instance=~"https://shop\\..*"} == 0', "for": "1m"},
        {"alert": "Open", "expr": 'probe_success{instance="closed.example"} == 1'},
        {"alert": "Slow", "expr": 'avg_over_time(probe_duration_seconds{job!="ping"}[1m]) > 1.5'},
        {"alert": "Expiry", "expr": "(probe_ssl_earliest_cert_expiry - time()) / 86400 < 20"},
        {"alert": "Loss", "expr": "avg_over_time(probe_success[5m]) < 0.9"},
    ]
    report = with_jobs(
        job("http_2xx", "https://shop.example"),
        job("ping", "gateway.example", "closed.example"),
        rule_files=["/etc/prometheus/rules/*.yml"],
        alerting={"alertmanagers": [{"static_configs": [{"targets": ["alertmanager:9093"]}]}]},
        files={"rules/probes.yml": {"groups": [{"rules": rules}]}},
    )
    assert [(each["page_after"], each.get("slow"), each.get("min_days")) for each in services().values()] == [
        ("1m", "1.5s", 20),
        ("5m", None, None),
    ]
    assert statuses(report)["closed.example"] == "left out"
    assert any("Loss is not imported" in note for note in report["notes"])
    assert written()["notify"] == [{"alertmanager": "http://alertmanager:9093"}]


@pytest.mark.parametrize(
    ("scrape", "status", "reason"),
    [
        (job("http2", "a.example"), "changed", "HTTP/2.0.*fail_if_body_json_matches_cel"),
        (job("other", "a.example"), "left out", "module other"),
        (job("postgres", "a.example"), "left out", "HOST:PORT"),
        (job("ping", "a.example", relabel_configs=[]), "left out", "no target"),
        (job("ping", kubernetes_sd_configs=[{"role": "node"}]), "left out", "kubernetes_sd_configs"),
        (job("ping", file_sd_configs=[{"files": ["/gone/*.yml"]}]), "left out", "is not here"),
        (job("ping", "a.example", scrape_interval="often"), "left out", "scrape_interval"),
    ],
)
def test_nothing_is_dropped_silently(scrape, status, reason):
    (check,) = with_jobs(scrape)["checks"]
    assert check["status"] == status
    assert re.search(reason, reasons(check))


def test_a_dialogue_may_send_binary_data():
    with_jobs(job("postgres", "db.example:5432"))
    assert services()["db.example-5432"]["talk"] == [
        {"send_hex": "0000000804d2162f0a", "expect_bytes": "S", "starttls": True}
    ]


def test_probe_resources_and_helm_values():
    report = imported({"all.yaml": """
        kind: HelmRelease
        spec:
          values:
            config: {modules: {tcp: {prober: tcp}, http_2xx: {prober: http}}}
            serviceMonitor: {targets: [{name: shop, url: "https://shop.example", interval: 1m}]}
            prometheusRule: {rules: [{alert: Down, expr: 'probe_success{lan="yes"} == 0', for: 15m}]}
        ---
        kind: Probe
        metadata: {name: lan}
        spec:
          module: tcp
          prober: {url: "exporter:9115"}
          targets: {staticConfig: {static: ["${NAS}:2049"]}}
          metricRelabelings: [{targetLabel: lan, replacement: "yes"}]
        """})  # fmt: skip
    assert set(statuses(report).values()) == {"same"}
    shop, nas = services().values()
    assert (shop["every"], shop["notify"]) == ("1m", "none")
    assert (nas["url"], nas["every"], nas["page_after"]) == ("tcp://${NAS}:2049", "30s", "15m")


@pytest.mark.parametrize(
    ("pattern", "matching", "other"),
    [
        ("^+OK", "OK", "NO"),
        ("^ok$", "ok", "ok\n"),
        ("(?m)^ok$", "ok\n", "oks"),
        (r"[[:digit:]$]+\z", "a$1", "1\n"),
        (r"\Qa.b\E(?<n>c)", "a.bc", "axbc"),
    ],
)
def test_go_patterns_keep_their_meaning(pattern, matching, other):
    translated = re.compile(from_go(pattern, multiline_text=True))
    assert (bool(translated.search(matching)), bool(translated.search(other))) == (True, False)


LEFT = "(probe_ssl_earliest_cert_expiry - time())"


@pytest.mark.parametrize(
    ("expressions", "days"),
    [([f"{LEFT} <= 0"], None), ([f"{LEFT} < 0", f"{LEFT} / 86400 < 9 and {LEFT} > 0"], 9), ([f"{LEFT} >= 0 and {LEFT} < 3 * 86400"], 3)],
)  # fmt: skip
def test_an_alert_on_expired_certificates_does_not_turn_the_warning_off(expressions, days):
    rules = [{"alert": "Expiry", "expr": expression} for expression in expressions]
    with_jobs(job("http_2xx", "https://a.example"), rule_files=["r.yml"], files={"r.yml": {"rules": rules}})
    assert services()["a.example"].get("min_days") == days


def test_a_notice_of_recovery_does_not_mean_that_probes_must_fail():
    rules = [{"alert": "Down", "expr": "probe_success == 0"}, {"alert": "Back", "expr": "probe_success == 1"}]
    report = with_jobs(job("ping", "a.example"), rule_files=["r.yml"], files={"r.yml": {"rules": rules}})
    assert statuses(report) == {"a.example": "same"}


def test_the_operators_other_resources_are_handled():
    report = imported({"blackbox.yml": MODULES, "all.yaml": """
        kind: ScrapeConfig
        metadata: {name: lan}
        spec:
          metricsPath: /probe
          scrapeInterval: 2m
          params: {module: [ping]}
          staticConfigs: [{targets: [a.example]}]
          relabelings: [{sourceLabels: [__address__], targetLabel: __param_target}]
        ---
        kind: ServiceMonitor
        metadata: {name: blackbox}
        spec:
          endpoints:
            - {path: /metrics}
            - {path: /probe, params: {module: [http_2xx], target: ["https://b.example"]}}
            - {path: /probe, params: {module: [http_2xx]}}
        ---
        kind: Probe
        metadata: {name: origin}
        spec:
          params: [{name: hostname, values: [shop.example]}]
          targets: {staticConfig: {static: [c.example]}}
        """})  # fmt: skip
    assert statuses(report) == {
        "a.example": "same",
        "b.example": "same",
        "job blackbox": "left out",
        "c.example": "same",
    }
    ping, _, origin = services().values()
    assert (ping["url"], ping["every"], origin["headers"]) == ("icmp://a.example", "2m", {"Host": "shop.example"})
