"""Groups in the file, and the routes and escalations that name them."""

import json

import pytest

from fivenines.config import ConfigError, parse
from fivenines.embedded.resolved import SHORTHAND_SECTIONS
from tests.cfa.detectors.checks.story import Story, down

FRONT, BACK = '<b>R&D</b>, "Ü" =1+1', "Back office"
SERVICES = {"shop": {"group": FRONT}, "db": {"group": BACK}, "blog": {"group": FRONT}, "stray": {}}
DESTINATIONS = [{"kind": "webhook", "name": name, "url": f"http://{name}.test/"} for name in ("front", "back", "boss")]
BY_GROUP = {
    "destinations": DESTINATIONS,
    "routes": [{"groups": [FRONT], "to": ["front"]}, {"groups": BACK, "tables": ["stray"], "to": ["back"]}],
    "escalations": [{"groups": [FRONT], "after_seconds": 60, "to": ["boss"]}],
}
ONE_BY_ONE = {
    "destinations": DESTINATIONS,
    "routes": [
        *({"tables": [name], "to": ["front"]} for name in ("shop", "blog")),
        *({"tables": [name], "to": ["back"]} for name in ("db", "stray")),
    ],
    "escalations": [{"services": [name], "after_seconds": 60, "to": ["boss"]} for name in ("shop", "blog")],
}


def configured(services=SERVICES, **cfa):
    services = {name: {"url": f"http://{name}.test/"} | own for name, own in services.items()}
    return parse(json.dumps({"services": services, "cfa": cfa}, indent=1), "f.yaml")


def test_groups_keep_the_order_of_the_file_and_their_routes_survive_saving():
    config = configured(**BY_GROUP)
    saved = parse(config.model_dump_json(exclude=SHORTHAND_SECTIONS), "resolved.json").cfa
    assert list(saved.inventory.groups().items()) == [(FRONT, ["shop", "blog"]), (BACK, ["db"])]
    assert [route.tables for route in saved.routes] == [("shop", "blog"), ("stray", "db")]
    assert saved.escalations == config.cfa.escalations
    assert not config.origin.warnings


@pytest.mark.slow
@pytest.mark.parametrize("failing", [("shop",), ("db",), ("shop", "blog", "db"), ("stray", "blog")])
def test_a_route_for_a_group_sends_what_routes_for_its_members_send(failing):
    def messages(cfa):
        story = Story(SERVICES, cfa=cfa)
        story.run(90, down(*failing))
        story.run(150)
        return [(sent.destination, sent.notify, sent.at, story.text(sent)) for sent in story.sent]

    by_group = messages(BY_GROUP)
    assert by_group == messages(ONE_BY_ONE)
    assert ("boss" in {each[0] for each in by_group}) == (failing != ("db",))


@pytest.mark.slow
def test_a_service_that_moves_during_its_outage_pages_its_new_route_and_both_hear_the_end():
    story = Story(SERVICES, cfa=BY_GROUP)
    story.run(30, down("shop"))
    assert story.kinds("back") == []
    story.restart(SERVICES | {"shop": {"group": BACK}}, cfa=BY_GROUP)
    story.run(60, down("shop"))
    story.run(150)
    assert story.kinds("front") == story.kinds("back") == ["trigger", "resolve"]


@pytest.mark.parametrize("key", ["routes", "escalations"])
def test_an_unknown_group_is_an_error_with_its_line(key):
    rule = BY_GROUP[key][0] | {"groups": ["Back ofice"]}
    with pytest.raises(ConfigError, match=rf"f.yaml:\d\d: cfa.{key}.0.groups.*no group 'Back ofice'.*'Back office'"):
        configured(**BY_GROUP | {key: [rule]})


def test_titles_that_differ_only_in_case_or_blanks_get_a_warning():
    (warning,) = configured(SERVICES | {"stray": {"group": "backoffice"}}).origin.warnings
    assert "services.stray.group: 'backoffice' and 'Back office' are two groups" in warning


def test_a_group_in_the_scope_of_a_route_gets_a_warning():
    warnings = configured(destinations=DESTINATIONS, routes=[{"scope": {"group": BACK}, "to": "back"}]).origin.warnings
    assert any("write groups beside to" in warning for warning in warnings)


def test_tags_are_answered_with_group():
    with pytest.raises(ConfigError, match="tags: no such key; did you mean 'group'"):
        parse("services: {shop: {url: 'http://shop.test/', tags: [front]}}", "f.yaml")
