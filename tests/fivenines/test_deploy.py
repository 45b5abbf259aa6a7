"""The examples of deploy/ and their pages are well formed: commands exist and configurations load."""

import json
import re
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.config import load
from fivenines_core.io.listener import SERVING_PATH
from tests.dashboards.peers import program

ROOT = Path(__file__).resolve().parents[2]
DEPLOY = ROOT / "deploy"
DOCS = ROOT / "docs" / "reference" / "components.md"
OPERATING = ROOT / "docs/guide/operating.md"
PAGES = [
    DOCS,
    ROOT / "docs/reference/prometheus.md",
    ROOT / "docs/guide/locations.md",
    ROOT / "docs/guide/compose.md",
    OPERATING,
]
MANIFESTS = [
    document
    for path in sorted((DEPLOY / "kubernetes").glob("*.yaml"))
    if path.is_file()
    for document in yaml.safe_load_all(path.read_text())
]
COMPOSE: dict[str, Any] = yaml.safe_load((DEPLOY / "compose.yaml").read_text())
COMPOSE_FILES = [DEPLOY / "compose.yaml", DEPLOY / "locations/compose/compose.yaml"]
KUSTOMIZED = DEPLOY / "locations/kubernetes"
JOINED_MANIFESTS = [
    document
    for name in yaml.safe_load((KUSTOMIZED / "kustomization.yaml").read_text())["resources"]
    for document in yaml.safe_load_all((KUSTOMIZED / name).read_text())
]


def command_lines() -> Iterator[tuple[str, list[str]]]:
    """Where it stands, and the arguments after ``fivenines``."""
    for name, service in COMPOSE["services"].items():
        if service["image"] == "fivenines":
            yield f"compose {name}", service["command"]
    for document in MANIFESTS + JOINED_MANIFESTS:
        for container in containers(document):
            yield f"kubernetes {document['metadata']['name']}", container["args"]
    for block in re.findall(r"```sh\n(.*?)```", "".join(map(Path.read_text, PAGES)), re.DOTALL):
        for line in re.findall(r"(?:^|-- |exec centre )fivenines ([^)\n]*)", block, re.MULTILINE):
            yield f"docs: {line}", shlex.split(line)


def containers(document: dict[str, Any]) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = document.get("spec", {}).get("template", {}).get("spec", {}).get("containers", [])
    return found


LINES = dict(command_lines())


@pytest.mark.parametrize("where", sorted(LINES))
def test_every_documented_command_line_is_valid(where: str) -> None:
    """The command and its options exist, and its zone is one of the configuration."""
    arguments = LINES[where]
    done = CliRunner().invoke(app, [*arguments, "--help"])
    assert done.exit_code == 0, done.output
    if "--zone" in arguments:
        assert arguments[arguments.index("--zone") + 1] in load(DEPLOY / "fivenines.yaml").canary.zones


def test_an_option_that_does_not_exist_would_be_noticed() -> None:
    assert CliRunner().invoke(app, ["canary", "run", "--zonne", "az1", "--help"]).exit_code == 2


def test_the_example_configuration_passes_config_check(tmp_path: Path) -> None:
    text = (DEPLOY / "fivenines.yaml").read_text()
    for name in re.findall(r"/etc/fivenines/secrets/(\w+)", text):
        (tmp_path / name).write_text(name * 4)
    (tmp_path / "fivenines.yaml").write_text(text.replace("/etc/fivenines/secrets", str(tmp_path)))
    done = CliRunner().invoke(app, ["config", "check", "--config", str(tmp_path / "fivenines.yaml")])
    assert done.exit_code == 0, done.output


def test_the_docs_have_examples_at_all() -> None:
    assert len([where for where in LINES if where.startswith("docs")]) >= 3


def test_the_files_that_the_image_copies_exist() -> None:
    for line in (DEPLOY / "Dockerfile").read_text().splitlines():
        if line.startswith("COPY") and "--from" not in line:
            for source in shlex.split(line)[1:-1]:
                assert (ROOT / source).exists(), source


@pytest.mark.parametrize("file", COMPOSE_FILES, ids=lambda path: path.parent.name)
def test_the_files_that_compose_builds_and_mounts_exist(file: Path) -> None:
    """Only secrets are for the user to make."""
    compose = yaml.safe_load(file.read_text())
    for service in compose["services"].values():
        if build := service.get("build"):
            assert (file.parent / build["context"] / build["dockerfile"]).is_file()
        for name in service.get("env_file", []):
            assert (file.parent / name).is_file()
        for volume in service.get("volumes", []):
            source = volume.split(":")[0]
            if source.startswith(".") and source != "./secrets":
                assert (file.parent / source).exists(), source
            elif not source.startswith("."):
                assert source in compose["volumes"]


@pytest.mark.parametrize("file", COMPOSE_FILES, ids=lambda path: path.parent.name)
def test_prometheus_keeps_more_than_a_month_in_its_volume(file: Path) -> None:
    service = yaml.safe_load(file.read_text())["services"]["prometheus"]
    options = dict(option.partition("=")[::2] for option in service["command"])
    assert int(options["--storage.tsdb.retention.time"].removesuffix("d")) > 31
    assert f"prometheus:{options['--storage.tsdb.path']}" in service["volumes"]


def test_every_container_is_checked_by_the_route_that_only_means_serving() -> None:
    for container in (one for document in MANIFESTS + JOINED_MANIFESTS for one in containers(document)):
        probes = [container["readinessProbe"], container.get("livenessProbe", container["readinessProbe"])]
        assert [probe["httpGet"]["path"] for probe in probes] == [SERVING_PATH] * 2


@pytest.mark.parametrize("file", COMPOSE_FILES, ids=lambda path: path.parent.name)
def test_every_compose_container_has_variables_a_health_check_and_restarts(file: Path) -> None:
    services = yaml.safe_load(file.read_text())["services"]
    del services["prometheus"]
    for service in services.values():
        assert service["env_file"]
        assert service["healthcheck"]["test"] == ["CMD", "fivenines", "health"]
        assert service["restart"] == "unless-stopped"


@pytest.mark.parametrize("name", ["az1", "az2", "az3"])
def test_a_compose_canary_gets_only_its_own_secrets(name: str) -> None:
    canary = yaml.safe_load((DEPLOY / "locations/compose/compose.yaml").read_text())["services"][name]
    assert {volume.partition(":")[0] for volume in canary["volumes"]} == {name, f"token-{name}"}
    assert canary["env_file"] == ["checks.env"]


def test_each_joined_canary_has_its_own_zone_and_token() -> None:
    pods = [one["spec"]["template"]["spec"] for one in JOINED_MANIFESTS if containers(one)]
    canaries = [pod for pod in pods if pod["containers"][0]["args"] == ["join"]]
    zones = {pod["nodeSelector"]["topology.kubernetes.io/zone"] for pod in canaries}
    secrets = {volume["secret"]["secretName"] for pod in canaries for volume in pod["volumes"] if "secret" in volume}
    secrets.remove("canary-files")  # the checks' files, which all share
    assert len(canaries) == len(zones) == len(secrets) == 3


def test_kubernetes_has_one_canary_in_each_zone_and_names_that_fit() -> None:
    """One StatefulSet a zone, each held in another zone; selectors, ports and volumes fit together."""
    canaries = [
        one for one in MANIFESTS if one["kind"] == "StatefulSet" and one["metadata"]["name"].startswith("canary-")
    ]
    places = [one["spec"]["template"]["spec"]["nodeSelector"]["topology.kubernetes.io/zone"] for one in canaries]
    zones = [container["args"][3] for one in canaries for container in containers(one)]
    assert tuple(zones) == load(DEPLOY / "fivenines.yaml").canary.zones
    assert len(set(places)) == len(zones)
    labels = [one["spec"]["template"]["metadata"]["labels"] for one in MANIFESTS if containers(one)]
    for document in MANIFESTS:
        spec = document.get("spec", {})
        if document["kind"] == "Service":
            assert any(spec["selector"].items() <= one.items() for one in labels)
        for container in containers(document):
            template = spec["template"]
            assert spec["selector"]["matchLabels"].items() <= template["metadata"]["labels"].items()
            claims = {claim["metadata"]["name"] for claim in spec.get("volumeClaimTemplates", [])}
            known = claims | {volume["name"] for volume in template["spec"]["volumes"]}
            assert {mount["name"] for mount in container["volumeMounts"]} == known


def test_the_ports_of_the_examples_are_those_of_the_configuration() -> None:
    config = load(DEPLOY / "fivenines.yaml")
    ports = {"collector": config.collector.port, "cfa": config.cfa.port, "console": config.console.port}
    for document in MANIFESTS:
        name = document["metadata"]["name"]
        for container in containers(document):
            expected = ports.get(name) or config.canary.admin_port(name.removeprefix("canary-"))
            assert container["ports"][0]["containerPort"] == expected


def test_the_canaries_of_the_examples_find_each_other() -> None:
    """Each looks for the others under names that Compose and Kubernetes know."""
    canary = load(DEPLOY / "fivenines.yaml").canary
    services = {one["metadata"]["name"]: one["spec"] for one in MANIFESTS if one["kind"] == "Service"}
    for zone in canary.zones:
        others = {other: place for other, place in canary.echoes(zone).items() if other != zone}
        assert others == {other: (f"canary-{other}", 8091) for other in canary.zones if other != zone}
        assert f"canary-{zone}" in COMPOSE["services"]
        assert services[f"canary-{zone}"]["selector"]["zone"] == zone


@pytest.mark.peer("promtool")
def test_prometheus_accepts_its_configuration() -> None:
    done = subprocess.run(
        [program("promtool"), "check", "config", "--syntax-only", str(DEPLOY / "prometheus.yml")],
        capture_output=True, text=True, timeout=30, check=False,
    )  # fmt: skip
    assert done.returncode == 0, done.stdout + done.stderr


def test_the_schema_knows_every_key_of_the_example() -> None:
    """An editor with docs/fivenines.schema.json marks nothing: the top keys are its properties."""
    schema = json.loads((ROOT / "docs" / "fivenines.schema.json").read_text())
    assert set(yaml.safe_load((DEPLOY / "fivenines.yaml").read_text())) <= set(schema["properties"])


def test_the_documented_commands_make_every_secret_of_the_example() -> None:
    """What the examples read in /etc/fivenines/secrets is what the section on secrets makes, and no more."""
    read = set(re.findall(r"/etc/fivenines/secrets/(\w+)", "".join(map(Path.read_text, DEPLOY.glob("*.yaml")))))
    section = DOCS.read_text().split("## Secrets")[1].split("\n## ")[0]
    (names,) = re.findall(r"for name in ([\w ]+);", section)
    assert {*names.split(), *re.findall(r"> deploy/secrets/(\w+)", section)} == read


@pytest.mark.slow
def test_compose_passes_its_schema() -> None:
    """The Compose Specification, as check-jsonschema ships it; a misspelt key would be noticed."""
    import jsonschema
    from check_jsonschema.builtin_schemas import get_builtin_schema

    schema = get_builtin_schema("vendor.compose-spec")
    for file in COMPOSE_FILES:
        jsonschema.validate(yaml.safe_load(file.read_text()), schema)
    with pytest.raises(jsonschema.ValidationError, match="volumse"):
        jsonschema.validate({"services": {"cfa": COMPOSE["services"]["cfa"] | {"volumse": []}}}, schema)


@pytest.mark.slow
def test_kubernetes_passes_its_schemas() -> None:
    """Strictly: a misspelt key would be noticed."""
    from kubernetes_validate import ValidationError, validate

    for document in MANIFESTS + JOINED_MANIFESTS:
        validate(document, "1.34", strict=True)
    with pytest.raises(ValidationError):
        validate(MANIFESTS[0] | {"spec": MANIFESTS[0]["spec"] | {"portz": []}}, "1.34", strict=True)
