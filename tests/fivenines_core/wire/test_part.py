"""A service or one of its parts is parsed from the text that people, files and the API write."""

import pytest

from fivenines_core.model.part_name import typed_name
from fivenines_core.model.renames import Renames
from fivenines_core.wire.part import Part, WholeService, parse_name


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("api", WholeService("api")),
        ("api/acme", Part("api", "acme")),
        ("shop/cart/items", Part("shop", "cart/items")),
        ("api/", Part("api", "")),
        ("/status", WholeService("/status")),
    ],
)
def test_a_name_is_divided_at_its_first_slash_and_written_again_unchanged(text, expected):
    assert parse_name(text) == expected
    assert str(expected) == text


def test_a_service_covers_its_parts_and_a_part_only_itself():
    api = WholeService("api")
    acme = Part("api", "acme")
    assert api.covers(api)
    assert api.covers(acme)
    assert acme.covers(acme)
    assert not acme.covers(api)
    assert not acme.covers(Part("api", "birch"))
    assert not api.covers(Part("api-2", "acme"))


def test_a_typed_route_loses_its_first_slash():
    assert typed_name("shop//cart") == Part("shop", "cart")


def test_a_rename_changes_the_service_and_never_a_part_of_that_name():
    renames = Renames({"old": "api"})
    assert renames.of(WholeService("old")) == WholeService("api")
    assert renames.of(Part("old", "old")) == Part("api", "old")
    assert renames.of(Part("shop", "old")) == Part("shop", "old")
