"""Addresses as people type them."""

import pytest

from fivenines.config.typed_url import candidate_urls, service_name_from_url


@pytest.mark.parametrize(
    ("typed", "urls"),
    [
        ("https://shop.example/health", ["https://shop.example/health"]),
        ("  HTTP://Shop.Example/Health?deep=1#top ", ["http://shop.example/Health?deep=1"]),
        ("shop.example/health", ["https://shop.example/health", "http://shop.example/health"]),
        ("shop.example/go?to=http://other/", ["https://shop.example/go?to=http://other/", "http://shop.example/go?to=http://other/"]),
        ("localhost:8000", ["http://localhost:8000", "https://localhost:8000"]),
        ("10.0.0.7:8000/x", ["http://10.0.0.7:8000/x", "https://10.0.0.7:8000/x"]),
        ("[::1]:8000/", ["http://[::1]:8000/", "https://[::1]:8000/"]),
        ("https://Bücher.example/", ["https://xn--bcher-kva.example/"]),
        ("https://straße.example/", ["https://xn--strae-oqa.example/"]),
    ],
)  # fmt: skip
def test_an_address_is_understood_as_it_is_typed(typed: str, urls: list[str]) -> None:
    assert list(candidate_urls(typed)) == urls


@pytest.mark.parametrize(
    "typed", ["", "   ", "ftp://shop.example/", "https://", "shop.example:http/", "https://me:secret@shop.example/"]
)
def test_an_invalid_address_is_rejected_without_repeating_a_password(typed: str) -> None:
    with pytest.raises(ValueError, match=r".") as refused:
        candidate_urls(typed)
    assert "secret" not in str(refused.value)


@pytest.mark.parametrize(
    ("url", "name"),
    [
        ("https://www.shop.example/health", "shop.example"),
        ("http://127.0.0.1:8000/", "127.0.0.1"),
        ("http://[::1]:8000/", "1"),
        ("http://[::]/", "localhost"),
        ("https://xn--bcher-kva.example/", "xn--bcher-kva.example"),
    ],
)
def test_a_service_is_named_after_its_host(url: str, name: str) -> None:
    assert service_name_from_url(url) == name
