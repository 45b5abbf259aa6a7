"""The tallies of a log: what each format gives them, what they cost, and where they must not go."""

import gc
import logging
import sys
import time

import pytest

from cfa.detectors.leads.recent import RecentTallies
from collector.leads.tallying import ROWS_MAX, Tallying
from fivenines_core.wire.series import FeedEntry
from tests.collector.logs.lines.samples import SAMPLES, Sample, text_of
from tests.collector.logs.stored_log import BEGIN, Pushed, lines
from tests.collector.samples import running

SERVER = "10.1.0.8:8080"
ID = "7f3a9c1e" * 4
LETTERS = str.maketrans("0123456789", "abcdefghij")


def extended(name: str, further: str) -> Sample:
    template = SAMPLES[name].template
    return Sample(f"{template[:-1]},{further}}}" if template.startswith("{") else f"{template} {further}")


UPSTREAMS_AND_IDS = {
    "combined": (SAMPLES["combined"], "", ""),
    "a forwarded address": (extended("combined", '"10.9.9.9:40112"'), "", ""),
    "nginx": (extended("nginx", f"{SERVER} {ID}"), SERVER, ID),
    "nginx with names": (extended("nginx", f'ua="{SERVER}" request_id={ID}'), SERVER, ID),
    "nginx after a retry": (extended("nginx", f"10.1.0.7:8080, {SERVER}"), SERVER, ""),
    "nginx with a socket": (extended("nginx", "unix:/run/shop.sock"), "unix:/run/shop.sock", ""),
    "nginx json": (extended("nginx json", f'"upstream_addr":"a:80, {SERVER}","request_id":"{ID}"'), SERVER, ID),
    "an id that is none": (extended("nginx json", '"request_id":"ada1@example.test"'), "", ""),
    "ingress-nginx": (Sample(SAMPLES["ingress-nginx"].template.replace("7c1e44", ID)), SERVER, ID),
    "haproxy": (SAMPLES["haproxy"], "shop/s1", ""),
    "envoy": (SAMPLES["envoy"], SERVER, "7c1e-44"),
    "istio": (SAMPLES["istio"], SERVER, "7c1e-44"),
    "envoy json": (extended("envoy json", f'"upstream_host":"{SERVER}","x-request-id":"{ID}"'), SERVER, ID),
    "elb": (SAMPLES["elb"], SERVER, ""),
    "alb": (SAMPLES["alb"], SERVER, ""),
    "caddy": (extended("caddy", f'"uuid":"{ID}"'), "", ID),
    "traefik": (extended("traefik", f'"ServiceAddr":"{SERVER}","TraceId":"{ID}"'), SERVER, ID),
    "traefik text": (Sample(SAMPLES["traefik text"].template.replace('b" "-"', f'b" "http://{SERVER}"')), SERVER, ""),
    "cloudflare": (extended("cloudflare", f'"OriginIP":"10.1.0.8","RayID":"{ID}"'), "10.1.0.8", ID),
    "heroku": (extended("heroku", f"request_id={ID}"), "web.1", ID),
    "proxy manager": (SAMPLES["proxy manager"], "shop", ""),
    "cloudfront": (
        Sample(f"{SAMPLES['cloudfront'].template}\t{ID}", f"{SAMPLES['cloudfront'].header} x-edge-request-id"),
        "",
        ID,
    ),
    "given": (
        Sample(f"$iso|$status|app:80|{ID}", setting="$time_iso8601|$status|$upstream_addr|$http_x_request_id"),
        "app:80",
        ID,
    ),
}


def row_of(sample: Sample, **values) -> dict[str, str]:
    text = text_of(sample.header, sample.line(status=502, **values)).lstrip("\n")
    (tally,) = Pushed(part=None, format=sample.setting).push(text, BEGIN + 5).submission.tallies
    (row,) = tally.rows
    return dict(zip(tally.fields, row.values, strict=True), request_id=row.request_id, client=row.client)


@pytest.mark.parametrize("name", UPSTREAMS_AND_IDS)
def test_a_format_gives_its_upstream_and_request_id(name):
    sample, upstream, request_id = UPSTREAMS_AND_IDS[name]
    row = row_of(sample)
    assert (row["upstream"], row["request_id"]) == (upstream, request_id)


@pytest.mark.slow
@pytest.mark.parametrize("name", SAMPLES)
def test_every_format_gives_route_and_method_but_no_address(name):
    row = row_of(SAMPLES[name], path="/orders/881?key=word", client="10.9.9.9")
    assert (row["route"], row["method"]) == ("/orders/*", "PUT")
    assert "10.9.9.9" not in str(row)


def test_a_fault_of_the_tally_loses_no_count_and_quotes_no_line(monkeypatch):
    monkeypatch.setattr(Tallying, "tally", lambda *_: int("private"))
    log = Pushed()
    counted = log.serve("acme acme", 0, status=502)
    assert log.failed == {"acme": 2}
    assert counted.warnings == ("some requests are missing from the leads, because fivenines has a fault: ValueError",)


@pytest.mark.slow
async def test_routes_reach_the_feed_but_no_file_or_log(config_of, tmp_path, caplog, capfd):
    caplog.set_level(logging.DEBUG)
    request = {"path": "/basket/private7?key=private", "client": "203.0.113.9"}
    text = lines("acme", time.time(), **request) + lines("acme", time.time(), status=502, **request)
    async with running(config_of(logs=[{"service": "shop", "part": "host"}])) as client:
        await client.session.post(f"{client.base}/v1/logs/shop", data=text, raise_for_status=True)
        response = await client.session.get(f"{client.base}/v1/feed?after=0")
        feed = await response.read()
    files = b"".join(path.read_bytes() for path in tmp_path.rglob("*") if path.is_file())
    written = files + "".join([caplog.text, *capfd.readouterr()]).encode()
    assert b"acme" in files
    assert b"/basket/*" in feed
    assert b"basket" not in written
    assert b"private" not in feed + written
    assert b"203.0.113.9" not in feed + written


@pytest.mark.proof(part="alerts", ci=True)
def test_a_million_invented_paths_and_addresses_cost_bounded_memory_and_hide_no_real_route():
    log = Pushed()
    recent = RecentTallies()
    objects = []
    for batch in range(100):
        now = BEGIN + batch
        template = lines("acme", now, status=502, path="/{0}", client="10.{1}.{2}.{3}")
        numbers = range(10_000 * batch, 10_000 * (batch + 1))
        text = "".join(template.format(str(each).translate(LETTERS), *each.to_bytes(3)) for each in numbers)
        counted = log.push(text + lines("acme", now, status=502, path="/cart") * 1_000, now).submission
        assert max(len(tally.rows) for tally in counted.tallies) <= ROWS_MAX
        source = counted.by_part[0].series.source
        counts = {"by_part": counted.by_part, "tallies": counted.tallies}
        recent.ingest(FeedEntry(cursor=batch, received_at=now, host="", zone="", source=source, **counts), now)
        if batch in (19, 99):
            gc.collect()
            objects.append(sys.getallocatedblocks())
    assert objects[1] - objects[0] < 40_000, "that is one object for twenty of the paths in between"
    (routes,) = recent.leads("shop", source, (BEGIN, now), lambda _part: True).fields
    assert routes.values[0].value == "/cart"
