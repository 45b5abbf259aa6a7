"""A centre is upgraded before its canaries, so a joined canary of the last release must go on working with it."""

import json
import re
from pathlib import Path

import pytest

from tests.end_to_end.machines import ROOT, Machine, blocks, network, posts, triggers
from tests.end_to_end.reload_support import until

pytestmark = [pytest.mark.end_to_end, pytest.mark.proof(part="deployments")]
UP, ADD, *_ = blocks("guide/locations.md", "Add a location")
CONFIG = """
notify: {webhook: http://hooks.example/}
services:
  shop: {url: "http://shop.example/shop", every: 1s, within: 10s, page_after: 3s, from: az1}
"""
NEW_SERVICE = '  blog: {url: "http://shop.example/blog", every: 1s, within: 10s, lacks: error, from: az1}\n'


def start(centre: Machine) -> None:
    """Start the centre, and wait until it listens."""
    centre.start("up", UP)
    until(lambda: centre.run("ss -Hlnt sport = 8443") and centre.run("ss -Hlnt sport = 8082"))


def healthy(centre: Machine, kind: str) -> set[str]:
    """Return the names of the `services` or `locations` whose state is `ok`."""
    token = "Authorization: Bearer $(cat .fivenines/secrets/collector_token)"
    listed = json.loads(centre.run(f'curl -sSf --retry 9 --retry-all-errors -H "{token}" 127.0.0.1:8082/v1/{kind}'))
    return {row["name"] for row in listed[kind] if row["state"] == "ok"}


def test_a_canary_of_the_last_release_gets_new_checks_and_causes_a_page(tmp_path: Path, last_release: Path) -> None:
    with network(tmp_path, "mon", "az1") as (world, centre, az1):
        centre.source = az1.source = last_release
        (centre.folder / "fivenines.yaml").write_text(CONFIG)
        start(centre)
        az1.start("join", re.findall(r"fivenines join .*", centre.run(ADD))[0])
        until(lambda: "shop" in healthy(centre, "services"))

        centre.stop("up")
        centre.source = ROOT
        (centre.folder / "fivenines.yaml").write_text(CONFIG + NEW_SERVICE)
        start(centre)
        until(lambda: healthy(centre, "services") == {"shop", "blog"})
        until(lambda: "az1" in healthy(centre, "locations"))

        world.run("touch broken")
        until(lambda: triggers(world, "page"))
        incident = triggers(world, "page")[0]["incident"]
        assert incident["affected"][0]["locations"] == ["az1"]
        assert incident["reasons"].keys() == {"unexpected_status"}
        world.run("rm broken")
        until(lambda: any(post["notify"] == "resolve" for post in posts(world)))
