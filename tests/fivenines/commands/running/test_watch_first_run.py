"""``fivenines watch`` takes Apprise URLs, says how it watches, and extends a service however its URL is written."""

import asyncio
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.commands.checking.send_test_page import send_test_pages
from fivenines.config import load
from fivenines_core.model.masking import forget_secrets
from tests.collector.logs.sample_lines import line
from tests.site import site

pytestmark = pytest.mark.slow
FILE = Path("fivenines.yaml")
TOPIC = "swordfish"


@pytest.fixture
def watch(tmp_path, monkeypatch):
    """Run the command for a healthy service called shop, in an empty folder, and return its output."""
    monkeypatch.chdir(tmp_path)
    with site() as shop:

        def run(*options, status=0, with_url=True):
            urls = [shop.url()] if with_url else []
            done = CliRunner().invoke(app, ["watch", "--no-start", *urls, "--name", "shop", *options])
            assert done.exit_code == status, done.output
            return done.output

        yield run
    forget_secrets()


@pytest.mark.parametrize(
    "url",
    [
        f"ntfy://{TOPIC}",
        f"slack://T1JJ3T3L2/A1BRTD4JD/{TOPIC}",
        f"mailtos://ann:{TOPIC}@mail.example",
        f"https://discord.com/api/webhooks/1234567890/{TOPIC}",
        f"apprise:ntfy://{TOPIC}",
        f"json://127.0.0.1:9/{TOPIC * 40}",
    ],
)
def test_an_apprise_url_goes_once_into_a_private_file(watch, url):
    output = watch("--notify", url) + watch("--notify", url)
    (destination,) = load(FILE).cfa.destinations
    assert destination.kind == "apprise"
    assert destination.url_file.read_text().strip() == url.removeprefix("apprise:")
    assert destination.url_file.stat().st_mode & 0o777 == 0o600
    assert f"{destination.url_file}: written" in output
    assert TOPIC not in output + FILE.read_text()


def test_a_second_url_does_not_replace_the_first(watch):
    watch("--notify", "ntfy://one")
    watch("--notify", "ntfy://two", "--notify", "ntfy://three")
    urls = [each.url_file.read_text().strip() for each in load(FILE).cfa.destinations]
    assert urls == ["ntfy://one", "ntfy://two", "ntfy://three"]


def test_a_page_reaches_the_url(watch):
    with site() as ntfy:
        watch("--notify", f"ntfy://127.0.0.1:{ntfy.port}/{TOPIC}?mode=private")
        (result,) = asyncio.run(send_test_pages(load(FILE).cfa, "ann"))
    assert not result.error
    assert ntfy.posts[0][1]["topic"] == TOPIC


def test_a_variable_or_a_file_is_only_named(watch, monkeypatch):
    monkeypatch.setenv("TOPIC", TOPIC)
    Path("chat").write_text("ntfy://other\n")
    watch("--notify", "ntfy://${TOPIC}", "--notify", "apprise:chat")
    from_variable, from_file = load(FILE).cfa.destinations
    assert (from_variable.url, from_file.url_file) == (f"ntfy://{TOPIC}", Path("chat"))
    assert TOPIC not in FILE.read_text()
    assert not Path("secrets").exists()


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        (["--notify", f"pigeon://{TOPIC}"], "Apprise does not accept"),
        (["--notify", f"https://hooks.example/{TOPIC}"], "write webhook:URL"),
        (["--notify", "https://hooks.example/${TOPIC}"], "write webhook:URL"),
        (["--notify", f"mailto://ann:{TOPIC}@mail.example"], "--mail-server"),
        (["--notify", f"apprise:{TOPIC}"], "a file that exists"),
        (["--notify", f"webhook:http://127.0.0.1:9/,ntfy://{TOPIC}"], "repeat it"),
        (["--notify", f"ntfy://{TOPIC}", "--notify", "webhook:home"], "Nothing is written"),
    ],
)
def test_a_refusal_writes_nothing_and_shows_no_secret(watch, monkeypatch, options, problem):
    monkeypatch.setenv("TOPIC", TOPIC)
    output = watch(*options, status=2)
    assert problem in output
    assert TOPIC not in output
    assert list(Path().iterdir()) == []


def test_the_file_is_not_written_if_the_secret_cannot_be(watch):
    Path("secrets").write_text("")
    assert "apprise:FILE" in watch("--notify", f"ntfy://{TOPIC}", status=2)
    assert not FILE.exists()


@pytest.mark.parametrize(
    ("before", "options", "expected"),
    [
        ("", [], "every 2 s, aims at 99.99 % uptime, and pages after 3 s of downtime (30 s once it has had a short outage)."),
        ("", ["--objective", "99.9"], "every 2 s, aims at 99.9 % uptime, and pages after 45 s of downtime."),
        ("", ["--page-after", "2m"], "every 2 s, aims at 99.99 % uptime, and pages after 2 min of downtime."),
        ("services: {shop: {url: 'http://127.0.0.1:9/', notify: none}}", [], "every 2 s, aims at 99.99 % uptime, and notifies nobody."),
        ("defaults: {every: 1m, objective: 99.999 %}", [], "every 1 min, aims at 99.999 % uptime, and pages after 2 s of downtime."),
        (
            "services: {shop: {page_after: 1.5s, checks: [{url: 'http://127.0.0.1:9/', every: 5m}]}}",
            [],
            "every 2 s and every 5 min, aims at 99.99 % uptime, and pages after 1.5 s of downtime.",
        ),
    ],
)  # fmt: skip
def test_the_last_line_has_the_values_in_force(watch, before, options, expected):
    FILE.write_text(f"{before}\n")
    for _ in ("added", "already monitored"):
        assert watch(*options).splitlines()[-1] == f"shop is probed {expected}"


def test_real_requests_have_their_own_wait(watch):
    Path("access.log").write_text(line() + "\n")
    output = watch("--clients", "access.log", with_url=False)
    assert "shop is not probed, aims at 99.99 % uptime, and pages after 30 s of failing requests." in output
    assert "pages after 10 s of downtime or 30 s of failing requests." in watch("--page-after", "10s")


@pytest.mark.parametrize("key", ["", "\n    checks:"])
@pytest.mark.parametrize("url", ["http://${HOST}/health", "http://[::1]:9/", "http://127.0.0.1:9/?a=1,2"])
def test_a_service_with_an_unquoted_url_is_extended(watch, monkeypatch, key, url):
    monkeypatch.setenv("HOST", "127.0.0.1:9")
    FILE.write_text(f"services:\n  shop:{key} {url}  # ours\n")
    watch()
    first, _second = load(FILE).canary.checks
    assert first.url == url.replace("${HOST}", "127.0.0.1:9")
    assert url in FILE.read_text()
    assert "# ours" in FILE.read_text()
