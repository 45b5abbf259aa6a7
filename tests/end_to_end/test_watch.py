"""`fivenines watch` notifies a webhook when the service starts to fail."""

import subprocess
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.end_to_end.watch_process import FIVENINES, watching
from tests.ports import free_port
from tests.site import Site, site

pytestmark = pytest.mark.end_to_end
KEY = "9aa3d95b3bc440fa88ea12eaa4456161"
TIMEOUT_SECONDS = 180.0
"""Long enough for any machine; how fast it is, the test prints."""


def first_page(hook: Site) -> tuple[float, dict[str, Any]]:
    """When it came, and its body; tickets do not count."""

    def page() -> tuple[float, dict[str, Any]] | None:
        return next((one for one in hook.posts if one[1]["notify"] == "trigger"), None)

    with hook.posted:
        found = hook.posted.wait_for(page, TIMEOUT_SECONDS)
    assert found is not None, f"no page came: {hook.posts}"
    return found


def test_a_watched_service_that_begins_to_fail_pages(tmp_path: Path) -> None:
    with site() as shop, site() as hook:
        url, webhook = shop.url(f"/{KEY}/health"), hook.url(f"/{KEY}")
        with watching(tmp_path, url, "--name", "shop", "--notify", f"webhook:{webhook}") as output:
            assert "status 200" in output
            assert hook.posts == []
            shop.status = 500
            at, page = first_page(hook)
        assert shop.failed_at is not None
        print(f"\n{at - shop.failed_at:.1f} s from the first 500 to the page: {page['commonAnnotations']['summary']}")
    assert page["commonLabels"]["severity"] == "page"
    assert page["incident"]["reasons"].keys() == {"unexpected_status"}
    example = page["incident"]["examples"][0]
    assert (example["body"], example["detail"]) == ("hello", "status 500, expected 200")
    assert "server" in example["headers"]
    assert KEY not in f"{output}{page}{(tmp_path / '.fivenines/logs/fivenines.log').read_text()}"
    assert "shop" in page["commonAnnotations"]["description"].splitlines()[0]


def ready(folder: Path) -> tuple[int, str]:
    """What the alarm engine answers to a load balancer."""
    port = yaml.safe_load((folder / "fivenines.yaml").read_text())["cfa"]["port"]
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/ready", timeout=30) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read().decode()


@pytest.mark.slow
def test_a_service_that_has_never_responded_pages_and_is_never_shown_as_healthy(tmp_path: Path) -> None:
    """Another service is healthy meanwhile."""
    nobody = f"http://127.0.0.1:{free_port()}/"
    with site() as shop, site() as hook:
        arguments = (shop.url("/health"), nobody, "--anyway", "--notify", f"webhook:{hook.url()}")
        with watching(tmp_path, *arguments) as output:
            assert "connect_refused" in output
            _, page = first_page(hook)
            assert page["incident"]["reasons"].keys() == {"connect_refused"}
            status = subprocess.run(
                [FIVENINES, "status", "--once"], cwd=tmp_path, capture_output=True, text=True, check=False
            )
            assert status.returncode == 1
            assert "1 incident" in status.stdout
            assert ready(tmp_path) == (200, '{"ready":true}')  # the monitor works; it is the service that is down
