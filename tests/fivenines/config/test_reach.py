"""Which teams and destinations no outage can page."""

import pytest
import yaml

from fivenines.config import parse
from fivenines.config.reach import unreachable_destinations

TO_A = {"to": ["a"]}


def warnings_of(**settings):
    config = parse(yaml.safe_dump({"services": {"shop": "https://shop.example/"}} | settings), "f.yaml")
    return list(unreachable_destinations(config.origin.tree, config.cfa))


def hook(name, **settings):
    return {"kind": "webhook", "name": name, "url": f"https://{name}.example/"} | settings


def team(name, escalates_to=None):
    steps = [{"after": "10m", "to": escalates_to}] if escalates_to else []
    return {"notify": [{"webhook": f"https://{name}.example/"}], "escalate": steps}


@pytest.mark.parametrize(
    ("cfa", "warns"),
    [
        ({}, True),
        ({"routes": []}, False),
        ({"routes": [TO_A | {"tables": ["shop"]}]}, True),
        ({"routes": [TO_A | {"scope": {"zone": ["az1"]}}]}, False),  # other pages have no route, and go to all
        ({"routes": [TO_A, {"to": ["b"], "tables": ["shpo"]}]}, True),
        ({"routes": [TO_A, {"to": ["b"], "tables": ["shop/cart"]}]}, False),
        ({"routes": [TO_A, {"to": ["b"], "scope": {"service": ["*"], "zone": ["az1"]}}]}, False),
        ({"routes": [TO_A, {"to": ["b"], "scope": {"service": ["gone", "shop"]}}]}, False),
        ({"routes": [TO_A, {"to": ["b"], "categories": ["monitoring"]}]}, False),
        ({"routes": [TO_A, {"to": ["b"], "severities": ["ticket"]}]}, False),
        ({"escalations": [{"after_seconds": 600, "to": ["b"]}]}, False),
        ({"escalations": [{"after_seconds": 600, "to": ["b"], "services": ["gone"]}]}, True),
        ({"destinations": [hook("a"), hook("b", severities=["ticket"])]}, False),
        ({"destinations": [hook("a"), hook("b", url="https://a.example/")]}, False),
        ({"destinations": [hook("a"), hook("b", fallback="a")]}, True),
        ({"destinations": [hook("a", fallback="c"), hook("b", fallback="a"), hook("c", fallback="b")]}, False),
    ],
)
def test_a_destination_is_reached_by_the_rules_of_the_alarm_engine(cfa, warns):
    warnings = warnings_of(cfa={"destinations": [hook("a"), hook("b")], "routes": [TO_A]} | cfa)
    assert len(warnings) == warns
    assert all("the destination b;" in warning for warning in warnings)


@pytest.mark.parametrize(
    ("paths", "endpoints", "warns"),
    [
        (["cart", "pay"], ["shop-pay"], False),
        (["cart", "pay"], ["gone", "shop-pay"], False),
        (["cart", "pay"], ["*"], False),
        (["cart", "pay"], ["gone"], True),
        (["pay"], ["shop-pay"], False),
        (["pay"], ["*"], False),
    ],
)
def test_a_route_by_endpoint_must_name_a_check(paths, endpoints, warns):
    services = {"shop": [f"https://shop.example/{path}" for path in paths]}
    routes = [TO_A, {"to": ["b"], "scope": {"endpoint": endpoints}}]
    warnings = warnings_of(services=services, cfa={"destinations": [hook("a"), hook("b")], "routes": routes})
    assert len(warnings) == warns
    assert all("the destination b; a route's endpoint must" in warning for warning in warnings)


def test_only_the_team_that_owns_a_service_escalates():
    teams = {"web": team("web", "ops"), "ops": team("ops", "boss"), "boss": team("boss")}
    (warning,) = warnings_of(teams=teams, defaults={"team": "web"})
    assert "teams.boss: no outage can page this team" in warning


def test_a_team_without_services_is_paged_only_if_nobody_else_is():
    assert not warnings_of(teams={"web": team("web")})
    assert warnings_of(teams={"web": team("web")}, notify={"webhook": "https://all.example/"})


def test_a_mail_destination_may_exist_only_for_reports():
    mail = {
        "kind": "smtp",
        "smtp": {"host": "mail.example", "sender": "a@example.org", "recipients": ["b@example.org"]},
    }
    cfa = {"destinations": [hook("a"), mail], "routes": [TO_A]}
    assert warnings_of(cfa=cfa)
    assert not warnings_of(cfa=cfa, report={"to": "boss@example.org"})
