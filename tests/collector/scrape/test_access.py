"""Counters behind a login, TLS or a redirect, and what the preflight says about histograms."""

import ssl
from itertools import count

import pytest
from aiohttp import web

from collector.config.scrape import CountedRequests
from collector.scrape.latency import to_ledger_buckets, unit_ms
from fivenines.commands.checking.check_counters import check_counters
from fivenines.config.counters import Counters
from fivenines_core.wire.latency_limit import buckets_within
from tests.collector.api.tls_support import Authority
from tests.collector.samples import running
from tests.collector.scrape.counter_support import watched
from tests.collector.scrape.fake_server import counted, eventually
from tests.collector.scrape.replica_servers import serving

PAGE = 'shop_requests_total{route="/cart",code="200"} 3\n'


def site(seen, text=PAGE, location=None):
    async def handle(request):
        seen.append(request.headers)
        if location and request.path == "/metrics":
            return web.Response(status=307, headers={"Location": location})
        return web.Response(text=text)

    return handle


async def preflight(config_of, url, **settings):
    (result,) = await check_counters(watched(config_of, scrape=url, **settings))
    return result


@pytest.mark.parametrize(
    ("settings", "authorization"),
    [
        ({"token": "s3cret"}, "Bearer s3cret"),
        ({"token_file": "FILE"}, "Bearer s3cret"),
        ({"bearer_token_file": "FILE"}, "Bearer s3cret"),
        ({"username": "me", "password": "s3cret"}, "Basic bWU6czNjcmV0"),
        ({"username": "me", "password_file": "FILE"}, "Basic bWU6czNjcmV0"),
    ],
)
async def test_the_login_follows_a_redirect_on_the_same_server(config_of, tmp_path, settings, authorization):
    (tmp_path / "secret").write_text("s3cret\n")
    settings = {key: value.replace("FILE", str(tmp_path / "secret")) for key, value in settings.items()}
    seen = []
    async with serving(site(seen, location="/metrics/")) as port:
        result = await preflight(config_of, f"127.0.0.1:{port}", tenant="shop", headers={"X-Team": "a"}, **settings)
    assert result.problem == ""
    assert {(h["Authorization"], h["X-Scope-OrgID"], h["X-Team"]) for h in seen} == {(authorization, "shop", "a")}


async def test_another_server_gets_neither_login_nor_headers(config_of):
    seen = []
    async with serving(site(seen)) as other, serving(site([], location=f"http://127.0.0.1:{other}/")) as port:
        result = await preflight(config_of, f"127.0.0.1:{port}", token="s3cret", tenant="a", headers={"X-Key": "k"})
    assert result.problem == ""
    assert seen
    assert not any(name in headers for headers in seen for name in ("Authorization", "X-Scope-OrgID", "X-Key"))


async def test_a_redirect_loop_and_a_missing_file_are_named(config_of, tmp_path):
    async with serving(site([], location="/metrics")) as port:
        assert (await preflight(config_of, f"127.0.0.1:{port}")).problem == "bad_redirect"
        result = await preflight(config_of, f"127.0.0.1:{port}", token_file=str(tmp_path / "absent"))
    assert result.problem == "unusable_file"
    assert "absent" in result.message


@pytest.mark.slow
async def test_a_private_ca_is_trusted_only_if_named(config_of, tmp_path):
    authority, tls = Authority(tmp_path, "ours"), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*authority.issue("shop"))
    async with serving(site([]), tls) as port:
        url = f"https://127.0.0.1:{port}"
        assert (await preflight(config_of, url)).problem == "tls_error"
        assert (await preflight(config_of, url, ca_file=str(authority.file))).problem == ""


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"username": "me"}, "belong together"),
        ({"token": "a", "headers": {"authorization": "b"}}, "two logins"),
        ({"token": "Bearer a"}, "token alone"),
        ({"headers": {"X-A": "a\nb"}}, "one line"),
        ({"headers": {"Connection": "keep-alive"}}, "set by fivenines"),
    ],
)
def test_a_malformed_login_is_refused(settings, message):
    with pytest.raises(ValueError, match=message):
        Counters.model_validate({"scrape": "shop:1", "total": "a", "bad": 'code="500"', **settings})


@pytest.mark.parametrize(("limit_ms", "slow"), [(100, 7), (200, 6), (1000, 2), (2000, 0)])
def test_only_buckets_wholly_above_the_limit_are_slow(limit_ms, slow):
    latency = to_ledger_buckets({100: 0, 300: 1, 1200: 5, 5000: 7, float("inf"): 7})
    assert sum(latency[buckets_within(limit_ms) :]) == slow


@pytest.mark.parametrize(
    ("name", "setting", "largest", "expected"),
    [
        ("envoy_cluster_upstream_rq_time", None, 3_600_000, 1),
        ("job_seconds", None, 3600, 1000),
        ("latency", None, 10, 1000),
        ("latency", None, 5000, None),
        ("latency", "ms", 5000, 1),
    ],
)
def test_the_unit_of_a_histogram_is_recognised(name, setting, largest, expected):
    counters = CountedRequests(total="a", bad='code="500"', duration=name, duration_unit=setting)
    assert unit_ms(counters, [1, largest, float("inf")]) == expected


@pytest.mark.parametrize(
    ("name", "labels", "problem", "message"),
    [
        ("took_ms", 'route="/cart",code="200"', "", "bounds 0.5, 2500 ms"),
        ("took", 'route="/cart",code="200"', "unknown_unit", "set duration_unit"),
        ("took_ms", 'route="/cart"', "no_such_label", "took_ms has no label code"),
    ],
)
async def test_the_preflight_describes_the_histogram(config_of, name, labels, problem, message):
    buckets = "".join(f'{name}_bucket{{{labels},le="{bound}"}} 3\n' for bound in (0.5, 2500, "+Inf"))
    async with serving(site([], PAGE + buckets)) as port:
        result = await preflight(config_of, f"127.0.0.1:{port}", duration=name)
    assert result.problem == problem
    assert message in result.message


@pytest.mark.parametrize(
    ("limit_ms", "problem", "message"),
    [(1000, "", "slow above 1200 ms"), (2000, "no_such_bound", "add a bound at 2000 ms")],
)
async def test_the_preflight_compares_the_bounds_with_the_limit(config_of, limit_ms, problem, message):
    buckets = "".join(f'took_bucket{{route="/cart",code="200",le="{bound}"}} 3\n' for bound in (0.3, 1.2, "+Inf"))
    async with serving(site([], PAGE + buckets)) as port:
        (result,) = await check_counters(
            watched(config_of, scrape=f"127.0.0.1:{port}", duration="took"), {"shop": limit_ms}
        )
    assert result.problem == problem
    assert message in result.message


async def test_a_native_histogram_on_a_page_is_reported_and_not_counted_as_fast(config_of, caplog):
    """The text format shows only its last bucket."""
    served = count()

    async def page(_request):
        labels, number = 'route="/cart",code="200"', next(served)
        return web.Response(
            text=f'shop_requests_total{{{labels}}} {number}\ntook_bucket{{{labels},le="+Inf"}} {number}'
        )

    async with serving(page) as port:
        config = watched(config_of, scrape=f"127.0.0.1:{port}", duration="took")
        (result,) = await check_counters(config)
        async with running(config) as client:
            await eventually(client, lambda entries: sum(counted(entries).values()) >= 3)
            rows = await client.rows(vantage="server")
    assert result.problem == "no_such_histogram"
    assert "native histogram" in result.message
    assert caplog.text.count("native histogram") == 1
    assert rows
    assert not any(any(row.latency) for row in rows)
