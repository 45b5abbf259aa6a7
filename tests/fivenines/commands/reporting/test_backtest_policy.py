"""A backtest's policy may name only services that exist."""

import pytest

from fivenines.commands.reporting.backtest_policy import apply_policy
from fivenines.config import parse

SERVICES = "services: {shop: {url: 'http://shop'}, blog: {url: 'http://blog'}}\n"


@pytest.mark.parametrize(
    "policy",
    [
        "alerts: {services: {shpo: {page_after_seconds: 120}}}",
        "cfa: {alerts: {services: {shpo: {page_after_seconds: 120}}}}",
        "alerts: {services: {blog: {needs: shpo}}}",
        "objectives: {tables: {shpo: 0.99}}",
        "objectives: {tables: {shpo/checkout: 0.99}}",
        "objectives: {slow: {shpo: {limit_ms: 500}}}",
        "services: {shpo: 5}",
    ],
)
def test_a_policy_with_a_misspelt_service_is_refused(policy: str) -> None:
    with pytest.raises(ValueError, match=r"^new\.yaml:2: .*: there is no service 'shpo'; did you mean 'shop'\?$"):
        apply_policy(parse(SERVICES, "fivenines.yaml").cfa, f"# A comment\n{policy}", "new.yaml")


def test_a_policy_is_not_refused_for_an_unknown_service_in_the_configuration() -> None:
    current = parse(SERVICES + "cfa: {objectives: {tables: {gone: 0.99}}}", "fivenines.yaml").cfa
    changed = apply_policy(current, "alerts: {services: {shop: {page_after_seconds: 120}}}")
    assert changed.inventory.services["shop"].page_after_seconds == 120
