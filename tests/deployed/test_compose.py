"""The commands of docs/guide/compose.md, run with Docker Compose."""

import json
import shutil
from pathlib import Path

import pytest

from tests.deployed.compose import compose_engine, messages, offline, write_override
from tests.deployed.engine import Engine, wait_for
from tests.deployed.images import LAST_RELEASE, ROOT, canary_image, full_image, released_image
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


def cause_an_outage(engine: Engine) -> None:
    engine.run("docker compose exec world touch /tmp/down")
    wait_for("a page", lambda: messages(engine))


def end_the_outage(engine: Engine) -> None:
    engine.run("docker compose exec world rm /tmp/down")


def assert_that_canaries_see_only_their_tokens(engine: Engine) -> None:
    for name in CANARIES:
        assert engine.run(f"docker compose exec {name} ls /var/lib/fivenines-tokens") == name


def test_the_example_starts_pages_backs_up_and_restores(checkout: Path) -> None:
    folder = checkout / EXAMPLE
    config = folder / "config/fivenines.yaml"
    write_override(folder, canary_image())
    with compose_engine(folder, {"fivenines": full_image(), "fivenines-canary": canary_image()}) as engine:
        start, list_locations = commands("Start")
        engine.run(f"cd {checkout}\n{start}")
        wait_for_locations(engine)
        assert "az3" in engine.run(list_locations)
        assert_that_canaries_see_only_their_tokens(engine)
        log = engine.run("docker compose logs centre 2>&1")
        print(log)
        assert "Nothing listens" not in log
        assert "fivenines join" not in log
        engine.run("curl --fail --noproxy '*' http://127.0.0.1:8080/healthz")
        jobs = "curl --fail --noproxy '*' http://127.0.0.1:9090/api/v1/label/job/values"
        wait_for("series in Prometheus", lambda: "fivenines" in engine.run(jobs))

        engine.run(*commands("Secrets"))
        variables = engine.run("docker compose exec az1 env")
        assert "SHOP_TOKEN=example-token" in variables
        assert "PAGES_URL" not in variables
        config.write_text(config.read_text().replace("http://hooks.example/pages", "${PAGES_URL}"))
        engine.run("docker compose exec centre fivenines config reload")
        wait_for_locations(engine)

        cause_an_outage(engine)
        print(messages(engine))

        back_up, restore = commands("Back up and restore")
        engine.run(back_up)
        printed = engine.run(*commands("Add a canary on another machine"))
        assert "fivenines join https://mon.example.org:8443 " in printed
        wait_for("the new location", lambda: "office" in location_states(engine))
        assert "Restored" in engine.run(restore)
        wait_for_locations(engine)  # without the office, which the backup does not have
        print(engine.run("docker compose exec centre fivenines incidents --json || true"))
