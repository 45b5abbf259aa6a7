"""The registry, its file, and the settings that say where the gateway listens."""

import itertools
import os
from concurrent.futures import ThreadPoolExecutor

import pytest
from pydantic import ValidationError

from collector.config.gateway import GatewayConfig
from collector.gateway.certificate import Certificate
from collector.gateway.folder import CachedRegistry, GatewayFolder
from collector.gateway.registry import Registry, name_problem
from fivenines_core.model.listening import ListenAddress

EMPTY = Registry({})


def test_a_replaced_or_removed_secret_is_revoked():
    registry = EMPTY.with_secret("a", "one", 1).with_secret("a", "two", 2).with_secret("b", "three", 3).without("b", 4)
    assert registry.names == ("a",)
    assert [registry.location_of(secret) for secret in ("one", "two", "three", "")] == [None, "a", None, None]
    assert [registry.revoked_location_of(secret) for secret in ("one", "two", "three", "")] == ["a", None, "b", None]


def test_merging_gives_the_same_registry_in_any_order():
    both = EMPTY.with_secret("a", "one", 100).with_secret("b", "two", 100)
    copies = [both, both.without("a", 200), both.with_secret("c", "three", 150), both.with_secret("c", "four", 150)]
    results = [first.merged(b).merged(c).merged(d) for first, b, c, d in itertools.permutations(copies)]
    assert all(result == results[0] for result in results)
    assert results[0].names == ("b", "c")


def test_a_removal_wins_even_if_its_clock_is_behind():
    added = EMPTY.with_secret("a", "one", 5000)
    assert added.merged(added.without("a", 10)).names == ()


@pytest.mark.parametrize("name", ["", "a b", "../a", "-a", "a,b", "zürich", "a\n", "x" * 41, "AZ1"])
def test_unusable_names_are_rejected(name):
    assert name_problem(name, ["az1"])


@pytest.mark.parametrize("name", ["az1", "eu-west-1a", "Frankfurt", "dc_2.rack4", "a-canary"])
def test_usable_names_are_accepted(name):
    assert name_problem(name, ["az1", "a"]) is None


def test_concurrent_changes_are_all_kept_in_private_files(tmp_path):
    folder = GatewayFolder(tmp_path / "state" / "gateway")

    def add(name):
        folder.update_registry(lambda registry: registry.with_secret(name, f"secret-{name}", 1))
        return Certificate(GatewayConfig(), folder).pin

    with ThreadPoolExecutor(6) as pool:
        assert len(set(pool.map(add, "abcdef"))) == 1
    assert folder.read_registry().names == tuple("abcdef")
    assert "secret-" not in folder.registry_file.read_text()
    assert {file.stat().st_mode & 0o777 for file in folder.path.iterdir()} == {0o600}


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_what_root_writes_belongs_to_the_owner_of_the_state(tmp_path):
    os.chown(tmp_path, 1234, 1234)
    folder = GatewayFolder(tmp_path / "gateway")
    folder.update_registry(lambda registry: registry)
    assert (folder.path.stat().st_uid, folder.registry_file.stat().st_uid) == (1234, 1234)


def test_the_last_registry_stays_in_use_while_its_file_is_damaged(tmp_path):
    folder = GatewayFolder(tmp_path)
    folder.update_registry(lambda registry: registry.with_secret("a", "one", 1))
    cached, text = CachedRegistry(folder), folder.registry_file.read_text()
    assert cached().names == ("a",)
    folder.registry_file.write_text(text[:20])
    assert cached().names == ("a",)
    assert "restore it from a backup" in str(cached.problem)
    folder.registry_file.write_text(text.replace('"a"', '"b"'))
    assert (cached().names, cached.problem) == (("b",), None)


@pytest.mark.parametrize(
    ("text", "host"),
    [
        ("8443", ""),
        (":8443", ""),
        ("*:8443", ""),
        ("[::]:8443", "::"),
        ("[::1]:8443", "::1"),
        ("mon.example:8443", "mon.example"),
    ],
)
def test_listen_addresses_are_parsed(text, host):
    assert ListenAddress.parse(text) == (host, 8443) == GatewayConfig(listen=text).address


@pytest.mark.parametrize(
    "settings",
    [
        *({"listen": text} for text in ("", "0", "70000", "10.0.0.5", "::1:8443", "[x]:8443", "https://a:8443")),
        *({"url": text} for text in ("http://a:8443", "https://a:b", "https://u:p@a", "https://")),
        {"tls": False},
        {"certificate_file": "a.pem"},
    ],
)
def test_unusable_settings_are_rejected(settings):
    with pytest.raises(ValidationError):
        GatewayConfig(**settings)
