"""``status_pages`` and ``status_url``, from the file to each component."""

from pathlib import Path

import pytest

from fivenines.config import load, parse
from fivenines.config.origin import Purpose
from fivenines.config.regions import region_configs
from fivenines.embedded.config_files import find_problems
from fivenines.embedded.reload_socket import ReloadRequest
from fivenines.embedded.reloading import Reloader
from fivenines.embedded.resolved import RESOLVED, read_resolved, save
from fivenines.embedded.wiring import resolve_monitoring
from fivenines_core.model.masking import without_secrets
from tests.fivenines.config.errors import problem
from tests.fivenines.recording_runner import RecordingRunner

SERVICES = """\
services:
  api: {was: old, counters: {total: requests_total, bad: 'code="500"', part: tenant, scrape: ["127.0.0.1:9"]}}
  shop: http://127.0.0.1:9/
  404: http://127.0.0.1:9/missing
"""
MAIL = "notify: {mail: {to: ops@example.org, severities: ticket}}\n"


@pytest.fixture(autouse=True)
def folder_with_logo(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("logo.svg").write_text('<svg xmlns="http://www.w3.org/2000/svg"/>')


def page(services, more=""):
    return f"status_pages: {{acme: {{services: {services}, {more}}}}}\n"


def parsed(text):
    return parse(SERVICES + text, "my.yaml")


@pytest.mark.parametrize(
    ("services", "groups"),
    [
        ("404", {"": ("404",)}),
        ("'api/007, shop,'", {"": ("api/007", "shop")}),
        ("['api/Müller, Inc.']", {"": ("api/Müller, Inc.",)}),
        ("[old/acme, api/acme, api//acme]", {"": ("api/acme",)}),
        ("{2024: 404, no: [404, shop]}", {"2024": ("404",), "no": ("404", "shop")}),
        ("[Web: [404], api/1.10, Web: shop]", {"Web": ("404", "shop"), "": ("api/1.10",)}),
    ],
)
def test_services_are_read_as_people_write_them(services, groups):
    config = parsed(page(services))
    assert {group.heading: group.services for group in config.cfa.status_pages[1].groups} == groups
    assert not config.origin.warnings


@pytest.mark.parametrize(("written", "title"), [("1.10", "1.10"), ('"For\\nAcme\\n"', "For Acme")])
def test_name_and_title_are_texts_of_one_line(written, title):
    (only,) = parsed(f"status_pages: {{007: {{title: {written}, services: shop}}}}").console.customer_pages
    assert (only.name, only.title) == ("007", title)


@pytest.mark.parametrize(
    ("written", "url"),
    [
        ("Status.Example.org", "https://status.example.org"),
        ("10.0.0.1:8080/", "http://10.0.0.1:8080"),
        ("https://bücher.example/status/", "https://xn--bcher-kva.example"),
    ],
)
def test_the_address_is_completed(written, url):
    config = parsed(f"{MAIL}{page('shop')}status_url: {written}")
    assert config.cfa.status_page_url(config.cfa.status_pages[1]) == f"{url}/status/for/acme"
    assert config.console.has_subscriptions
    assert not config.origin.warnings


@pytest.mark.parametrize("text", [MAIL + "status_url: ${STATUS_URL:-}", "status_url: status.example.org"])
def test_subscriptions_need_both_an_address_and_a_mail_server(text):
    assert not parsed(text).console.has_subscriptions


@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        (page("[]"), "name at least 1"),
        (page("acme"), "written after its service: api/acme"),
        (page("shop/acme"), "shop has no parts; set part"),
        (page("api/"), "name a part after the slash"),
        (page("api//other"), "name one customer's part"),
        (page("api/" + "x" * 2000), "cannot be counted by name"),
        (page([f"api/{number}" for number in range(101)]), "divide them among several pages"),
        (page("shop", "title: ' '"), "write a title"),
        ("status_pages: {Acme Inc: {services: shop}}", "put the customer's name into title"),
        ("status_pages: {acme: [shop]}", "such as acme-7f3k: {services:"),
        ("status_pages: [{name: acme}]", "such as acme-7f3k: {services:"),
        ("status_url: /status", "such as https://status.example.org"),
        ("status_url: https//example.org", "an http:// or https:// address"),
        ("status_url: https://me:hush@example.org", "without a login"),
        ("status_url: example.org/status/for/acme", "the address that all pages share"),
    ],
    ids=lambda text: text[:50],
)
def test_an_error_has_its_place_and_a_remedy(text, remedy):
    (line,) = problem(SERVICES + text).splitlines()
    assert line.startswith("my.yaml:5: status_")
    assert remedy in line


@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        (page("[api/acme shop]"), "write a list"),
        (page("api/ acme"), "remove the blank"),
        ("console: {public_services: [shop/acme]}", "shop has no parts"),
        ("status_url: status.example.org", "no mail server; add customer_mail"),
        ("cfa: {status_url: status.example.org}", "move it to the top level"),
    ],
)
def test_a_warning_has_its_place_and_a_remedy(text, remedy):
    (warning,) = parsed(text).origin.warnings
    assert warning.startswith("my.yaml:5: ")
    assert remedy in warning


def test_included_files_add_pages_but_never_merge_two():
    text = page("api/acme") + "include: more.yaml"
    Path("more.yaml").write_text("status_pages: {elm: {services: [api/elm]}}")
    assert [each.name for each in parsed(text).console.customer_pages] == ["acme", "elm"]
    Path("more.yaml").write_text(page("[api/elm]"))
    assert "the status page acme is already defined at my.yaml:5" in problem(SERVICES + text)
    Path("more.yaml").write_text("status_pages:\n  elm:\n    services:\n    - Web:\n      - shop\n      - shp")
    assert problem(SERVICES + text).startswith("more.yaml:6: status_pages.elm.services.0.Web.1: there is no service")


def test_the_collector_learns_the_parts_of_all_pages_and_reports():
    others = "console: {public_services: [api/free]}\nreport: {services: [api/elm, shop]}"
    assert parsed(page("[old/acme, shop]") + others).collector.published_parts == ("api/acme", "api/elm", "api/free")


def test_a_logo_is_checked_only_where_the_console_runs():
    config = parsed(page("shop", "logo_file: ./lost.png"))
    (line,) = find_problems(config, ["console"])
    assert line.startswith("my.yaml:5: status_pages.acme.logo_file: lost.png cannot be read")
    assert not list(find_problems(config, ["cfa", "collector"]))


def test_a_collector_needs_no_variable_of_a_title_a_logo_or_the_address():
    text = SERVICES + page("api/acme", "title: '${TITLE}', logo_file: '${LOGO}'") + "status_url: ${STATUS_URL}"
    assert parse(text, "my.yaml", Purpose(("collector",))).collector.published_parts == ("api/acme",)
    assert problem(text).count("is not set") == 3


def test_a_tenant_that_looks_like_a_secret_is_not_masked(monkeypatch):
    tenant = "k9Xq2LmZ7vB4nR8sT1wY6cD3"
    monkeypatch.setenv("TENANT", tenant)
    parsed(page("[Web: ['api/${TENANT}']]", "title: '${TENANT}'") + "status_url: example.org/${TENANT}")
    assert without_secrets(tenant) == tenant


@pytest.mark.parametrize("services", ["['old/Acme, Inc.', 1: [404]]", "{'${NO_VARIABLE}': ['api/$${x}']}"])
def test_the_saved_configuration_has_the_same_pages(tmp_path, services):
    text = f"{MAIL}{page(services, 'logo_file: logo.svg')}status_url: example.org\nstate_dir: {tmp_path}"
    resolved = resolve_monitoring(parsed(text), tmp_path)
    save(tmp_path, parsed(text), resolved)
    saved = read_resolved(parsed(text))
    assert saved.console == resolved.console
    assert saved.collector == resolved.collector
    assert saved.cfa.status_pages == resolved.cfa.status_pages
    assert not saved.origin.warnings


def test_only_the_first_region_has_the_pages(tmp_path):
    text = "cluster: {regions: [east, west]}\ncanary: {checks: [{name: shop, kind: http, url: 'http://127.0.0.1:9'}]}\n"
    first, second = region_configs(parse(text + page("shop"), "my.yaml")).values()
    save(tmp_path, second, second)
    assert first.cfa.has_customer_pages
    assert not load(tmp_path / RESOLVED).cfa.has_customer_pages


def write_config(text):
    path = Path("my.yaml")
    path.write_text(SERVICES + text)
    return path


async def reload(before, after):
    path = write_config(before)
    reloader = Reloader(load(path), path)
    write_config(after)
    return await reloader._handle_request(RecordingRunner({"canary", "cfa", "collector", "console"}), ReloadRequest())


@pytest.mark.parametrize(
    ("before", "after", "edited", "restarted"),
    [
        ("", page("shop"), "status_pages.acme", {"console", "cfa"}),
        ("", page("api/acme"), "status_pages.acme", {"console", "cfa", "collector"}),
        (page("api/acme"), "", "status_pages.acme", {"console", "cfa", "collector"}),
        (page("[api/a, api/b]"), page("[api/b, api/a]"), "status_pages.acme.services", {"console", "cfa"}),
        (page("shop"), page("shop", "logo_file: logo.svg"), "status_pages.acme.logo_file", {"console"}),
        (MAIL, MAIL + "status_url: a.example", "status_url", {"console", "cfa"}),
        (MAIL + "status_url: a.example", MAIL + "status_url: b.example", "status_url", {"cfa"}),
    ],
)
async def test_a_reload_restarts_only_what_it_must(before, after, edited, restarted):
    outcome = await reload(before, after)
    assert outcome.edited == [edited]
    assert set(outcome.restarted) == restarted


async def test_a_reload_with_a_missing_logo_is_rejected():
    outcome = await reload("", page("shop", "logo_file: lost.png"))
    assert "lost.png cannot be read" in outcome.problems[0]
