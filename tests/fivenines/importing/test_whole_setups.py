"""What an import makes of everything around the checks: groups, pages, generators, and who was alerted."""

import asyncio
import json
import sqlite3
from contextlib import closing

import dns.message
import dns.rrset
import pytest
import yaml

from canary.patterns.match import search_here
from fivenines.config import load, parse
from tests.fivenines.importing.blackbox_jobs import job
from tests.fivenines.importing.importer import imported, reasons, run, services, statuses, write, written

pytestmark = pytest.mark.slow

SLACK = {"alerting": {"slack": {"webhook-url": "https://hooks.example/a"}}}
ALERTS = {"alerts": [{"type": "slack"}]}
ROUTE = """
    kind: HTTPRoute
    spec: {hostnames: ["{{ .Release.Name }}.home.example", "a.b.home.example", "shop.${DOMAIN}"]}
    """


def endpoint(name, **keys):
    return {"name": name, "url": "https://a.example/", "conditions": ["[STATUS] == 200"]} | keys


def gatus(*endpoints, **keys):
    return {"gatus.yaml": {"endpoints": list(endpoints), **keys}}


def rules(*expressions):
    return {"rules.yaml": {"rules": [{"alert": "A", "expr": each, "for": "5m"} for each in expressions]}}


def notes(report):
    return " ".join(report["notes"])


def test_groups_and_the_title_come_along_and_a_name_that_is_used_twice_keeps_its_group():
    endpoints = [endpoint("Web", group="Shop"), endpoint("db", group="Shop"), endpoint("db", group="Lab")]
    imported(gatus(*endpoints) | {"ui.yaml": {"ui": {"title": "Acme status"}}})
    config = load(None)
    assert config.cfa.inventory.groups() == {"Shop": ["shop-web", "shop-db"], "Lab": ["lab-db"]}
    assert [service.title for service in config.services.values()] == ["Web", "Shop / db", "Lab / db"]
    assert config.console.status_title == "Acme status"
    assert not imported({}, "gatus.yaml", "ui.yaml")["written"]


def test_every_other_setting_of_gatus_is_named():
    settings = {"security": {"basic": {}}, "announcements": [{"message": "a"}], "ui": {"logo": "a"}, "novel": 1}
    report = imported(gatus(endpoint("a", ui={"hide-url": True}), **settings, **SLACK))
    assert [
        word for word in ("security", "announcements", "ui.logo", "novel", "slack") if word not in notes(report)
    ] == []
    assert "ui is not imported" in report["checks"][0]["notes"]


def test_upptime_keeps_its_title_and_names_the_rest():
    site = {"name": "a", "url": "https://a.example"}
    report = imported({"u.yml": {"sites": [site], "status-website": {"name": "Acme", "cname": "s.example"}}})
    assert (written()["console"], "status-website.cname" in notes(report)) == ({"status_title": "Acme"}, True)


def test_an_endpoint_without_alerts_notifies_nobody_and_the_others_share_their_destination():
    imported(gatus(endpoint("a", **ALERTS), endpoint("b", **ALERTS), endpoint("lab"), **SLACK))
    assert [service.get("notify") for service in services().values()] == [None, None, "none"]
    assert len(written()["notify"]) == 1
    assert not load(None).cfa.inventory.notifies("lab")


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ('gatus_results_endpoint_success{group="out",job="gatus"} == 0', [("5m", None), ("2m", "none")]),
        ("rate(gatus_results_total[5m]) < 1", [("2m", None), ("2m", None)]),
    ],
)
def test_an_endpoint_on_which_prometheus_may_alert_still_pages(expression, expected):
    report = imported(gatus(endpoint("a", group="out"), endpoint("b")) | rules(expression))
    assert [(service["page_after"], service.get("notify")) for service in services().values()] == expected
    assert "rules.yaml:2" in notes(report)


@pytest.mark.parametrize(
    ("expressions", "notify"),
    [
        (['probe_success{instance="a.example"} == 0'], "none"),
        (['probe_success{instance="a.example"} == 0', "avg_over_time(probe_success[5m]) < 0.9"], None),
        (['probe_success{cluster="prod"} == 0'], None),
        ([], None),
    ],
)
def test_a_probe_notifies_nobody_only_if_every_rule_is_known_to_leave_it_out(expressions, notify):
    probe = {"kind": "Probe", "spec": {"targets": {"staticConfig": {"static": ["a.example", "b.example"]}}}}
    imported({"probe.yaml": probe} | rules(*expressions))
    assert [service.get("notify") for service in services().values()] == [None, notify]


def test_an_alert_that_may_cover_a_probe_gives_its_wait_and_is_named():
    probe = {"kind": "Probe", "spec": {"targets": {"staticConfig": {"static": ["a.example"]}}}}
    (check,) = imported({"probe.yaml": probe} | rules('probe_success{service="exporter"} == 0'))["checks"]
    assert services()["a.example"]["page_after"] == "5m"
    assert "the alert at rules.yaml:2" in reasons(check)


def test_the_labels_in_helm_values_decide_which_targets_an_alert_covers():
    targets = [
        {"name": "a", "url": "https://a.example", "additionalMetricsRelabels": {"tier": "lab"}},
        {"name": "b", "url": "https://b.example"},
    ]
    monitor = {"targets": targets, "defaults": {"additionalMetricsRelabels": {"tier": "live"}}}
    imported({"values.yaml": {"serviceMonitor": monitor}} | rules('probe_success{tier="live"} == 0'))
    lab, live = services().values()
    assert (lab["notify"], live["page_after"], live.get("notify")) == ("none", "5m", None)


@pytest.mark.parametrize(
    ("more", "notify"),
    [
        ({"rule_files": None}, "none"),
        ({"rule_files": ["elsewhere.yml"]}, None),
        ({"remote_write": [{"url": "https://m.example"}]}, None),
    ],
)
def test_the_probes_of_a_prometheus_without_rules_notify_nobody(more, notify):
    config = {"global": {"scrape_interval": "15s"}, "scrape_configs": [job("http_2xx", "a.example")]}
    imported({"prometheus.yml": config | more})
    assert services()["a.example"].get("notify") == notify


def test_the_values_of_grafana_are_not_taken_for_gatus_and_its_alerts_on_probes_are_named():
    rule = {"data": [{"relativeTimeRange": {"from": 600}, "model": {"expr": "min(probe_success)"}}]}
    report = imported({"values.yaml": {"image": "grafana", "alerting": {"rules.yaml": {"rules": [rule]}}}}, ".")
    assert (statuses(report), report["notes"]) == ({"Grafana's alert rules": "left out"}, [])


def test_the_templates_of_other_programs_are_no_error_and_share_one_note():
    template = "{{- if .Values.on }}\nkind: ConfigMap\n{{- end }}"
    write(gatus(endpoint("a")) | {"cache/a.yaml": template, "cache/b.yaml": template})
    result = run("import", ".")
    assert (result.exit_code, result.stderr) == (0, "")
    assert "skipped (2 in all), such as cache/a.yaml" in result.stdout
    assert len(imported({"gatus/c.yaml": template}, ".", "cache/a.yaml")["problems"]) == 2


def test_connectivity_becomes_a_service_that_the_others_need():
    write({"fivenines.yaml": {"services": {"connectivity": "https://other.example/"}}})
    imported(gatus(endpoint("a", **ALERTS), connectivity={"checker": {"target": "192.0.2.1:53"}}, **SLACK))
    assert services()["connectivity-2"].items() >= {"url": "tcp://192.0.2.1:53", "notify": "none"}.items()
    assert load(None).cfa.inventory.dependencies_of("a") == {"connectivity-2"}


@pytest.mark.parametrize(
    ("condition", "must_be_empty"),
    [("len([BODY]) == 0", True), ("len([BODY]) < 1", True), ('[BODY] == ""', True), ("len([BODY]) > 0", False)],
)
def test_a_condition_on_whether_dns_has_a_record_can_fail(condition, must_be_empty):
    query = {"query-name": "a.example", "query-type": "A"}
    imported(gatus(endpoint("a", url="ns.example", dns=query, conditions=[condition])))
    (check,) = load(None).canary.checks
    response = dns.message.make_response(dns.message.make_query("a.example", "A"))
    assert (asyncio.run(check.problem(response.to_wire(), search_here)) is None) == must_be_empty
    response.answer.append(dns.rrset.from_text("a.example.", 60, "IN", "A", "192.0.2.1"))
    assert (asyncio.run(check.problem(response.to_wire(), search_here)) is None) != must_be_empty


@pytest.mark.parametrize(
    ("text", "name", "is_in_cluster"),
    [
        ("image: ghcr.io/home-operations/gatus-sidecar\n{{ end }}", "gatus-sidecar", True),
        ("annotations: {gatus.home-operations.com/enabled: 'true'}", "gatus-sidecar's annotations", True),
        ("labels: {gatus.io/enabled: 'true'}", "k8s-sidecar", True),
        ("name: gatus\nimage: kiwigrid/k8s-sidecar", "k8s-sidecar", True),
        ("kind: KumaEntity", "AutoKuma's resources", True),
        ("labels: {kuma.shop.http.url: 'https://a.example'}", "AutoKuma", False),
    ],
)
def test_a_generator_is_named_even_if_no_check_is_written(text, name, is_in_cluster):
    report = imported({"in/app.yaml": text, "in/route.yaml": ROUTE}, "in")
    assert statuses(report) == {name: "left out"}
    assert report["discover"] == ({"kubernetes": {"domains": ["${DOMAIN}", "home.example"]}} if is_in_cluster else None)


def test_a_comment_and_the_sidecar_of_another_program_are_no_generators():
    files = {"grafana.yaml": "image: kiwigrid/k8s-sidecar", "old.yaml": "a: 1\n# image: gatus-sidecar"}
    report = imported(gatus(endpoint("a")) | files, ".")
    assert (statuses(report), report["discover"]) == ({"a": "same"}, None)


def test_the_printed_entry_is_valid_and_chooses_the_ingresses_of_a_probe():
    expression = {"key": "env", "operator": "NotIn", "values": ["dev", "test"]}
    ingress = {"selector": {"matchLabels": {"tier": "public"}, "matchExpressions": [expression]}}
    write({"p.yaml": {"kind": "Probe", "metadata": {"namespace": "shop"}, "spec": {"targets": {"ingress": ingress}}}})
    advice, section, *_ = run("import", "p.yaml").output.split("\n\n")[1:]
    assert "your own domains" in advice
    (entry,) = parse(json.dumps(yaml.safe_load(section)), "f.yaml").discover.kubernetes
    assert (entry.namespaces, entry.selector) == (("shop",), "tier=public,env notin (dev,test)")


def test_a_warning_that_holds_for_many_checks_is_given_once():
    conditions = [["[STATUS] == 200", f"[RESPONSE_TIME] < {limit}"] for limit in (100, 200, 300)]
    write(gatus(*(endpoint(f"s{n}", conditions=each, retries=1) for n, each in enumerate(conditions))))
    output = run("import", "gatus.yaml").output
    assert [output.count(text) for text in ("RESPONSE_TIME", "retries", "notify: none", " [1]\n")] == [1, 1, 1, 3]


def test_kuma_brings_its_groups_and_public_pages():
    with closing(sqlite3.connect("kuma.db")) as database:
        database.executescript("""
            CREATE TABLE monitor (id, name, type, url, maxretries, parent);
            INSERT INTO monitor VALUES (1, 'Shop', 'http', 'https://a.example/', 0, 4),
                (2, 'Blog', 'http', 'https://b.example/', 0, NULL), (3, 'Queue', 'mqtt', NULL, 0, NULL),
                (4, 'Sales', 'group', NULL, 0, NULL);
            CREATE TABLE status_page (id, slug, title, published);
            INSERT INTO status_page VALUES (1, 'acme', 'Acme ${X}', 1), (2, 'draft', 'Draft', 0), (3, 'empty', 'E', 1);
            CREATE TABLE `group` (id, name, status_page_id, weight);
            INSERT INTO `group` VALUES (1, 'Other', 1, 2), (2, 'Web', 1, 1), (3, 'Web', 2, 1);
            CREATE TABLE monitor_group (monitor_id, group_id, weight);
            INSERT INTO monitor_group VALUES (1, 2, 2), (2, 2, 1), (3, 1, 1), (4, 1, 2), (1, 3, 1);
        """)
    report = imported({}, "kuma.db")
    config = load(None)
    assert statuses(report) == {"Shop": "same", "Blog": "same", "Queue": "left out"}
    assert config.cfa.inventory.groups() == {"Sales": ["shop"], "Web": ["blog"]}
    assert not config.cfa.inventory.notifies("shop")
    (page,) = config.console.customer_pages
    assert (page.name, page.title, list(page.services)) == ("acme", "Acme ${X}", ["blog", "shop"])
    assert [each["status"] for each in report["status_pages"]] == ["changed", "left out", "left out"]
    assert "lacks Queue" in reasons(report["status_pages"][0])
    assert not imported({}, "kuma.db")["written"]
