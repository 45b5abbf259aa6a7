"""`was`, settings that fit no service, and the guards of a used state folder."""

import json
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.config import ConfigError, capacity, parse
from fivenines.config.misfits import misfit_mutes
from fivenines.config.successors import as_saved, keep_names, rename_hints
from fivenines.embedded import used_folder
from fivenines.embedded.resolved import save, saved_settings
from fivenines.embedded.wiring import resolve_monitoring
from fivenines_core.wire.api_monitoring import Mute

URL = "http://127.0.0.1:9/cart"


@pytest.fixture(autouse=True)
def _empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def config_of(**services):
    return parse(json.dumps({"services": services}), "f.yaml")


def run_with(**services):
    """Leave in the state folder what `up` does, and return the resolved configuration."""
    config, folder = config_of(**services), Path(".fivenines").resolve()
    folder.mkdir(exist_ok=True)
    assert list(used_folder.reused_name_problems(config)) == []
    resolved = resolve_monitoring(keep_names(config, saved_settings(folder)), folder)
    used_folder.remember_renames(resolved)
    save(folder, config, resolved)
    return resolved


def test_the_folder_remembers_a_chain_of_renames_without_was_and_follows_one_back():
    run_with(a=URL)
    run_with(b={"url": URL, "was": "a"})
    run_with(c={"url": URL, "was": ["b"]})
    assert run_with(c=URL).collector.renamed == {"a": "c", "b": "c"}
    assert run_with(other=URL).collector.renamed == {"a": "c", "b": "c"}
    assert run_with(a=URL).cfa.inventory.renames.current == {"b": "a", "c": "a"}


@pytest.mark.parametrize("newcomer", [{"shop": URL}, {"blog": {"url": URL, "was": "shop"}}])
def test_a_former_name_cannot_go_to_another_service(newcomer):
    run_with(market={"url": URL, "was": "shop"})
    (problem,) = used_folder.reused_name_problems(config_of(market=URL, **newcomer))
    assert problem.startswith(
        f"f.yaml:1: services.{next(iter(newcomer))}: the history under the name shop belongs to market"
    )


@pytest.mark.parametrize(
    ("others", "was", "cause"),
    [
        ({}, "b", "own name"),
        ({"a": URL}, "a", "still a service"),
        ({"c": {"url": URL, "was": "a"}}, "a", "c was a too"),
        ({}, "my shop", "letters"),
    ],
)
def test_a_contradictory_was_is_refused(others, was, cause):
    with pytest.raises(ConfigError, match=f"f.yaml:1: services.b.was.*{cause}"):
        config_of(**others, b={"url": URL, "was": was})


def test_derived_names_stay_and_chosen_ones_follow_the_file(monkeypatch):
    def service(name):
        checks = [URL, URL, "http://127.0.0.1:9/${PAGE}", {"url": URL, "name": f"{name}-login"}]
        return {"checks": checks, "dynamodb": "http://127.0.0.1:9", "notify": {"webhook": URL}}

    monkeypatch.setenv("PAGE", "x")
    run_with(shop=service("shop"))
    for was in ({"was": "shop"}, {}):
        config = run_with(market=service("market") | was)
        assert list(config.cfa.inventory.services["market"].checks) == [
            *("shop-cart", "shop-cart-2", "shop-PAGE", "market-login")
        ]
        assert (config.canary.endpoints[0].name, config.canary.endpoints[0].service) == ("shop", "market")
        assert (config.cfa.destinations[0].name, config.cfa.routes[0].to) == ("shop-webhook", ("shop-webhook",))


def test_was_is_suggested_only_for_the_same_checks():
    before = as_saved(config_of(shop=URL))

    def hints(**services):
        return "".join(rename_hints(config_of(**services), before))

    assert "add 'was: shop'" in hints(market=URL)
    assert "did you mean 'shop'" in hints(market={"url": f"{URL}2", "was": "shpo"})
    assert hints(market={"url": URL, "was": "shop"}) == hints(market=f"{URL}2") == hints(shop=URL, market=URL) == ""


def test_settings_that_fit_no_service_are_named_with_line_and_nearest_name():
    text = f"""\
services: {{market: {{url: "{URL}", was: shop}}}}
console:
  public_services: [market, shop]
cfa:
  routes:
    - {{tables: [market/cart, markte], to: [log]}}
    - {{scope: {{service: ["*", Market]}}, to: [log]}}
  objectives: {{tables: {{blog: 0.99}}}}
  report: {{services: [marke]}}
"""
    config = parse(text, "f.yaml")
    assert sorted(config.origin.warnings) == [
        "f.yaml:3: console.public_services.1: the service 'shop' is now called 'market'; write that",
        "f.yaml:6: cfa.routes.0.tables.1: there is no service 'markte'; did you mean 'market'?",
        "f.yaml:7: cfa.routes.1.scope.service.1: there is no service 'Market'; did you mean 'market'?",
        "f.yaml:8: cfa.objectives.tables.blog: there is no service 'blog'; the nearest name is 'market'",
        "f.yaml:9: cfa.report.services.0: there is no service 'marke'; did you mean 'market'?",
    ]
    mutes = [Mute(id=name, kind="silence", scope={"service": name}) for name in ("shop", "mark*", "sho*")]
    (line,) = misfit_mutes(mutes, config.cfa.inventory)
    assert line.startswith("the silence sho* has no effect")
    (line,) = misfit_mutes([Mute(id="s", kind="silence", scope={"service": "shop,blog"})], config.cfa.inventory)
    assert line.startswith("the silence s applies only in part: there is no service 'blog'")


def test_more_services_than_the_engine_follows_are_refused(monkeypatch):
    monkeypatch.setattr(capacity, "MAX_NODES", 8)
    config_of(a=URL, b=URL)
    with pytest.raises(ConfigError, match=r"f\.yaml:1: services: 3 services with 3 checks are more than"):
        config_of(a=URL, b=URL, c=URL)


@pytest.mark.parametrize("text", [None, "", "# services: {}\n"])
def test_the_demo_does_not_run_on_a_folder_that_has_monitored_services(text):
    run_with(shop=URL)
    if text is not None:
        Path("fivenines.yaml").write_text(text)
    before = {path: path.read_bytes() for path in Path(".fivenines").rglob("*")}
    for command in (["up"], ["demo"], ["config", "check"]):
        result = CliRunner().invoke(app, command)
        assert (result.exit_code, "history of shop" in result.output, "Restore" in result.output) == (2, True, True)
    assert {path: path.read_bytes() for path in Path(".fivenines").rglob("*")} == before


def test_a_state_file_is_lost_only_if_an_earlier_run_had_it():
    config = run_with(shop=URL)
    assert list(used_folder.lost_files(config)) == []
    ledger, engine = config.collector.data_dir / "ledger.db", config.cfa.data_dir / "cfa.sqlite"
    for path in (ledger, engine):
        path.parent.mkdir()
        path.write_text("data")
    used_folder.remember_files(config)
    assert list(used_folder.lost_files(config)) == []
    ledger.write_text("")
    engine.unlink()
    assert [line.partition(";")[0] for line in used_folder.lost_files(config)] == [
        f"{ledger} is empty",
        f"{engine} is gone",
    ]
