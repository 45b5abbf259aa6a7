"""The commands of docs/guide/compose.md, and those for separate components, run with Docker Compose."""

import json
import re
import shutil
from pathlib import Path
from typing import Any

import pytest

from tests.deployed.compose import compose_engine, messages, offline, write_override
from tests.deployed.engine import Engine, wait_for
from tests.deployed.images import LAST_RELEASE, ROOT, canary_image, full_image, released_canary_image, released_image
from tests.end_to_end.machines import blocks, copy_deploy

pytestmark = pytest.mark.proof(part="installations")

EXAMPLE = "deploy/locations/compose"
RULES = "dashboards/generated/rules"
CANARIES = ("az1", "az2", "az3")


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    copy_deploy(tmp_path)
    shutil.copytree(ROOT / RULES, tmp_path / RULES)
    return tmp_path


def commands(heading: str) -> list[str]:
    return [offline(block) for block in blocks("guide/compose.md", heading)]


def location_states(engine: Engine) -> dict[str, str]:
    listed = engine.call("docker", "compose", "exec", "centre", "fivenines", "locations", "--json")
    if not listed.stdout:  # the centre is starting
        return {}
    return {row["name"]: row["state"] for row in json.loads(listed.stdout)["locations"]}


def wait_for_locations(engine: Engine) -> None:
    expected = dict.fromkeys([*CANARIES, "local"], "ok")
    wait_for("all locations", lambda: location_states(engine) == expected)


def pages(engine: Engine) -> list[dict[str, Any]]:
    """Pages, with their updates and resolutions. A slow restart may also cause tickets about silent locations."""
    return [message for message in messages(engine) if message["incident"]["severity"] == "page"]


def cause_an_outage(engine: Engine) -> None:
    (engine.folder / "world/down").touch()
    wait_for("a page", lambda: pages(engine))


def assert_that_one_page_is_resolved(engine: Engine) -> None:
    (engine.folder / "world/down").unlink()
    wait_for("the resolution", lambda: pages(engine)[-1]["status"] == "resolved")
    assert len({message["incident"]["id"] for message in pages(engine)}) == 1


def assert_that_canaries_see_only_their_tokens(engine: Engine) -> None:
    for name in CANARIES:
        assert engine.run(f"docker compose exec {name} ls /var/lib/fivenines-tokens") == name


def test_the_example_starts_pages_backs_up_and_restores(checkout: Path) -> None:
    folder = checkout / EXAMPLE
    config = folder / "config/fivenines.yaml"
    write_override(folder, canary_image())
    with compose_engine(folder, {"fivenines": full_image(), "fivenines-canary": canary_image()}) as engine:
        start, list_locations = commands("Start")
        config.write_text(config.read_text().replace("http://hooks.example/pages", "${PAGES_URL}"))
        (secrets,) = commands("Secrets")
        engine.run(secrets.removesuffix("docker compose up --detach --wait\n"))  # one start serves both sections
        engine.run(f"cd {checkout}\n{start}")
        wait_for_locations(engine)
        assert "az3" in engine.run(list_locations)
        assert_that_canaries_see_only_their_tokens(engine)
        log = engine.run("docker compose logs centre 2>&1")
        assert "Nothing listens" not in log
        assert "fivenines join" not in log
        engine.run("curl --fail --noproxy '*' http://127.0.0.1:8080/healthz")
        jobs = "curl --fail --noproxy '*' http://127.0.0.1:9090/api/v1/label/job/values"
        wait_for("series in Prometheus", lambda: "fivenines" in engine.run(jobs))

        variables = engine.run("docker compose exec az1 env")
        assert "SHOP_TOKEN=example-token" in variables
        assert "PAGES_URL" not in variables

        cause_an_outage(engine)
        assert "az1, az2, az3 and local" in pages(engine)[0]["commonAnnotations"]["summary"]

        back_up, restore = commands("Back up and restore")
        engine.run(back_up)
        printed = engine.run(*commands("Add a canary on another machine"))
        assert "fivenines join https://mon.example.org:8443 " in printed
        wait_for("the new location", lambda: "office" in location_states(engine))
        assert "Restored" in engine.run(restore)
        wait_for_locations(engine)  # without the office, which the backup does not have
        assert_that_one_page_is_resolved(engine)


def test_an_upgrade_keeps_the_released_volumes_and_an_open_incident(checkout: Path) -> None:
    folder = checkout / EXAMPLE
    images = {"fivenines": released_image(), "fivenines-canary": released_canary_image()}
    new_images = {"fivenines": full_image(), "fivenines-canary": canary_image()}
    write_override(folder, canary_image())
    read_tokens = "docker compose exec centre sh -c 'cat /var/lib/fivenines-tokens/*'"
    with compose_engine(folder, images) as engine:
        for name in ("compose.yaml", "config/fivenines.yaml"):
            released = engine.run(f"git -C '{ROOT}' show {LAST_RELEASE}:{EXAMPLE}/{name}")
            (folder / name).write_text(offline(released))
        engine.run("docker compose up --detach --wait")
        wait_for_locations(engine)
        tokens = engine.run(read_tokens)
        cause_an_outage(engine)

        engine.run("docker compose exec centre fivenines backup /var/lib/fivenines/before-upgrade.tar.gz")
        shutil.copy(ROOT / EXAMPLE / "compose.yaml", folder)
        for name, image in new_images.items():
            engine.docker("tag", image, name)
        engine.run(*commands("Upgrade"))

        wait_for_locations(engine)
        assert engine.run(read_tokens) == tokens
        assert_that_canaries_see_only_their_tokens(engine)
        assert_that_one_page_is_resolved(engine)


def test_separate_components_start_back_up_and_restore(checkout: Path) -> None:
    folder = checkout / "deploy"
    config = folder / "fivenines.yaml"
    config.write_text(re.sub(r"host: dynamodb[\w.-]+", "host: shop.example", config.read_text()))
    write_override(folder, canary_image())
    make_tokens, paste_key = blocks("reference/components.md", "Secrets")
    start, *operations = map(offline, blocks("reference/components.md", "Containers"))
    with compose_engine(folder, {"fivenines": full_image()}) as engine:
        engine.run(f"cd {checkout}\n{make_tokens}echo example-key | {paste_key}{start}")
        for operation in operations:
            engine.run(operation)
        ready = "curl --fail --noproxy '*' --user \"me:$(cat secrets/read_token)\" http://127.0.0.1:8080/api/health"
        wait_for("results to flow", lambda: engine.call("sh", "-c", ready).returncode == 0)
