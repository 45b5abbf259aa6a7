"""Checks keep their names when the file changes around them."""

from pathlib import Path

import pytest

from fivenines.config import Config, parse
from fivenines.config.check_names import check_settings, keep_check_names, renamed_check_problems
from fivenines.embedded.resolved import RESOLVED, save, saved_settings

A, B, C = (f"'http://{host}.example/'" for host in "abc")


def shop(*checks: str) -> Config:
    return parse(f"services: {{shop: [{', '.join(checks)}]}}", "my.yaml")


@pytest.mark.parametrize(
    ("versions", "names"),
    [
        ([(A, B)], ["shop", "shop-2"]),
        ([(A, B), (B,)], ["shop-2"]),
        ([(A, B), (B,), (B,)], ["shop-2"]),
        ([(A, B), (B, A)], ["shop-2", "shop"]),
        ([(A, B), (C, A, B)], ["shop-3", "shop", "shop-2"]),
        ([(A, B), (C, B)], ["shop", "shop-2"]),
        ([(A, B), (B,), (C,)], ["shop-2"]),
        ([(A, B), (f"{{get: {B}, every: 1m}}",)], ["shop-2"]),
        ([(A, f"{{get: {A}, expect: ok}}"), (f"{{get: {A}, expect: ok}}",)], ["shop-2"]),
        ([(A, B), (f"{{get: {B}, name: shop}}",)], ["shop"]),
        ([(A, B), (f"{{get: {C}, name: shop-2}}", B)], ["shop-2", "shop"]),
    ],
)
def test_names_survive_a_series_of_edits(versions: list[tuple[str, ...]], names: list[str]) -> None:
    config = Config()
    for checks in versions:
        config = keep_check_names(shop(*checks), check_settings(config))
    assert [check.name for check in config.canary.checks] == names
    assert list(config.cfa.inventory.services["shop"].checks) == names


def test_names_are_remembered_in_the_state_folder(tmp_path: Path) -> None:
    assert saved_settings(tmp_path) == {}
    save(tmp_path, shop(A, B), shop(A, B))
    assert keep_check_names(shop(B), saved_settings(tmp_path)["canary"]["checks"]).canary.checks[0].name == "shop-2"
    (tmp_path / RESOLVED).write_text('{"canary": {"checks": [1]}}')
    assert saved_settings(tmp_path) == {}


def test_a_renaming_is_reported_with_a_remedy_that_works() -> None:
    (problem,) = renamed_check_problems(shop(A, B), shop(B))
    assert "'name: shop-2'" in problem
    assert renamed_check_problems(shop(A, B), shop(f"{{get: {B}, name: shop-2}}")) == []
    assert renamed_check_problems(shop(A, B), shop(A, B, C)) == []
