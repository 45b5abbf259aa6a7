"""``{group: TITLE}`` in ``console.public_services``, and its refusal wherever customers read a list of services."""

import json

import pytest

from dashboards.config import ConsoleConfig
from fivenines.config import ConfigError, load, parse
from fivenines.config.origin import Purpose
from fivenines.embedded.reload_socket import ReloadRequest
from fivenines.embedded.reloading import Reloader
from fivenines.embedded.resolved import read_resolved, save
from fivenines.embedded.wiring import resolve_monitoring
from tests.fivenines.config.errors import problem
from tests.fivenines.recording_runner import RecordingRunner

ODD = '<b>R&D</b>, "Ü" =1+1 ${x}'
SLA = "slas: {gold: {target: 99 %}}"


def services(**groups):
    groups = {"shop": "Storefront", "db": "CI/CD", "blog": "Storefront", "wiki": None} | groups
    settings = {name: {"url": "http://127.0.0.1:9/", "group": group} for name, group in groups.items()}
    return f"services: {json.dumps(settings)}\n"


def publishing(entries):
    return f"console: {{public_services: {entries}}}\n"


def test_the_console_and_the_engine_get_the_members_in_the_order_of_the_list():
    config = parse(services() + publishing("[db, {group: Storefront}, shop]"), "my.yaml")
    page = config.console.main_page
    assert [(group.heading, group.services) for group in page.groups] == [
        ("", ("db", "shop")),
        ("Storefront", ("shop", "blog")),
    ]
    assert (page.services, page.is_open) == (("db", "shop", "blog"), True)
    assert config.cfa.status_pages == (page,)
    assert not config.origin.warnings


def test_the_saved_configuration_has_the_same_page(tmp_path):
    title = ODD.replace("$", "$$")
    text = services(wiki=title) + publishing(json.dumps([{"group": title}])) + f"state_dir: {tmp_path}"
    given = parse(text, "my.yaml")
    save(tmp_path, given, resolve_monitoring(given, tmp_path))
    saved = read_resolved(given)
    assert saved is not given
    assert saved.console.public_groups == {ODD: ("wiki",)}


def test_an_unknown_group_is_an_error_with_its_line():
    text = services() + "console:\n  public_services:\n  - shop\n  - group: Storfront"
    expected = "my.yaml:5: console.public_services.1.group: there is no group 'Storfront'; did you mean 'Storefront'?"
    assert problem(text) == expected


def test_a_group_without_members_does_not_publish_all_services():
    assert ConsoleConfig(public_services=[{"group": "shop"}]).main_page.services == ("group shop",)


def test_the_members_count_towards_the_limit_of_a_page():
    many = {f"s{number}": "Storefront" for number in range(99)}
    assert "with its groups this has 101" in problem(services(**many) + publishing("[{group: Storefront}]"))


def test_a_console_on_its_own_needs_the_variable_of_a_group():
    with pytest.raises(ConfigError, match="TITLE is not set"):
        parse(services(wiki="${TITLE}") + publishing("[{group: Storefront}]"), "my.yaml", Purpose(("console",)))


@pytest.mark.parametrize("title", ["Storefront", "CI/CD"])
def test_a_bare_title_publishes_no_member_and_gets_its_spelling(title):
    config = parse(services() + publishing(f"[{title}]"), "my.yaml")
    (warning,) = config.origin.warnings
    assert warning.startswith(f"my.yaml:2: console.public_services.0: '{title}' is a group, not a service")
    assert warning.endswith(f"write {{group: '{title}'}}")
    assert config.console.main_page.services == (title,)


@pytest.mark.parametrize(
    ("written", "reason"),
    [
        ("[{group: Storefront}]", "takes no group"),
        ("{group: Storefront}", "takes no group"),
        ("[shop, Storefront]", "is a group, not a service"),
    ],
)
@pytest.mark.parametrize(
    "setting",
    [
        "status_pages: {acme: {services: LIST}}",
        "customers: {acme: {sla: gold, services: LIST}}\n" + SLA,
        "report: {public: true, services: LIST}",
        "report: [{public: true, services: LIST}]",
    ],
)
def test_what_customers_read_takes_no_group(setting, written, reason):
    (line,) = problem(services() + setting.replace("LIST", written)).splitlines()
    assert line.startswith("my.yaml:2: ")
    assert reason in line


def test_a_page_may_still_have_the_heading_group():
    config = parse(services() + "status_pages: {acme: {services: [group: shop]}}", "my.yaml")
    assert config.console.customer_pages[0].services == ("shop",)


@pytest.mark.parametrize(("group", "restarted"), [("Storefront", {"cfa", "console"}), ("Other", {"cfa"})])
async def test_a_reload_follows_a_move_into_a_published_group(tmp_path, monkeypatch, group, restarted):
    monkeypatch.chdir(tmp_path)
    path = tmp_path / "my.yaml"
    path.write_text(services() + publishing("[{group: Storefront}]"))
    reloader = Reloader(load(path), path)
    path.write_text(services(wiki=group) + publishing("[{group: Storefront}]"))
    outcome = await reloader._handle_request(RecordingRunner({"cfa", "console"}), ReloadRequest())
    assert set(outcome.restarted) == restarted
    assert ("wiki" in reloader.config.cfa.status_pages[0].services) == (group == "Storefront")
