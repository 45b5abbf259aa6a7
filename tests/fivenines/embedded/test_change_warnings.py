"""A change of the configuration warns of what it takes away."""

from fivenines.config import parse
from fivenines.embedded.change_warnings import removed_customers

SETTINGS = """
services: {shop: "https://shop.example/"}
slas: {standard: {target: 99.9 %}}
customers: {acme: {sla: standard, services: [shop]}}
"""


def test_only_a_customer_who_is_gone_is_named():
    config = parse(SETTINGS, "fivenines.yaml")
    (warning,) = removed_customers(config, {"customers": {"acme": {}, "birch": {}}})
    assert "no longer has birch," in warning
    assert not list(removed_customers(config, {"customers": {"acme": {}}}))
