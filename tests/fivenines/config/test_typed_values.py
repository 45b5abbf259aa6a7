"""A value as people type it means what they meant, or gets an error or a warning that names the cause."""

from datetime import datetime
from zoneinfo import ZoneInfo

import dns.message
import dns.rrset
import pytest

from canary.patterns.match import search_here
from canary.protocols.dns_records import DnsExpectations
from fivenines.config import Config, ConfigError, parse
from fivenines.config.typed_url import candidate_urls

BERLIN = ZoneInfo("Europe/Berlin")
MONDAY = datetime(2027, 1, 4, 0, 30, tzinfo=BERLIN).timestamp()
KEY = "v=DKIM1; k=rsa; p=" + "Ab3" * 100
SPLIT_KEY = f'"{KEY[:255]}" "{KEY[255:]}"'


def service(settings: str) -> Config:
    url = "" if settings.startswith("url") else "post: http://shop.test/, "
    return parse(f"services: {{shop: {{{url}{settings}}}}}", "a.yaml")


@pytest.mark.parametrize(
    ("settings", "cause"),
    [
        ("require: status != “down”", "typographic"),
        ("require: 'status not in [ok, „down“]'", "typographic"),
        ("require: status not matches «down»", "typographic"),
        ("require: status != down;", "semicolon"),
        ("require: status != down\u200b", "invisible"),
        (r'lacks_pattern: "\bdown\b"', "backspace"),
        ("json: {item:canary}", "no value"),
        ("form: {password: ab,cd}", "form: a key has no value"),
        ("expect: {a: {b: 1,5}}", "no value"),
        ("json: '{“a”: 1}'", "not valid JSON"),
        ("url: http://$SHOP/health", "host name has no"),
        ("url: 'tcp://$SHOP:80'", "host name has no"),
        ("notify: {webhook: http://$HOOK/}", "host name has no"),
        ("url: 'https://me:12/ss@shop.test/'", "no user name"),
        ("method: post.", "one method"),
        ("method: GET /", "one method"),
        ("enabled: false", "to pause"),
        ("status: 100", "never match"),
        ("expect: [204, ok]", "never match"),
        ("expect: no errors, lacks: error", "never match"),
        ("expect_headers: {Via: a}, lacks_headers: {via: ''}", "never match"),
        ("require: len(a) < 0", "never match"),
        ("require: [a == ok, $.a == warm]", "never match"),
        ("require: [a > 5, a < 1]", "never match"),
        ("require: a != 1, expect: {a: 1}", "never match"),
        ("url: dns://a.test, type: MX, expect: mail.a.test", "preference"),
        ("url: dns://a.test, expect: b.test", "set type"),
        ("url: dns://a.test, expect: 192.0.2.1, expect_rcode: NXDOMAIN", "never match"),
        ("url: dns://a.test, only: true", "never match"),
    ],
)
def test_an_invalid_value_is_rejected_with_its_cause(settings, cause):
    with pytest.raises(ConfigError, match=cause):
        service(settings)


@pytest.mark.parametrize(
    ("settings", "cause"),
    [
        ("token: $UNSET_TOKEN", "${UNSET_TOKEN}"),
        ("token: $ECRET99", "${NAME}"),
        ("expect: 200 OK", "status: [200]"),
        ("expect: ['HTTP/1.1 404 Not Found']", "status: [404]"),
        ("lacks: «error»", "typographic"),
        ("lacks: '“status”:“down”'", "typographic"),
        ("require: status not matches /down/", "slashes"),
        ("json: item:canary", "one text"),
        ("notify: ", "nobody"),
        ("url: 'https://j.doe:12/s/s@shop.test/'", "login"),
        ("url: dns://a.test, expect: '${UNSET_IP}'", "not set"),
    ],
)
def test_a_doubtful_value_gets_a_warning(settings, cause):
    assert cause in "".join(service(settings).origin.warnings)


@pytest.mark.parametrize(
    "settings",
    [
        "json: {a: null, b: ''}, status: 999, follow: Yes, remind: no",
        "require: [a > 1, a < 2, b != 0, c < -5, len(d) > 2.5, e == O’Brien, f == '“x”'], expect: {g: [1], h: null}",
        "expect: 200 items, token: pa$SWORD",
        "url: 'http://web:3000/@me'",
        "url: 'http://web:3000/logo@2x.png'",
        "url: 'http://web:3000/$metadata?to=me@shop.test'",
        "url: 'tcp://mail.test:25', expect: 200 OK",
        "url: dns://a.test, transport: TCP, expect_rcode: nxdomain",
    ],
)
def test_a_valid_value_is_accepted_without_a_warning(settings):
    assert not service(settings).origin.warnings


@pytest.mark.parametrize(("method", "may_write"), [("post", True), ("PURGE", True), ("Propfind", False)])
def test_any_http_method_is_accepted(method, may_write):
    (check,) = service(f"url: http://shop.test/, method: {method}").canary.checks
    assert (check.method, check.may_write, 207 in check.expect_status) == (method.upper(), may_write, method != "post")


@pytest.mark.parametrize(
    ("kind", "served", "expected", "passes"),
    [
        *(("TXT", SPLIT_KEY, text, True) for text in (KEY, f'"{KEY}"', SPLIT_KEY, f"( {SPLIT_KEY} )")),
        ("TXT", SPLIT_KEY, KEY[:-1], False),
        ("TXT", '"v=DKIM1"', KEY, False),
        ("TXT", '"a" "b"', "a b", True),
        ("TXT", '"grün"', "grün", True),
        ("MX", "10 mail.a.test.", "10 Mail.a.test", True),
        ("MX", "10 mail.a.test.", "20 mail.a.test", False),
    ],
    ids=lambda value: str(value)[:12],
)
async def test_a_record_matches_in_any_spelling(kind, served, expected, passes):
    response = dns.message.make_response(dns.message.make_query("a.test.", kind))
    response.answer.append(dns.rrset.from_text("a.test.", 60, "IN", kind, served))
    expectations = DnsExpectations(type=kind, expect_answers=(expected,), only=True)
    assert (await expectations.problem(response.to_wire(), search_here) is None) == passes


def test_an_offset_is_no_time_zone():
    with pytest.raises(ConfigError, match="city"):
        parse("time_zone: GMT+2", "a.yaml")


def test_quote_marks_around_an_address_are_named():
    with pytest.raises(ValueError, match="quote marks"):
        candidate_urls("“https://shop.test/”")


def test_a_check_cannot_both_follow_and_expect_a_redirect():
    with pytest.raises(ConfigError, match="never match"):
        parse("services: {shop: [{url: http://shop.test/, status: 301, follow: on}]}", "a.yaml")


@pytest.mark.parametrize(("login", "sender"), [("me@corp.test", "me@corp.test"), ("apikey", "fivenines@a.test")])
def test_a_login_that_is_an_address_sends_as_itself(login, sender):
    config = service(f"notify: {{mail: {{to: ops@a.test, server: mail.test, username: {login}, password_file: f}}}}")
    assert config.cfa.destinations[0].smtp.sender == sender


def test_a_password_is_no_path():
    assert service("username: me, password: ~/a").canary.checks[0].password == "~/a"
