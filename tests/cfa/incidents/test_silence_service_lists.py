"""A mute's ``service`` may list several services."""

import pytest

from cfa.incidents.renaming import with_current_names
from cfa.incidents.silence import Mute
from fivenines_core.model.renames import Renames


@pytest.mark.parametrize(
    ("value", "covered"),
    [
        ("blog,shop", ["blog", "shop", "blog,shop"]),
        ("shop, web*", ["shop", "web1", "web3"]),
        ("web[1,2],blog", ["blog", "web1"]),
        ("blog[,]shop", ["blog,shop"]),
        ("shop,", ["shop"]),
    ],
)
def test_a_list_covers_each_of_its_services(value, covered):
    mute = Mute(id="s", kind="silence", scope={"service": value}, starts_at=0.0, ends_at=1.0, author="ada")
    assert [name for name in ("blog", "shop", "web1", "web3", "blog,shop") if mute.covers({"service": name})] == covered


def test_a_rename_reaches_into_a_list():
    renamed = with_current_names({"scope": {"service": "blog,shop"}}, Mute, Renames({"shop": "market"}))
    assert renamed == {"scope": {"service": "blog,market"}}
