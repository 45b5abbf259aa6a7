"""``fivenines watch --no-start``: its probes, its output and the file that it writes."""

import ssl
from collections.abc import Iterator
from pathlib import Path

import pytest
from typer.testing import CliRunner, Result

from canary.client.tls import reloading_context
from canary.kinds.http import HttpCheck
from fivenines.cli import app
from fivenines.config import load
from fivenines_core.model.masking import forget_secrets
from tests.canary.world import certificate
from tests.ports import free_port
from tests.site import site

RUN = CliRunner()


@pytest.fixture
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An empty folder to work in."""
    monkeypatch.chdir(tmp_path)
    return tmp_path / "fivenines.yaml"


@pytest.fixture
def authority(here: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[ssl.SSLContext]:
    """A server's certificate that this machine trusts, valid for 30 days."""
    context, file = certificate(here.parent, days=30.5, hosts=("127.0.0.1",))
    monkeypatch.setenv("SSL_CERT_FILE", str(file))
    reloading_context.cache_clear()
    yield context
    reloading_context.cache_clear()


def watch(*arguments: str) -> Result:
    return RUN.invoke(app, ["watch", "--no-start", *arguments])


def watched(path: Path) -> list[tuple[str | None, str]]:
    return [(one.service, one.url) for one in load(path).canary.checks if isinstance(one, HttpCheck)]


def test_a_service_that_answers_is_shown_step_by_step_and_written(here: Path) -> None:
    with site() as shop:
        done = watch(f" 127.0.0.1:{shop.port}/health ", "--name", "shop", "--notify", "webhook:http://127.0.0.1:9/")
    assert done.exit_code == 0, done.output
    assert [line.split()[0] for line in done.output.splitlines()[:5]] == [
        shop.url("/health"),
        "DNS",
        "connect",
        "response",
        "ok",
    ]
    assert "status 200, 5 bytes" in done.output
    assert watched(here) == [("shop", shop.url("/health"))]
    assert [str(one.url) for one in load(here).cfa.destinations] == ["http://127.0.0.1:9/"]


def test_the_same_address_is_never_added_twice_and_comments_stay(here: Path) -> None:
    with site() as shop:
        here.write_text(f"# ours\nservices:\n  shop: {shop.url()}  # the page\ncfa: {{}}\n")
        before = here.read_text()
        again = watch(f"HTTP://127.0.0.1:{shop.port}", "--name", "other")
        assert again.exit_code == 0, again.output
        assert "is already monitored, as shop" in again.output
        assert here.read_text() == before
        assert watch(shop.url("/b"), shop.url("/b"), "--name", "shop").exit_code == 0
        assert watched(here) == [("shop", shop.url()), ("shop", shop.url("/b"))]
        assert [line.split("#")[1] for line in here.read_text().splitlines() if "#" in line] == [" ours", " the page"]


def test_without_a_scheme_the_one_that_answers_is_found_and_the_certificate_is_shown(
    here: Path, authority: ssl.SSLContext
) -> None:
    with site(authority) as shop:
        done = watch(f"127.0.0.1:{shop.port}")
    assert done.exit_code == 0, done.output
    assert "certificate valid for 30 days" in done.output
    assert watched(here) == [("127.0.0.1", shop.url("").rstrip("/"))]


@pytest.mark.parametrize(
    ("status", "headers", "expected"),
    [
        (500, {}, "Check its log"),
        (301, {"Location": "/loop"}, "watch that address"),
        (404, {}, "correct the path"),
    ],
)
def test_a_failing_service_is_written_only_on_request(
    here: Path, status: int, headers: dict[str, str], expected: str
) -> None:
    with site() as shop:
        shop.status, shop.headers = status, headers
        refused = watch(shop.url())
        assert refused.exit_code == 1
        assert expected in refused.output
        assert not here.exists()
        assert watch(shop.url(), "--anyway").exit_code == 0
        assert watched(here) == [("127.0.0.1", shop.url())]


def test_an_unreachable_service_is_a_finding_with_a_remedy(here: Path) -> None:
    done = watch(f"localhost:{free_port()}/health")
    assert done.exit_code == 1
    assert "connect_refused" in done.output
    assert "running and listening; or correct the port" in done.output
    assert not here.exists()


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (["--notify", "pigeon:home"], "webhook:URL"),
        (["--notify", "mailto:ops@shop.example"], "--mail-server"),
        (["--notify", "slack:nowhere"], "slack:FILE"),
        (["--notify", "webhook:home"], "http://"),
        (["--name", "my shop"], "letters"),
        (["--page-after", "soon"], "not a duration"),
        (["--objective", "100"], "99.9 %"),
    ],
)
def test_wrong_options_are_rejected_with_the_valid_form(here: Path, options: list[str], expected: str) -> None:
    with site() as shop:
        done = watch(shop.url(), *options)
    assert done.exit_code == 2, done.output
    assert expected in done.output
    assert not here.exists()


def test_a_file_that_cannot_be_edited_gets_its_lines_printed(here: Path) -> None:
    with site() as shop:
        here.write_text("cfa: {}\n...\n")
        done = watch(shop.url(), "--name", "shop")
        assert done.exit_code == 2
        assert f"services:\n  shop:\n    within: 10s\n    checks:\n      - {shop.url()}\n" in done.output
    assert here.read_text() == "cfa: {}\n...\n"


def test_a_new_service_gets_the_options_and_a_timeout_of_ten_seconds(here: Path) -> None:
    with site() as shop:
        done = watch(shop.url(), "--name", "shop", "--page-after", "30", "--objective", "99.9")
    assert done.exit_code == 0, done.output
    assert "objective: 99.9 %\n    page_after: 30s\n    within: 10s\n" in here.read_text()
    service = load(here).cfa.inventory.services["shop"]
    assert (service.objective, service.page_after_seconds, service.checks["shop"].timeout_seconds) == (0.999, 30, 10)


@pytest.mark.parametrize(
    ("before", "timeouts"),
    [
        ("services: {shop: 'http://a.example/a'}", [2, 10]),
        ("services: {shop: {url: 'http://a.example/a', within: 3s}}", [3, 3]),
        ("defaults: {within: 4s}", [4]),
        ("canary: {deadline_seconds: 5}", [5]),
    ],
)
def test_timeouts_in_the_file_stay(here: Path, before: str, timeouts: list[float]) -> None:
    here.write_text(f"{before}\n")
    with site() as shop:
        done = watch(shop.url(), "--name", "shop")
    assert done.exit_code == 0, done.output
    assert [check.timeout_seconds for check in load(here).cfa.inventory.services["shop"].checks.values()] == timeouts


@pytest.mark.parametrize(
    "service",
    ["URL", "['URL']", "\n    - URL", "\n    checks: URL", "{url: 'URL', page_after: 5s}", "\n    url: URL\n    page_after:"],
)  # fmt: skip
def test_options_change_a_service_that_is_watched_already(here: Path, service: str) -> None:
    with site() as shop:
        here.write_text(f"services:\n  shop: {service.replace('URL', shop.url('/?a=1,2'))}  # ours\n")
        done = watch(shop.url("/?a=1,2"), "--page-after", "2m", "--objective", "99.95%")
    assert done.exit_code == 0, done.output
    (changed,) = load(here).cfa.inventory.services.values()
    assert (changed.name, changed.page_after_seconds, changed.objective) == ("shop", 120, 0.9995)
    assert watched(here) == [("shop", shop.url("/?a=1,2"))]
    assert "# ours" in here.read_text()


@pytest.mark.slow
@pytest.mark.parametrize("status", [200, 302, 500])
def test_the_response_is_shown_and_no_key_is_printed(here: Path, status: int) -> None:
    key = "9aa3d95b3bc440fa88ea12eaa4456161"
    with site() as shop:
        shop.status, shop.headers = status, {"Location": f"/v4/{key}?token=hunter2"}
        url = shop.url(f"/v3/{key}?token=hunter2")
        outputs = [watch(url, "--anyway").output, watch(url, "--anyway").output]
        outputs += [RUN.invoke(app, ["config", "check", "--ask", *flags]).output for flags in ([], ["--json"])]
    assert [url for _, url in watched(here)] == [url]
    for output in outputs:
        assert "/v3/***" in output
        assert key not in output
        assert "hunter2" not in output
        assert ("hello" in output) == (status != 200)


def test_a_redirect_to_a_healthy_page_is_written_with_follow(here):
    with site() as home, site() as english:
        home.status, home.headers = 302, {"Location": english.url("/en/")}
        done = watch(home.url(), "--name", "shop")
        assert "already monitored" in watch(home.url()).output
    assert done.exit_code == 0, done.output
    assert english.url("/en/") in done.output
    assert [(check.url, check.follow) for check in load(here).canary.checks] == [(home.url(), True)]


def test_other_kinds_are_watched_and_recognized(here):
    with site() as shop:
        assert watch(f"TCP://127.0.0.1:{shop.port}", "--name", "db").exit_code == 0
        assert "already monitored, as db" in watch(f"tcp://127.0.0.1:{shop.port}").output
    assert [check.name for check in load(here).canary.checks] == [f"db-tcp-{shop.port}"]


def test_a_variable_is_probed_with_its_value_and_written_as_typed(here, monkeypatch):
    monkeypatch.setenv("KEY", "swordfish")
    with site() as shop:
        done = watch(shop.url("/${KEY}"))
    forget_secrets()
    assert done.exit_code == 0, done.output
    assert "/${KEY}" in here.read_text()
    assert "swordfish" not in done.output + here.read_text()


def test_only_the_main_file_is_edited(here):
    here.write_text("include: more.yaml\n")
    here.with_name("more.yaml").write_text(more := "services: {blog: 'https://blog.example'}")
    with site() as shop:
        assert "blog is defined in more.yaml" in watch(shop.url(), "--name", "blog").output
        assert watch(shop.url(), "--name", "shop").exit_code == 0
    assert list(load(here).services) == ["shop", "blog"]
    assert here.with_name("more.yaml").read_text() == more


def test_a_password_in_a_url_is_not_printed(here):
    done = watch(f"postgres://me:sesame@127.0.0.1:{free_port()}/shop", "--anyway")
    assert done.exit_code == 0, done.output
    assert "sesame" not in done.output
    assert "sesame" in here.read_text()
    assert here.stat().st_mode & 0o777 == 0o600


def test_a_ca_file_is_used_and_written_on_the_check(here: Path) -> None:
    context, file = certificate(here.parent, days=300, hosts=("127.0.0.1",))
    with site(tls=context) as shop:
        url = f"https://127.0.0.1:{shop.port}/"
        missing = watch(url, "--ca-file", "none.pem")
        done = watch(url, "--ca-file", str(file))
    assert missing.exit_code == 2
    assert "none.pem cannot be read" in missing.output
    assert done.exit_code == 0, done.output
    assert [check.model_dump()["ca_file"] for check in load(here).canary.checks] == [file]
