"""What the chart renders, and which values it refuses. This needs Helm, but no cluster."""

import re
import ssl
from pathlib import Path
from typing import Any

import pytest
import yaml

from fivenines_core.model.join_token import JoinToken, pin_of
from fivenines_core.model.release import __version__
from tests.deployed.chart import CHART, configuration, helm_template, pod_of, render
from tests.deployed.kubernetes_guide import (
    INGRESS_SERVICE,
    PUSHING,
    ROOT,
    SHIPPER_CONFIG,
    SHIPPERS_POLICY,
    ZONES,
    values,
)
from tests.deployed.pod_runner import decoded

pytestmark = pytest.mark.peer("helm")


def test_the_chart_has_the_version_of_the_source() -> None:
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert chart["version"] == chart["appVersion"] == __version__


def test_each_zone_gets_its_own_token_that_pins_the_certificate() -> None:
    for _ in range(8):  # so that nearly every character of base64 occurs in a pin
        objects = render(values())
        certificate = ssl.PEM_cert_to_DER_cert(decoded(objects["Secret/mon-certificate"])["tls.crt"])
        tokens = [JoinToken.parse(text) for text in decoded(objects["Secret/mon-tokens"]).values()]
        assert {token.pin for token in tokens} == {pin_of(certificate)}
        assert len({token.secret for token in tokens}) == len(ZONES)


def test_a_canary_stays_in_its_zone_and_sees_only_its_own_secrets() -> None:
    objects = render(values("Secrets", "Metrics"))
    for zone in ZONES:
        pod = pod_of(objects[f"StatefulSet/mon-canary-{zone}"])
        (secret,) = (volume["secret"] for volume in pod["volumes"] if "secret" in volume)
        assert secret["items"] == [{"key": zone, "path": "token"}]
        assert pod["containers"][0]["envFrom"] == [{"secretRef": {"name": "checks"}}]
        assert pod["nodeSelector"] == {"topology.kubernetes.io/zone": zone}


def test_with_existing_secrets_every_rendering_is_the_same() -> None:
    chosen = values("GitOps", "Metrics")
    chosen["existingSecrets"]["metrics"] = "scraping"
    assert render(chosen) == render(chosen)


@pytest.mark.parametrize(
    "text",
    [
        '---\n# café {{ .Values }} 🙂\nservices:\n  no: {url: "https://${HOST}/", expect: 00123, body: \'\\d "\'}\n\n',
        "  services:\r\n    shop: https://shop.example",
    ],
)
def test_the_configuration_arrives_as_it_was_written(text: str) -> None:
    assert render({"config": text})["ConfigMap/mon-config"]["data"]["config.yaml"] == text


def test_by_default_the_console_is_private_and_the_other_components_are_closed(tmp_path: Path) -> None:
    config = configuration(render(values()), tmp_path)
    assert config.console.private
    assert config.cfa.host == config.collector.host == "127.0.0.1"


def test_the_console_answers_to_the_name_of_its_ingress(tmp_path: Path) -> None:
    chosen = values() | {"ingress": {"enabled": True, "host": "in.example"}, "console": {"url": "https://mon.example"}}
    chosen["config"] += "allowed_hosts: [alias.example]\n"
    assert configuration(render(chosen), tmp_path).console.own_names == ("alias.example", "in.example", "mon.example")


def test_prometheus_gets_a_token_that_only_reads(tmp_path: Path) -> None:
    config = configuration(render(values("Metrics", "Open the console")), tmp_path)
    token_file = Path("/etc/fivenines-metrics/token")
    assert config.collector.read_token_file == config.cfa.read_token_file == token_file
    assert token_file not in (config.collector.token_file, config.cfa.operator_token_file)


def test_a_bucket_replaces_the_backup_volume_and_takes_further_settings(tmp_path: Path) -> None:
    chosen = values() | {"backup": {"bucket": "s3://backups/mon"}}
    chosen["config"] += "backup: {keep: 3}\n"
    objects = render(chosen)
    backup = configuration(objects, tmp_path).backup
    assert (backup.to, backup.keep) == ("s3://backups/mon", 3)
    assert "mon-backups" not in str(objects)


def test_a_restore_stops_the_centre_and_uses_its_volumes() -> None:
    objects = render(values() | {"restore": {"enabled": True, "from": "s3://backups/one.tar.gz"}})
    (job,) = (one for one in objects.values() if one["kind"] == "Job")
    centre = objects["StatefulSet/mon-centre"]
    assert centre["spec"]["replicas"] == 0
    assert pod_of(job)["volumes"] == pod_of(centre)["volumes"]
    assert pod_of(job)["containers"][0]["args"] == ["restore", "--force", "s3://backups/one.tar.gz"]


def test_claims_and_tokens_outlive_the_release() -> None:
    for one in render(values()).values():
        if one["kind"] in ("PersistentVolumeClaim", "Secret"):
            assert one["metadata"]["annotations"]["helm.sh/resource-policy"] == "keep"


def test_every_optional_value_gives_valid_objects() -> None:
    from kubernetes_validate import validate

    chosen = values("Secrets", "Open the console", "Metrics", PUSHING) | {"customers": "name,sla\n"}
    for role in ("centre", "canary"):
        chosen[role] |= {
            "env": [{"name": "EVERY", "value": "30"}],
            "secretFiles": ["one", "two"],
            "volume": {"storageClass": "fast"},
            "serviceAccountName": "monitoring",
            "podAnnotations": {"team": "ops"},
            "tolerations": [{"operator": "Exists"}],
        }
    chosen["centre"]["nodeSelector"] = {"pool": "stable"}
    chosen["canary"]["args"] = ["--allow-secret", "SHOP_*"]
    chosen["zones"] = [{"name": "1"}, {"name": "no", "nodeSelector": {}}]
    chosen["ingress"] |= {"className": "traefik", "annotations": {"team": "ops"}}
    chosen["gateway"] = {"service": {"type": "LoadBalancer", "annotations": {"team": "ops"}}}
    chosen["imagePullSecrets"] = [{"name": "registry"}]
    chosen["restore"] = {"enabled": True}
    for one in render(chosen).values():
        if one["kind"] != "ServiceMonitor":
            validate(one, "1.34", strict=True)


@pytest.mark.parametrize(
    ("mistake", "message"),
    [
        ({"config": ""}, "config is empty"),
        ({"config": "fivenines.yaml"}, "not its name"),
        ({"config": {"services": {}}}, "string"),
        ({"config": "state_dir: /data"}, "remove state_dir from config"),
        ({"config": "console: {private: true}"}, "remove console.private from config"),
        ({"config": "backup: /backups"}, "remove backup from config"),
        ({"zones": [{"name": "a"}, {"name": "a"}]}, "a is listed twice"),
        ({"zones": [{"name": "local"}]}, "the centre's own location"),
        ({"zones": [{"name": "Zone_A"}]}, "pattern"),
        ({"config": "customers: customers.csv"}, "--set-file customers=FILE"),
        ({"config": "customers: mine.csv", "customers": "name,sla"}, "write `customers: customers.csv`"),
        ({"customers": "customers.csv"}, "not its name"),
        ({"center": {}}, "center"),
        ({"ingress": {"enabled": True}}, "needs ingress.host"),
        ({"existingSecrets": {"tokens": "mine"}}, "set both"),
        (values("GitOps", "Metrics"), "needs existingSecrets.metrics"),
    ],
)
def test_a_mistake_in_the_values_is_refused(mistake: dict[str, Any], message: str) -> None:
    done = helm_template(values() | mistake)
    assert done.returncode != 0
    assert message in done.stderr


def test_with_ipv6_the_probes_reach_the_canaries() -> None:
    objects = render(values() | {"listenHost": "::"})
    (container,) = pod_of(objects[f"StatefulSet/mon-canary-{min(ZONES)}"])["containers"]
    assert {"name": "FIVENINES_HEALTH_PORT", "value": "[::]:8091"} in container["env"]


def test_the_centre_may_read_the_volume_of_logs() -> None:
    guide = (ROOT / "docs/reference/log-shipping.md").read_text(encoding="utf-8")
    (chosen,) = map(yaml.safe_load, re.findall(r"# values.yaml\n([^`]+)", guide))
    pod = pod_of(render(values() | chosen)["StatefulSet/mon-centre"])
    assert {"name": "logs", **chosen["centre"]["logVolume"]} in pod["volumes"]
    assert {"name": "logs", "mountPath": "/var/log/access", "readOnly": True} in pod["containers"][0]["volumeMounts"]
    assert pod["securityContext"]["supplementalGroups"] == [4]
    assert pod["securityContext"]["runAsNonRoot"]


@pytest.mark.parametrize("others", [(), ("Metrics",)])
def test_senders_reach_the_collector_with_their_token(others: tuple[str, ...], tmp_path: Path) -> None:
    assert "Service/mon-collector" not in render(values(*others))
    objects = render(values(PUSHING, *others))
    collector = configuration(objects, tmp_path).collector
    pod = pod_of(objects["StatefulSet/mon-centre"])
    (container,) = pod["containers"]
    (port,) = objects["Service/mon-collector"]["spec"]["ports"]
    assert {"name": port["targetPort"], "containerPort": collector.port} in container["ports"]
    assert collector.host == "0.0.0.0"
    (volume,) = (each for each in pod["volumes"] if each.get("secret", {}).get("secretName") == "senders")
    (mount,) = (each for each in container["volumeMounts"] if each["name"] == volume["name"])
    assert collector.token_file == Path(mount["mountPath"], "token")


def test_the_recipe_for_ingress_nginx_fits_the_chart() -> None:
    objects = render(values(PUSHING) | {"config": INGRESS_SERVICE}, "--namespace", "fivenines")
    service = objects["Service/mon-collector"]
    (port,) = service["spec"]["ports"]
    (output,) = yaml.safe_load(SHIPPER_CONFIG)["pipeline"]["outputs"]
    assert output["host"].replace("fivenines-", "mon-") == "{name}.{namespace}".format(**service["metadata"])
    assert output["port"] == port["port"]

    policy = yaml.safe_load(SHIPPERS_POLICY)["spec"]
    (rule,) = policy["ingress"]
    assert policy["podSelector"]["matchLabels"].items() <= service["spec"]["selector"].items()
    assert rule["ports"] == [{"port": port["port"]}]


@pytest.mark.parametrize("encoding", ["utf-8-sig", "cp1252", "utf-16"])
def test_the_customers_arrive_as_a_spreadsheet_saved_them(encoding: str, tmp_path: Path) -> None:
    saved = tmp_path / "saved.csv"
    saved.write_bytes("name,title,sla,services\r\nacme,Café €,basic,shop\r\n".encode(encoding))
    chosen = values()
    chosen["config"] += "slas: {basic: {target: 99.5 %}}\ncustomers: customers.csv\n"
    config = configuration(render(chosen, f"--set-file=customers={saved}"), tmp_path)
    assert config.customers["acme"].title == "Café €"


@pytest.mark.parametrize("customers", ["/etc/fivenines-secrets/customers.csv", "${CUSTOMERS}", "{acme: {sla: basic}}"])
def test_customers_from_elsewhere_need_no_file(customers: str) -> None:
    assert "binaryData" not in render({"config": f"customers: {customers}"})["ConfigMap/mon-config"]


def test_openshift_may_choose_the_user_and_the_groups() -> None:
    for one in render(values("OpenShift and pod security") | {"restore": {"enabled": True}}).values():
        if one["kind"] in ("StatefulSet", "Job"):
            context = pod_of(one)["securityContext"]
            assert context.keys().isdisjoint({"runAsUser", "runAsGroup", "fsGroup"})
            assert context["runAsNonRoot"]


def test_every_pods_ping_range_fits_into_a_user_namespace() -> None:
    texts = "".join(file.read_text() for file in (ROOT / "deploy").rglob("*.yaml") if file.is_file())
    assert set(re.findall(r'ping_group_range, value: "(.*?)"', texts)) == {"0 65535"}
