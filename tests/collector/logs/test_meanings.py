"""Each program's words for who ended a request, and for a line that is no customer's."""

import json

import pytest

from collector.logs import meanings
from collector.logs.verdicts import Verdict
from tests.collector.logs.lines.samples import SAMPLES, verdicts
from tests.collector.logs.sample_lines import judged, line

AT = "2024-03-04T10:00:02Z"


def haproxy(status, ending, ms=2000):
    return line("haproxy", ms, status=status, ending=ending)


def envoy(status, flags, ms=2000):
    return line("envoy", ms, status=status, flags=flags)


def squid(result, request="GET http://a.test/", ms=2000):
    return f"1709546402.000 {ms} 192.0.2.7 {result} 0 {request} - HIER_NONE/- -\n"


def heroku(code, status, ms=2000):
    return SAMPLES["heroku"].line(status=status, ms=ms).replace("at=info", f"at=error code={code}") + "\n"


def as_json(**entry):
    return json.dumps(entry) + "\n"


def cloudflare(status, ms=2000, **more):
    times = {"EdgeStartTimestamp": (1709546402000 - ms) * 10**6, "EdgeEndTimestamp": 1709546402 * 10**9}
    return as_json(EdgeResponseStatus=status, EdgeTimeToFirstByteMs=0, **times, **more)


def google(details, ms=2000, **status):
    request = {"requestUrl": "https://a.test/", "latency": f"{ms / 1000}s", **status}
    return as_json(timestamp=AT, httpRequest=request, jsonPayload={"statusDetails": details})


def cloud_run(status, **more):
    request = {"requestUrl": "https://a.test/", "latency": "0s", "status": status}
    return as_json(timestamp=AT, httpRequest=request, logName="run.googleapis.com%2Frequests", **more)


def front_door(status, error, ms=2000, **more):
    properties = {"trackingReference": "0a", "httpStatusCode": status, "timeTaken": ms / 1000, "ErrorInfo": error}
    return as_json(time=AT, properties=properties | more)


def alb(ms):
    return line("alb", status=460, seconds=-1, created=f"2024-03-04T10:00:{2 - ms / 1000:09.6f}Z")


CALLERS_WHO_LEFT = {
    "HAProxy over HTTP/1.1": lambda ms: haproxy(400, "CH--", ms),
    "HAProxy over HTTP/2": lambda ms: haproxy(-1, "CD--", ms),
    "Envoy over HTTP/1.1": lambda ms: envoy(0, "DC", ms),
    "Envoy over HTTP/2": lambda ms: envoy(0, "DR", ms),
    "an older Envoy over HTTP/2": lambda ms: envoy(0, "-", ms),
    "Caddy": lambda ms: line("caddy", ms, status=0),
    "Squid": lambda ms: squid("TCP_MISS_ABORTED/000", ms=ms),
    "Heroku": lambda ms: heroku("H27", 503, ms),
    "AWS": alb,
    "Cloudflare": lambda ms: cloudflare(499, ms),
    "CloudFront": lambda ms: SAMPLES["cloudfront json"].line(status="000", seconds=ms / 1000) + "\n",
    "Google": lambda ms: google("client_disconnected_before_any_response", ms),
    "Google's regional balancer": lambda ms: google('details="client_disconnected_before_any_response"', ms).replace(
        "statusDetails", "proxyStatus"
    ),
    "Front Door": lambda ms: front_door("0", "ClientDisconnected", ms),
    "pino": lambda ms: as_json(time=AT, res={"statusCode": None}, responseTime=ms, msg="request aborted"),
}
UNTIMED = [line("combined", status="-"), f"{AT} GET /a - - ms - -\n", f"{AT} GET /a - - - - ms\n"]
OTHERS = {
    "failed": [
        haproxy(-1, "cD--", ms=5),
        haproxy(500, "PR--"),
        haproxy(502, "PH--"),
        haproxy(200, "SD--"),
        envoy(0, "SI", ms=5),
        envoy(200, "UH"),
        envoy(408, "SI"),
        heroku("H18", 200),
        squid("TCP_MISS_TIMEDOUT_ABORTED/000", ms=5),
        heroku("H15", 503, ms=55_020),
        heroku("H80", 503),
        cloudflare(504, ClientRequestSource="eyeball"),
        cloudflare(504, ClientRequestSource="eyeball", ClientRequestUserAgent="a test of early hints"),
        line("combined", status=504, agent="a test of early hints"),
        line("apache", status=503, agent="Apache/2.4.62 (Debian) (internal dummy connection)"),
        cloudflare(504, ClientRequestSource="orangeToOrange"),
        google("backend_connection_closed_after_partial_response_sent", status=200),
        google("backend_connection_closed_after_partial_response_sent", ms=5),
        google("config_not_found", status=404),
        google("retriable_error", status=404),
        cloud_run(429, textPayload="The request was aborted because there was no available instance. Additional…"),
        cloud_run(429, textPayload="The request was aborted after waiting too long for an available instance."),
        front_door("0", "OriginTimeout", ms=5),
        "Mon Mar  4 10:00:02 2024 - HARAKIRI [core 0] 192.0.2.7 - GET /a since 1709546372\n",
    ],
    "callers_fault": [
        haproxy(-1, "CR--"),
        envoy(0, "DPE"),
        haproxy(500, "PT--"),
        haproxy(-1, "PR--"),
        *(envoy(200, flag) for flag in ("RL", "UAEX", "IH")),
        google("client_cert_not_provided"),
        google("denied_by_security_policy", status=502),
        google("throttled_by_security_policy", status=429),
        google("response_sent_by_backend", status=404),
        cloud_run(429),
        cloud_run(403, textPayload="The request was not authenticated."),
    ],
    "no_route": [envoy(200, "NR"), google("serverless_neg_routing_failed", status=404)],
    "no_request": [
        envoy(0, "UF").replace('"PUT ', '"- '),
        line("envoy json", status=0).replace('"method":"PUT",', ""),
        squid("NONE_NONE/000", "- error:transaction-end-before-headers"),
        squid("NONE_NONE/000", "CONNECT a.test:443"),
        heroku("H15", 503, ms=335_000),
        heroku("H28", 499, ms=55_020),
        cloudflare(504, ClientRequestSource="earlyHintsCache"),
        cloudflare(200, ClientRequestSource="healthcheck"),
        cloudflare(504, ClientRequestUserAgent="nginx-ssl early hints"),
        line("apache", agent="Apache/2.4.62 (Debian) (internal dummy connection)").replace('"PUT ', '"OPTIONS '),
    ],
    "note": [front_door("503", "NoError", isReceivedFromClient=False)],
}


@pytest.mark.parametrize("name", CALLERS_WHO_LEFT)
def test_a_caller_that_left_has_one_meaning_in_every_program(name):
    left_after = CALLERS_WHO_LEFT[name]
    assert verdicts(judged(left_after(200))) == "left_at_once"
    assert verdicts(judged(left_after(1500))) == "gave_up"
    assert verdicts(judged(left_after(1500), excluded='status="499"')) == "excluded"


@pytest.mark.parametrize("text", UNTIMED)
def test_a_caller_that_left_after_an_unknown_time_fails_unless_it_is_excluded(text):
    assert verdicts(judged(text)) == "gave_up_untimed"
    assert verdicts(judged(text, excluded='status="499"')) == "excluded"


@pytest.mark.parametrize(("expected", "text"), [(name, text) for name, texts in OTHERS.items() for text in texts])
def test_a_line_counts_as_its_program_means_it(expected, text):
    assert verdicts(judged(text)) == expected


@pytest.fixture(scope="module")
def all_samples():
    """All samples as one text, and what the whole table makes of them."""
    samples = [*(left(200) for left in CALLERS_WHO_LEFT.values()), *(text for each in OTHERS.values() for text in each)]
    return "".join(samples), judged("".join(samples))


@pytest.mark.slow
@pytest.mark.parametrize("index", range(len(meanings.MEANINGS)))
def test_every_row_of_the_table_decides_a_sample(index, all_samples, monkeypatch):
    text, before = all_samples
    monkeypatch.setattr(meanings, "_looked_up", meanings._looked_up.__wrapped__)
    monkeypatch.setattr(meanings, "MEANINGS", meanings.MEANINGS[:index] + meanings.MEANINGS[index + 1 :])
    assert judged(text) != before


@pytest.mark.parametrize(
    ("start", "more", "expected"),
    [
        (AT, {}, "left_at_once"),
        ("2024-03-04T10:00:01Z", {}, "left_at_once"),
        (1709546401, {}, "left_at_once"),
        ("2024-03-04T10:00:01Z", {"EdgeTimeToFirstByteMs": 1400}, "gave_up"),
        ("2024-03-04T10:00:00Z", {}, "gave_up"),
        ("2024-03-04T10:00:00.900Z", {}, "gave_up"),
    ],
)
def test_whole_seconds_that_differ_by_one_are_no_proof_of_waiting(start, more, expected):
    text = as_json(EdgeStartTimestamp=start, EdgeEndTimestamp=AT, EdgeResponseStatus=499, **more)
    assert verdicts(judged(text)) == expected


def test_a_service_that_googles_balancer_no_longer_finds_has_failed_but_a_scanner_has_not():
    not_found = google("serverless_neg_routing_failed", status=404)
    text = google("response_sent_by_backend", status=200) + not_found + not_found.replace("a.test/", "a.test/.env")
    assert [each.verdict for each in judged(text)] == [Verdict.GOOD, Verdict.LOST_ROUTE, Verdict.NO_ROUTE]


def test_a_time_of_cloudflare_that_is_only_the_start_shows_no_wait():
    text = as_json(EdgeStartTimestamp=AT, EdgeResponseStatus=499)
    assert verdicts(judged(text)) == "gave_up_untimed"


@pytest.mark.parametrize("statuses", [(200, 500), (500, 200), (200, 500, 500, -1)])
def test_vercels_middleware_is_no_success_beside_its_failed_function(statuses):
    rows = (as_json(timestampInMs=1709546402000, requestId="a", responseStatusCode=status) for status in statuses)
    assert [each.verdict for each in judged("".join(rows)) if each.verdict != Verdict.NOTE] == [Verdict.FAILED]


@pytest.mark.parametrize("host", ["_", "_:443", "192.0.2.1"])
def test_a_default_server_and_an_address_name_no_tenant(host):
    assert [request.part for request in judged(line(host=host))] == ["other"]


@pytest.mark.parametrize(
    "text",
    [
        "#Fields: timestamp sc-status cs-host x-host-header\n1709546402.000\t200\tacme.test\td1.cloudfront.net\n",
        as_json(**{"timestamp": AT, "sc-status": 200, "cs-host": "acme.test", "x-host-header": "d1.cloudfront.net"}),
        as_json(**{"timestamp": AT, "sc-status": 200, "cs-host": "d1.cloudfront.net", "x-host-header": "acme.test"}),
        "date,time,sc_status,cs_host,x_host_header\n2024-03-04,10:00:02,200,d1.cloudfront.net,acme.test\n",
    ],
    ids=["real-time", "real-time as JSON", "standard from a shipper", "standard from Athena"],
)
def test_cloudfronts_host_is_the_viewers_and_not_the_distribution(text):
    assert judged(text)[0].part == "acme.test"


def test_a_given_key_with_a_whole_url_gives_its_host():
    text = as_json(at=AT, code=200, url="https://Acme.test:8443/cart?page=2")
    assert [each.part for each in judged(text, format={"time": "at", "status": "code", "host": "url"})] == ["acme.test"]
