"""A scope has the manual's words as fields, and the released ones as keys."""

import msgspec

from fivenines_core.wire.incident import AffectedService
from fivenines_core.wire.scope import Scope


def test_fields_are_stored_under_their_released_names_and_in_the_given_order():
    scope = Scope(zone="az1", check="shop-orders", address="10.0.0.5:443", resource="shop/acme", location="home")
    assert msgspec.json.encode(scope) == (
        b'{"zone":"az1","endpoint":"shop-orders","router":"10.0.0.5:443","table":"shop/acme","observer_zone":"home"}'
    )


def test_a_decoded_record_has_scopes_with_fields():
    stored = {"service": "shop", "state": "failing", "scope": {"endpoint": "cart"}, "failing": [{"table": "shop/acme"}]}
    affected = msgspec.convert(stored, AffectedService)
    assert (affected.scope.check, affected.scope.service, affected.failing[0].resource) == ("cart", "", "shop/acme")


def test_enclosing_fields_come_first_and_replace_nothing():
    scope = Scope(check="cart", service="shop").within(region="eu", service="other")
    assert list(scope.items()) == [("region", "eu"), ("service", "shop"), ("endpoint", "cart")]
