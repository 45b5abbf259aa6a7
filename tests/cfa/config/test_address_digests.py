"""The digests of a destination's address are stored, so they must never change."""

import pytest

from cfa.config.destinations import Destination


@pytest.mark.parametrize(
    ("kind", "settings", "address"),
    [
        ("log", {}, "836ff184e7b41b1e/836ff184e7b41b1e"),
        ("slack", {"url_file": "a/url"}, "954bc5337d9483ba/ba6bbcd116da50c0"),
        ("webhook", {"url_file": "a/url"}, "7e2ea7b4a7d40a0c/9ddf297af8f74979"),
        ("apprise", {"url_file": "a/url"}, "a8d0b7a12a739c61/1fc2c697597494e6"),
        ("alertmanager", {"url": "http://127.0.0.1:9"}, "e9d466c33f26a0e1/e9d466c33f26a0e1"),
        ("pagerduty", {"routing_key_file": "a/key"}, "746bdfa04cf3ef78/c121ce202899fadc"),
    ],
)
def test_an_address_keeps_its_digests(kind, settings, address):
    assert Destination(kind=kind, **settings).address == address
