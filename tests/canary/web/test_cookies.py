"""Cookies go back where, when and as a browser would send them."""

import pytest

from canary.web.cookies import MAX_COOKIE_CHARS, MAX_COOKIES, CookieJar
from fivenines_core.model.http_urls import split_url

URL = "https://www.shop.test/app/login?next=/a/b"
NOW = 1_800_000_000.0


def sent_back(lines, url=URL, *, to=None):
    """The cookies of a request ten seconds after the response from ``url``."""
    jar = CookieJar()
    jar.store(lines, split_url(url), NOW)
    return [f"{name}={value}" for name, value in jar.for_request(split_url(to or url), NOW + 10)]


@pytest.mark.parametrize(
    ("attributes", "url", "is_sent"),
    [
        ("", "https://www.shop.test:8443/app/x", True),
        ("", "https://www.shop.test/app", True),
        ("", "https://www.shop.test/apple", False),
        ("", "https://a.www.shop.test/app", False),
        ("; Path=/; Domain=.Shop.test", "http://api.shop.test/", True),
        ("; Path=/; Domain=shop.test", "https://myshop.test/", False),
        ("; Path=/; Domain=other.test", "https://other.test/", False),
        ("; Path=/; Domain=test", "https://www.shop.test/", False),
        ("; Path=/a; Path=/b", "https://www.shop.test/b", True),
        ("; secure", "http://www.shop.test/app", False),
        ("; Max-Age=5", "https://www.shop.test/app", False),
        ("; Max-Age=60; Expires=Thu, 01 Jan 1970 00:00:00 GMT", "https://www.shop.test/app", True),
        ("; expires=Thu, 01-Jan-1970 00:00:01 GMT", "https://www.shop.test/app", False),
        ("; Expires=soon", "https://www.shop.test/app", True),
    ],
)
def test_a_cookie_goes_where_rfc_6265_says(attributes, url, is_sent):
    assert sent_back([f"sid=1{attributes}"], to=url) == ["sid=1"] * is_sent


@pytest.mark.parametrize(
    ("host", "attributes", "other_host"),
    [
        ("intranet", "; Domain=local", "other"),
        ("intranet", "", "intranet.local"),
        ("127.0.0.1", "; Domain=0.0.1", "127.0.0.1"),
    ],
)
def test_a_host_without_a_domain_sets_no_cookie_for_one(host, attributes, other_host):
    assert sent_back([f"a=1{attributes}"], f"http://{host}/", to=f"http://{other_host}/") == []


@pytest.mark.parametrize(
    "attribute", ["Domain=", "Max-Age=3599.5", "Max-Age=", "Expires", "Path=app", "Version=2", "Port=1", ""]
)
def test_an_invalid_attribute_is_skipped(attribute):
    assert sent_back([f"sid=1; {attribute}"]) == ["sid=1"]


@pytest.mark.parametrize("value", ['"x y"', "x/y==", '{"a":1,"b":"c d"}', "caf\xc3\xa9", "voil\xc3\xa0", "x\\y", ""])
def test_a_value_goes_back_unchanged(value):
    assert sent_back([f"sid={value}; Version=1"]) == [f"sid={value}"]


@pytest.mark.parametrize("host", ["localhost", "web", "192.0.2.1", "shop.test"])
def test_a_host_may_name_itself_as_the_domain(host):
    assert sent_back([f"a=1; Domain={host}"], f"http://{host}:8080/") == ["a=1"]


@pytest.mark.parametrize("host", ["localhost", "shop.localhost", "127.0.0.1", "[::1]"])
def test_this_machine_is_secure_without_tls(host):
    assert sent_back(["a=1; Secure"], f"http://{host}:8080/") == ["a=1"]


def test_cookies_are_replaced_deleted_and_ordered():
    first = ["a=1; Domain=shop.test", "b=1", "c=1; Path=/a"]
    second = ["a=2", "b=; Max-Age=0; Domain=shop.test", "no value", "d=\x01", "e=" + "x" * MAX_COOKIE_CHARS]
    assert sent_back(first + second, "http://shop.test/a") == ["c=1", "a=2"]


def test_a_cookie_that_one_response_sets_and_deletes_follows_its_last_line():
    assert sent_back(["a=1", "a=; Max-Age=0", "b=; Max-Age=0", "b=2"]) == ["b=2"]


def test_only_the_newest_cookies_are_kept():
    jar = CookieJar()
    for name in "ab":
        jar.store([f"{name}{number}=1" for number in range(1000)], split_url(URL), NOW)
    assert jar.pairs() == [(f"b{number}", "1") for number in range(1000)][-MAX_COOKIES:]


@pytest.mark.parametrize(
    ("date", "expected"),
    [
        ("Thu, 01-Jan-70 00:00:01 GMT", []),
        ("Thu Jan  1 00:00:00 1970", []),
        ("Wed, 31 Dec 1969 23:59:59 GMT", []),
        ("Mon, 01 Jan 0001 00:00:00 GMT", []),
        ("Thu, 01 Foo 2030 00:00:00 GMT", ["a=2"]),
        ("Fri, 31 Dec 9999 23:59:59 GMT", ["a=2"]),
    ],
)
def test_a_past_date_of_any_form_deletes_a_cookie_and_an_invalid_one_is_skipped(date, expected):
    assert sent_back(["a=1; Path=/", f"a=2; Path=/; expires={date}"]) == expected
