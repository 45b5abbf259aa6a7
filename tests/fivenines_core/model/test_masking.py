"""Tokens in URLs are masked wherever a URL is shown, and ordinary paths stay readable."""

import random
import string

import pytest

from collector.scrape.parts import ServiceParts
from fivenines.config import ConfigError, parse
from fivenines_core.model.masking import without_secrets

KEY, OTHER_KEY = "9aa3d95b3bc440fa88ea12eaa4456161", "0f1e2d3c4b5a69788796a5b4c3d2e1f0"


@pytest.mark.parametrize(
    ("path", "shown"),
    [
        (f"/v3/{KEY}", "/v3/***"),
        (f"/feeds/{KEY}.ics", "/feeds/***.ics"),
        ("/f81d4fae-7dec-11d0-a765-00a0c91e6bf6/fail", "/***/fail"),
        ("/services/T00000000/B00000000/XXXXXXXXXXXXXXXXXXXXXXXX", "/services/***"),
        ("/api/webhooks/223704706495545344/not-a-real-token-of-discord", "/api/webhooks/223704706495545344/***"),
        ("/bot123456:ABC-DEF1234ghIkl-zyx57W2v1u123ew11/getMe", "/bot***/getMe"),
        ("/bot123%3AAAbcdefg/getMe", "/bot***/getMe"),
        ("/v2/Zk3-qT8_xW1mPd7LrB0vYc/health", "/v2/***/health"),
        ("/s/dGhpcyBpcyBh%2BHNlY3JldA%3D%3D", "/s/***"),
        ("/login/eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhZGEifQ.c2lnbmF0dXJl/me", "/login/***/me"),
        ("/api/push/banana2026", "/api/push/***"),
        (f"/app;jsessionid={KEY.upper()}", "/app;jsessionid=***"),
        ("/health?key=abc", "/health?…"),
        ("/health?hunter2", "/health?…"),
    ],
)
def test_tokens_in_a_url_are_masked(path, shown):
    assert without_secrets(f"GET https://api.example{path} failed") == f"GET https://api.example{shown} failed"


@pytest.mark.parametrize(
    "path",
    [
        "/api/v2/health",
        "/products/summer-sale-2026",
        "/wp-admin/admin-ajax.php",
        "/products/iphone-15-pro-max-256gb-a3106",
        "/blog/2026/12/26/how-we-moved-to-k8s-in-90-days",
        "/rpc/getUserAccountDetailsByIdV2",
        "/grpc.health.v1.Health/Check",
        "/.well-known/openid-configuration",
        "/oauth2/token/introspection",
        "/wiki/Donaudampfschifffahrtsgesellschaft",
        "/%E5%95%86%E5%BA%97/%D0%BA%D0%B0%D1%82%D0%B0%D0%BB%D0%BE%D0%B3",
        "/dist/app-1.24.0-x86_64-unknown-linux-gnu.tar.gz",
        "/orders/1234567890123",
        "/@ada/posts",
        "/incidents/i-20261226-015245-service-shop",
    ],
)
def test_ordinary_paths_stay_readable(path):
    url = f"https://shop.example:8443{path}"
    assert without_secrets(url) == without_secrets(url, anywhere=True) == url


@pytest.mark.parametrize(
    "alphabet", [string.hexdigits[:16], string.ascii_lowercase + string.digits, string.ascii_letters + "0123456789-_"]
)
def test_nearly_all_random_keys_are_masked(alphabet):
    generator = random.Random(1)
    urls = [f"https://a.example/{''.join(generator.choices(alphabet, k=32))}" for _ in range(500)]
    assert sum(without_secrets(url) != "https://a.example/***" for url in urls) <= 2


def checks_of(*paths):
    urls = ", ".join(f"'https://api.example{path}'" for path in paths)
    return parse(f"services: {{api: [{urls}]}}", "fivenines.yaml").canary.checks


@pytest.mark.parametrize("prefix", ["/v3", "/word" * 20])
def test_checks_that_differ_only_in_their_token_have_distinct_names_in_any_order(prefix):
    first, second = (check.name for check in checks_of(f"{prefix}/{KEY}", f"{prefix}/{OTHER_KEY}"))
    assert [check.name for check in checks_of(f"{prefix}/{OTHER_KEY}", f"{prefix}/{KEY}")] == [second, first]
    assert KEY[:6] not in first
    assert first.startswith(f"api-{prefix[1:3]}")


def test_the_request_that_pages_show_has_no_token_and_fits_into_a_batch():
    short, long = checks_of(f"/v3/{KEY}?deep=1", "/word" * 200)
    assert short.request_summary == "GET https://api.example/v3/***"
    assert long.request_summary.startswith("GET https://api.example/word/word")
    assert len(long.request_summary) == 256


def test_a_configuration_error_shows_no_token():
    with pytest.raises(ConfigError, match=r"htps://api\.example/v3/\*\*\*"):
        parse(f"services: {{api: htps://api.example/v3/{KEY}}}", "fivenines.yaml")


def test_scraped_servers_and_their_routes_are_named_without_tokens():
    scrape = f"['http://a.example/{KEY}/metrics', 'http://a.example/{OTHER_KEY}/metrics']"
    text = f"services: {{api: {{counters: {{scrape: {scrape}, total: t, bad: 'code=\"500\"', part: path}}}}}}"
    counters = parse(text, "fivenines.yaml").collector.service_counters[0]
    names = {target.name for target in counters.targets}
    assert len(names) == 2
    assert all(name.startswith("api/a.example/***/metrics") for name in names)
    assert ServiceParts(counters).meaning_of(f'{{path="/v3/{KEY}"}}').part == "v3/***"


@pytest.mark.parametrize(
    ("defaults", "service", "check", "expected"),
    [
        ("", "", "", True),
        ("excerpt: false", "", "", False),
        ("excerpt: false", "excerpt: true,", "", True),
        ("", "excerpt: false,", "", False),
        ("", "excerpt: false,", "excerpt: true,", True),
    ],
)
def test_the_nearest_excerpt_setting_applies(defaults, service, check, expected):
    checks = f"[{{{check} url: 'https://a.example/'}}, {{{check} url: 'tcp://a.example:25'}}]"
    config = parse(f"defaults: {{{defaults}}}\nservices: {{a: {{{service} checks: {checks}}}}}", "fivenines.yaml")
    assert [check.excerpt for check in config.canary.checks] == [expected, expected]
