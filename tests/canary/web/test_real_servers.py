"""The documented HTTP checks and journeys against nginx and a Flask login, healthy and broken."""

import re
from pathlib import Path

import pytest

from tests.canary.kinds.check_runs import check, run
from tests.canary.shop import ENVIRONMENT, running_shop
from tests.canary.web.documented_checks import checks_of

pytestmark = pytest.mark.peer

DOCS = Path(__file__).resolve().parents[3] / "docs/reference/checks"
HTTP, JOURNEYS = (
    re.findall(r"```yaml\n(.*?)```", (DOCS / name).read_text(encoding="utf-8"), re.DOTALL)
    for name in ("http.md", "journeys.md")
)


@pytest.fixture(scope="module")
def started(tmp_path_factory):
    with running_shop(tmp_path_factory.mktemp("shop")) as running:
        yield running


@pytest.fixture
def shop(started, monkeypatch):
    for name, value in ENVIRONMENT.items():
        monkeypatch.setenv(name, value)
    started.broken = None
    return started


@pytest.mark.parametrize("example", HTTP + JOURNEYS, ids=lambda example: str(len(example)))
async def test_every_example_passes_and_leaves_nothing_behind(example, shop):
    for documented in checks_of(example, shop):
        assert (await run(documented, seconds=60))[2].verdict is None
    assert (shop.carts, shop.notes) == (set(), {})


async def test_a_failed_order_is_named_and_cleaned_up_without_secrets(shop):
    shop.broken = "/order"
    reason, _, trace = await run(checks_of(JOURNEYS[0], shop)[0], seconds=60)
    assert (reason, trace.failed_step) == ("unexpected_status", f"step 4, POST {shop.url}/carts/{{{{cart}}}}/order")
    assert [step.state for step in trace.steps] == ["ok", "ok", "ok", "failed", "ok"]
    assert trace.attributes["body"] == "no stock for /carts/***/order, session ***"
    assert shop.carts == set()


async def test_a_wrong_password_ends_the_journey_at_the_login(shop, monkeypatch):
    monkeypatch.setenv("SHOP_PASSWORD", "hunter2")
    _, _, trace = await run(checks_of(JOURNEYS[0], shop)[0], seconds=60)
    assert (trace.status, trace.failed_step) == (403, f"step login, POST {shop.url}/login")
    assert [step.state for step in trace.steps] == ["ok", "failed", "skipped", "skipped", "skipped"]
    assert "wrong login" in trace.attributes["body"]
    assert "hunter2" not in str(trace.attributes)


async def test_a_redirect_to_a_broken_page_names_that_page(shop):
    shop.broken = "/home"
    reason, _, trace = await run(checks_of(HTTP[0], shop)[0], seconds=60)
    assert (reason, trace.status, trace.attributes["redirected_to"]) == ("unexpected_status", 500, f"{shop.url}/home")
    assert trace.certificate_days == pytest.approx(90, abs=1)
    loop = check(kind="http", url=f"{shop.url}/loop", follow=True, verify=False)
    assert (await run(loop, seconds=60))[0] == "redirect_loop"


async def test_only_the_first_origin_sees_the_client_certificate(shop):
    files = {"ca_file": "cert.pem", "certificate_file": "cert.pem", "key_file": "key.pem"}
    settings = {"kind": "http", "follow": True} | {key: shop.folder / name for key, name in files.items()}
    for url, seen in ((f"{shop.login_url}/stay", b"SUCCESS"), (f"{shop.url}/elsewhere", b"NONE")):
        assert (await run(check(url=url, **settings), seconds=60))[2].body == b"certificate: " + seen
