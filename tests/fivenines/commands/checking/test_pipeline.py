"""``fivenines test``: its exit statuses, what it needs, its reports and how it waits."""

import asyncio
import json
from collections import defaultdict
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest
from typer.testing import CliRunner

from canary.client.classify import SUCCESS, Verdict
from canary.client.trace import Trace
from fivenines.cli import app
from fivenines.commands.checking import pipeline
from fivenines.commands.checking.check_results import FAILS, CheckResult
from fivenines.commands.checking.junit import Case, junit_xml
from fivenines.config import parse
from fivenines_core.model.masking import forget_secrets
from fivenines_core.wire.categories import Outcome
from tests.site import site
from tests.virtual_time import run_virtually


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    forget_secrets()


def run(settings, *words):
    Path("fivenines.yaml").write_text(json.dumps(settings))
    return CliRunner().invoke(app, ["test", "--junit", "out.xml", *words])


def reported():
    return {case.get("classname"): [child.tag for child in case] for case in ET.parse("out.xml").iter("testcase")}


@pytest.mark.slow
def test_only_the_chosen_services_secrets_are_needed_and_nothing_is_stored():
    with site() as shop:
        other = {"url": "${OTHER_URL}", "token_file": "missing", "every": "${EVERY}"}
        notify = [{"webhook": "${HOOK}"}, {"slack": "secrets/slack"}]
        settings = {"services": {"shop": shop.url(), "other": other}, "notify": notify}
        done = run(settings, "shop")
        assert (done.exit_code, shop.asked, reported()) == (0, 1, {"shop": []}), done.output
        done = run(settings)
    assert (done.exit_code, "OTHER_URL is not set" in done.output, "HOOK" in done.output) == (2, True, False)
    assert reported() == {"fivenines": ["error"]}
    assert {path.name for path in Path().iterdir()} == {"fivenines.yaml", "out.xml"}


@pytest.mark.parametrize("flags", [[], ["--json"]])
def test_a_failure_notifies_nobody_and_shows_no_secret(flags, monkeypatch):
    monkeypatch.setenv("SHOP_TOKEN", "opensesame")
    with site() as shop, site() as hook:
        shop.status, shop.headers = 302, {"Location": "/opensesame"}
        services = {
            "shop": {"url": shop.url("/${SHOP_TOKEN}?key=opensesame"), "status": 200},
            "far": {"url": shop.url("/${FAR_TOKEN}"), "from": "paris"},
        }
        done = run({"services": services, "notify": [{"webhook": hook.url()}]}, *flags)
    assert (done.exit_code, hook.posts, reported()) == (1, [], {"shop": ["failure"], "far": ["skipped"]}), done.output
    assert "opensesame" not in done.output + Path("out.xml").read_text()
    assert not flags or json.loads(done.stdout)["ok"] is False


@pytest.mark.slow
def test_a_check_that_cannot_be_run_is_a_setup_error():
    with site() as shop:
        far = {"url": shop.url(), "from": "paris"}
        for services, words, message in (
            ({}, [], "no services"),
            ({"far": far}, [], "runs elsewhere"),
            ({"shop": shop.url(), "far": far}, ["shop", "far"], "runs elsewhere"),
            ({"job": {"heartbeat": {"every": "1h", "token_file": "missing"}}}, [], "has no check"),
            ({"shop": shop.url()}, ["shpo"], "choose from: shop"),
            ({"shop": shop.url()}, ["--wait", "2"], "needs a unit"),
            ({"shop": {"url": shop.url(), "token_file": "missing"}}, ["--wait", "1h"], "not run: "),
        ):
            done = run({"services": services}, *words)
            assert (done.exit_code, message in done.output, shop.asked) == (2, True, 0), done.output


def test_the_report_is_xml_whatever_a_response_holds():
    text = '<a b="&">]]>é\x00\x08\x1b\ud800\ufffe\uffff'
    assert ET.fromstring(junit_xml([Case(text, text, FAILS, text)])).findtext(".//failure") == '<a b="&">]]>é'


@pytest.mark.parametrize(
    ("wait", "writes", "passes"), [(0, [0], False), (25, [0, 20, 25], False), (99, [0, 20, 40], True)]
)
def test_waiting_repeats_only_failures_and_writes_rarely(wait, writes, passes, monkeypatch, capsys):
    config = parse(
        "services: {up: 'http://a.example', read: 'http://b.example', write: {post: 'http://c.example'}}", "f"
    )
    times = defaultdict(list)

    async def probe(_config, checks):
        now = asyncio.get_running_loop().time()
        for check in checks:
            times[check.service].append(now)
        verdict = SUCCESS if now - times["up"][0] >= 30 else Verdict(Outcome.TIMEOUT, "timeout")
        return [CheckResult(check, Trace(), SUCCESS if check.service == "up" else verdict) for check in checks]

    monkeypatch.setattr(pipeline, "run_configured_checks", probe)
    results = run_virtually(lambda: pipeline.run_until_passing(config, config.canary, wait))
    (start,) = times["up"]
    assert [at - start for at in times["write"]] == writes
    assert times["read"][-1] - start == min(wait, 30)
    assert [result.passed for result in results.checks] == [True, passes, passes]
    assert ("Waiting up to" in capsys.readouterr().err) == bool(wait)
