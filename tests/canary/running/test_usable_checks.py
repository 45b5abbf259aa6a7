"""A DynamoDB endpoint without one of its files is set aside like a check."""

import pytest

from canary.running.usable_checks import usable_checks
from fivenines.config import parse
from fivenines.embedded.config_files import endpoint_problems


@pytest.mark.parametrize(
    ("own", "shared"),
    [("secret_access_key_file: gone", ""), ("", "secret_access_key_file: gone"), ("", "ca_file: gone")],
)
def test_an_endpoint_without_its_file_stops_no_check(own, shared):
    config = parse(
        f"""
        services:
          shop: http://shop.example/
          carts: {{dynamodb: "https://store.example", access_key_id: canary, {own}}}
        canary: {{{shared}}}
        """,
        "f.yaml",
    )
    usable, (unusable,) = usable_checks(config.canary)
    assert usable.checks == config.canary.checks
    assert usable.endpoints == ()
    assert unusable.check == "carts"
    assert "gone" in unusable.detail
    (warning,) = endpoint_problems(config)
    assert "gone" in warning
