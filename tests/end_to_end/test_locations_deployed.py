"""The Compose, Kubernetes and systemd examples of docs/guide/locations.md run until every location probes the service.

There is no container engine here. A container is a machine that runs the file's command line with its environment and mounts,
as the image's user and as process 1.
"""

import json
import re
import shlex
from pathlib import Path

import pytest
import yaml

from tests.end_to_end.containers import ENTRYPOINT, IMAGE, INSTALL, mount, start_container
from tests.end_to_end.machines import Machine, blocks, copy_deploy, network
from tests.end_to_end.reload_support import until

pytestmark = [pytest.mark.end_to_end, pytest.mark.proof(part="deployments")]
PAGE = "guide/locations.md"


def wait_until_all_probe(world: Machine, centre: Machine, canaries: list[Machine]) -> None:
    def states() -> dict[str, str]:
        fleet = json.loads(centre.run("curl -sf 127.0.0.1:8082/v1/locations || echo '{\"locations\": []}'"))
        return {row["name"]: row["state"] for row in fleet["locations"] if row["joined"]}

    until(lambda: all(f"{canary.address} " in world.read("requests") for canary in canaries))
    until(lambda: states() == {canary.name: "ok" for canary in canaries})


def test_compose_needs_one_command_and_survives_a_restart(tmp_path: Path) -> None:
    folder = copy_deploy(tmp_path) / "locations/compose"
    services = yaml.safe_load((folder / "compose.yaml").read_text())["services"]

    def start(machine: Machine) -> str:
        service = services[machine.name]
        command = [word.replace("$$", "$") for word in service.get("entrypoint", ENTRYPOINT) + service["command"]]
        return start_container(machine, command, service.get("environment", {}), service.get("working_dir"))

    with network(tmp_path, "centre", "az1", "az2", "az3") as (world, centre, *canaries):
        for machine in (centre, *canaries):
            for source, target, *mode in (volume.split(":") for volume in services[machine.name]["volumes"]):
                mount(machine, folder / source, target, mode == ["ro"])
        start(centre)
        healthcheck = shlex.join(services["centre"]["healthcheck"]["test"][1:])
        until(lambda: centre.run(f"if {healthcheck}; then echo healthy; fi"))
        for canary in canaries:
            start(canary)
        wait_until_all_probe(world, centre, canaries)
        assert world.run("curl -sf centre:8080/api/health")
        canaries[0].run(shlex.join(services["az1"]["healthcheck"]["test"][1:]))

        tokens = {file.name: file.read_text() for file in (folder / "tokens").iterdir()}
        centre.run("kill $(pgrep -P $(cat container.pid))")  # as `docker stop` does
        until(lambda: not centre.is_running("container"))
        inside = start(centre)
        wait_until_all_probe(world, centre, canaries)
        assert tokens == {file.name: file.read_text() for file in (folder / "tokens").iterdir()}
        (command,) = re.findall(r"docker compose exec centre (.*)", blocks(PAGE, "Containers")[0])
        assert "az3" in centre.run(f"{inside} {command}")


def test_kubernetes_canaries_start_from_their_secrets(tmp_path: Path) -> None:
    folder = copy_deploy(tmp_path) / "locations/kubernetes"
    documents = [
        one for name in ("centre", "canaries") for one in yaml.safe_load_all((folder / f"{name}.yaml").read_text())
    ]
    pods = {
        one["metadata"]["name"]: one["spec"]["template"]["spec"] for one in documents if one["kind"] == "StatefulSet"
    }

    def start(machine: Machine) -> str:
        (container,) = pods[machine.name]["containers"]
        sources = {"state": machine.folder / "state"}
        for volume in pods[machine.name]["volumes"]:
            if "emptyDir" not in volume:
                sources[volume["name"]] = tmp_path / volume["secret"]["secretName"] if "secret" in volume else folder
        for one in container["volumeMounts"]:
            if one["name"] in sources:
                mount(machine, sources[one["name"]], one["mountPath"], one["name"] != "state")
        environment = {variable["name"]: variable["value"] for variable in container.get("env", [])}
        inside = start_container(machine, ENTRYPOINT + container["args"], environment, container.get("workingDir"))
        url = f"{machine.name}:{container['ports'][0]['containerPort']}"
        until(lambda: machine.run(f"ss -Hlnt sport = {url.partition(':')[2]}"))
        for probe in (container.get(kind, {}).get("httpGet") for kind in ("readinessProbe", "livenessProbe")):
            if probe:
                scheme = probe.get("scheme", "HTTP").lower()  # the kubelet does not verify certificates
                world.run(f"curl -sSfk --retry 60 --retry-delay 1 {scheme}://{url}{probe['path']}")
        return inside

    with network(tmp_path, "centre", "az1", "az2", "az3") as (world, centre, *canaries):
        kubectl = f"""kubectl() {{
            case $3 in
                exec) {start(centre)} "${{@:6}}" ;;
                create) install -D -g {IMAGE["USER"]} -m 0440 /dev/stdin ../$6/token ;;
            esac
        }}\n"""
        (install,) = blocks(PAGE, "Kubernetes")
        centre.run(kubectl + install)
        for canary in canaries:
            start(canary)
        wait_until_all_probe(world, centre, canaries)
        with (folder / "fivenines.yaml").open("a") as file:
            file.write("time_zone: Europe/Berlin\n")
        saved = centre.folder / "state/resolved.json"
        until(lambda: "Europe/Berlin" in saved.read_text())


def test_the_units_run_a_centre_and_a_canary(tmp_path: Path) -> None:
    copy_deploy(tmp_path)
    install = INSTALL + blocks("reference/deploy.md", "Install for systemd")[0]
    start = blocks("guide/operating.md", "Start at boot")[0]
    on_centre, on_canary = blocks(PAGE, "systemd")
    with network(tmp_path, "mon", "az1") as (world, centre, canary):
        (token,) = re.findall(r"--token (\S+)", centre.run(install + start + on_centre))
        until(lambda: centre.run("ss -Hlnt sport = 8443"))
        canary.run(install + on_canary.replace("=TOKEN", f"={token}"))
        wait_until_all_probe(world, centre, [canary])
        change = "echo 'defaults: {every: 1s}' >> /etc/fivenines/fivenines.yaml\n"
        assert "reloaded" in centre.run(change + "systemctl reload fivenines")
