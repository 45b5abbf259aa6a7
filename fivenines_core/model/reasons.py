"""The catalogue of reasons why a probe can fail: each one's outcome, phrase and first step (pure).

A test keeps the tables of ``docs/reference/reasons.md`` and ``docs/dynamodb/probes.md`` equal to it.
"""

from collections.abc import Container
from typing import NamedTuple

from fivenines_core.wire.categories import Outcome


class Reason(NamedTuple):
    """One reason code.

    ``phrase`` says what happened, and ``step`` what to do first. ``setting`` names what to change if the check is wrong
    rather than the service. ``has_detail`` is true if a failure's detail adds something that people need.
    """

    outcome: Outcome
    phrase: str
    step: str
    setting: str = ""
    has_detail: bool = False


_UNREACHABLE, _TIMEOUT, _FAULT = Outcome.UNREACHABLE, Outcome.TIMEOUT, Outcome.SERVER_FAULT
_CHECK_LOG = "check its log and its last deployment"
_CHECK_RECORDS = "check the name's DNS records"
_CHECK_NAME_SERVERS = "check the domain's name servers"
_CHECK_DATA = "check its last deployment and its data"
_CHECK_BACKENDS = "check the servers behind the proxy"
_CHECK_LOAD = "check for overload, or a load balancer without healthy servers"
_CHECK_ONE_SERVER = "check the server that rejects it; others accept it"
_PROTECT_DATA = "stop deployments and data changes, then compare the replicas"


def _wrong(phrase: str, step: str, setting: str = "") -> Reason:
    return Reason(Outcome.WRONG_ANSWER, phrase, step, setting, has_detail=True)


NETWORK_REASONS = {
    "no_network": Reason(_UNREACHABLE, "the canary has no network", "check the canary host's interfaces and routes"),
    "no_name_server": Reason(_UNREACHABLE, "the canary's name servers are silent", "check those in /etc/resolv.conf"),
    "out_of_files": Reason(_UNREACHABLE, "the canary is out of open files", "raise its limit (ulimit -n)"),
    "no_ipv6": Reason(_UNREACHABLE, "the canary has no IPv6", "give the canary's machine an IPv6 route", "ip"),
    "dns_empty": Reason(_UNREACHABLE, "DNS name has no address", _CHECK_RECORDS),
    "dns_nxdomain": Reason(_UNREACHABLE, "DNS name does not exist", _CHECK_RECORDS, "the host name"),
    "dns_servfail": Reason(_UNREACHABLE, "DNS server failure", _CHECK_NAME_SERVERS),
    "dns_refused": Reason(_UNREACHABLE, "DNS query refused", _CHECK_NAME_SERVERS, "canary.resolver"),
    "dns_malformed": Reason(_UNREACHABLE, "invalid DNS response", _CHECK_NAME_SERVERS, "canary.resolver"),
    "dns_unreachable": Reason(_UNREACHABLE, "DNS server unreachable", "check the canary's network and resolver"),
    "dns_timeout": Reason(_TIMEOUT, "DNS timeout", "check the name servers and the canary's resolver"),
    "connect_refused": Reason(_UNREACHABLE, "connection refused", "check that it is running and listening", "the port"),
    "connect_unreachable": Reason(_UNREACHABLE, "no route to host", "check that the host is up, then routes and IPv6"),
    "connect_failed": Reason(_UNREACHABLE, "connection failed", "check the host and the network", has_detail=True),
    "connect_timeout": Reason(
        _TIMEOUT, "connection timeout", "check that the host is up, then firewalls", "the address and port"
    ),
    "connection_reset": Reason(
        _UNREACHABLE, "connection reset", "check its log for crashes and restarts", "http:// or https://"
    ),
    "connection_closed": Reason(_UNREACHABLE, "connection closed early", "check its log for crashes and restarts"),
    "certificate_expired": Reason(_UNREACHABLE, "certificate expired", "renew the certificate"),
    "certificate_not_yet_valid": Reason(
        _UNREACHABLE, "certificate not yet valid", "check the certificate's dates and the canary's clock"
    ),
    "certificate_unknown_ca": Reason(
        _UNREACHABLE, "certificate not trusted", "make the server send its full certificate chain", "ca_file"
    ),
    "certificate_wrong_host": Reason(
        _UNREACHABLE,
        "certificate is for another name",
        "check which certificate it presents",
        "the host name or server_name",
    ),
    "certificate_other": Reason(_UNREACHABLE, "invalid certificate", "check the certificate", has_detail=True),
    "tls_error": Reason(
        _UNREACHABLE, "TLS handshake failed", "check its TLS settings", "http:// or https://", has_detail=True
    ),
    "client_certificate_refused": Reason(
        _UNREACHABLE,
        "client certificate missing or refused",
        "check that the client certificate is valid and that the server trusts its CA",
        "certificate_file",
        has_detail=True,
    ),
    "starttls_refused": Reason(_FAULT, "STARTTLS failed", "check its TLS settings", "starttls", has_detail=True),
    "proxy_unreachable": Reason(
        _UNREACHABLE, "proxy unreachable", "check the proxy; the service may be healthy", "proxy", has_detail=True
    ),
    "proxy_login_refused": Reason(
        _UNREACHABLE, "proxy login refused", "check the proxy's user and password", "proxy", has_detail=True
    ),
    "proxy_refused": Reason(
        _UNREACHABLE, "proxy refused the request", "check the proxy's type and access rules", "proxy", has_detail=True
    ),
    "proxy_connect_failed": Reason(
        _UNREACHABLE, "proxy cannot reach it", "check that it is running, then the proxy's log", has_detail=True
    ),
    "ping_timeout": Reason(_TIMEOUT, "no reply", "check that the host is up, then firewalls", "the address"),
    "ping_rejected": Reason(_UNREACHABLE, "unreachable", "check that the host is up, then routes", has_detail=True),
    "ping_not_permitted": Reason(
        _UNREACHABLE, "the canary may not ping", "add the canary's group to the sysctl net.ipv4.ping_group_range"
    ),
    "deadline": Reason(_TIMEOUT, "timeout", "check its load and its dependencies", "within (deadline_seconds)"),
}
"""The service was not reached, or did not respond."""

CHECK_REASONS = {
    "unexpected_status": Reason(_FAULT, "unexpected HTTP status", _CHECK_LOG, "expect (expect_status)"),
    "malformed_http": Reason(_FAULT, "invalid HTTP response", "check what listens on that port", "the port"),
    "header_mismatch": _wrong("unexpected header", _CHECK_DATA, "expect_headers"),
    "json_mismatch": _wrong("unexpected JSON", _CHECK_DATA, "expect (expect_json)"),
    "body_mismatch": _wrong("unexpected content", _CHECK_DATA, "expect (expect_body)"),
    "body_too_large": _wrong("response too large", _CHECK_DATA, "the URL: at most 1 MiB is read"),
    "pattern_too_slow": _wrong(
        "pattern took too long",
        "check the response, then simplify the pattern",
        "the pattern: avoid .* and nested repeats",
    ),
    "pattern_not_searched": Reason(_FAULT, "no time for the pattern", "simplify the slow patterns of other checks"),
    "url_mismatch": _wrong("unexpected final URL", "check its redirects", "expect_url"),
    "redirect_loop": Reason(_FAULT, "too many redirects", "check its redirects and its proxy's", "follow", True),
    "bad_redirect": Reason(_FAULT, "unusable redirect", "check its redirects and its proxy's", "the URL", True),
    "value_missing": _wrong("value missing from the response", _CHECK_DATA, "keep"),
    "value_unusable": _wrong("unusable value from an earlier step", _CHECK_DATA, "keep"),
    "token_failed": Reason(
        _FAULT, "OAuth2 token endpoint failed", "check the authorization server", "token_url", has_detail=True
    ),
    "token_refused": Reason(
        _FAULT, "OAuth2 client refused", "check the client's secret and scopes", "oauth2", has_detail=True
    ),
    "answer_mismatch": _wrong("unexpected response", _CHECK_LOG, "expect"),
    "dns_wrong_rcode": _wrong("unexpected DNS response code", _CHECK_RECORDS, "expect_rcode"),
    "dns_wrong_answers": _wrong("unexpected DNS records", _CHECK_RECORDS, "expect (expect_answers)"),
    "dns_too_few_answers": _wrong("too few DNS records", _CHECK_RECORDS, "min_answers"),
    "login_refused": Reason(_FAULT, "login refused", "check the user, the password and the access rules", "the login"),
    "not_ready": Reason(_FAULT, "not ready for requests", "check whether it is starting, stopping or recovering"),
    "too_many_connections": Reason(_FAULT, "too many connections", "check which clients hold its connections"),
    "host_blocked": Reason(_FAULT, "MySQL has blocked the canary", "run `mysqladmin flush-hosts` on the server"),
    "read_only": Reason(_FAULT, "writes refused", "check for a failover, a full disk or lost replicas"),
    "query_failed": Reason(_FAULT, "query failed", _CHECK_LOG, "the query or command"),
    "value_mismatch": _wrong("unexpected result", _CHECK_DATA, "expect"),
    "write_not_read_back": _wrong("write not read back", "check whether reads go to a replica, or data is evicted"),
    "write_not_permitted": Reason(_FAULT, "the check may not write", "grant its user the right to write", "write"),
    "protocol_error": Reason(
        _FAULT, "invalid response", "check what listens on that port", "the port", has_detail=True
    ),
    "grpc_not_serving": Reason(_FAULT, "not serving", "check its log and its dependencies"),
    "grpc_error": Reason(_FAULT, "call failed", _CHECK_LOG, "the service's name", has_detail=True),
    "command_failed": Reason(_FAULT, "command failed", "read its output, or run it yourself", has_detail=True),
    "command_not_started": Reason(_FAULT, "command not started", "install the program", "run", has_detail=True),
    "still_running": Reason(_FAULT, "previous run has not ended", "run it less often", "every"),
    "check_failed": Reason(_FAULT, "check failed", _CHECK_LOG, has_detail=True),
    "check_raised": Reason(
        _FAULT, "check raised an exception", "check the service, then the check's code and packages", has_detail=True
    ),
    "certificate_expires_soon": Reason(Outcome.SUCCESS, "certificate expires soon", "renew the certificate"),
}
"""A check's response was not as expected."""

STORE_REASONS = {
    "http_500": Reason(_FAULT, "HTTP 500", _CHECK_LOG),
    "http_502": Reason(_FAULT, "HTTP 502", _CHECK_BACKENDS),
    "http_503": Reason(_FAULT, "HTTP 503", _CHECK_LOAD),
    "http_504": Reason(_FAULT, "HTTP 504", _CHECK_BACKENDS),
    "http_5xx": Reason(_FAULT, "HTTP 5xx", _CHECK_LOG),
    "http_unexpected": Reason(_FAULT, "unexpected HTTP status", "check proxies in front of it"),
    "unexpected_4xx": Reason(_FAULT, "valid request rejected", _CHECK_LOG, has_detail=True),
    # These count against the store only if it accepts the same access key in other attempts.
    "key_expired": Reason(_FAULT, "access key rejected as expired", _CHECK_ONE_SERVER),
    "key_refused": Reason(_FAULT, "access key rejected", _CHECK_ONE_SERVER),
    "clock_refused": Reason(_FAULT, "request time rejected", _CHECK_ONE_SERVER),
    "permission_missing": Reason(_FAULT, "access denied", _CHECK_ONE_SERVER),
    "table_missing": Reason(_FAULT, "table not found", "check whether the canary's table was deleted"),
    "table_not_active": Reason(_FAULT, "table not active", "check the table's status"),
    # A canary stays far below its table's throughput, so unprocessed keys are the store's fault.
    "unprocessed_keys": Reason(_FAULT, "batch incomplete", "check the table's capacity"),
    "throttled": Reason(Outcome.THROTTLED, "throttled", "raise the table's throughput, or probe less often"),
    "stale_read": _wrong("stale read", _PROTECT_DATA),
    "lost_write": _wrong("acknowledged write lost", _PROTECT_DATA),
    "resurrected_delete": _wrong("deleted item is back", _PROTECT_DATA),
    "wrong_value": _wrong("wrong value", _PROTECT_DATA),
    "crc_mismatch": _wrong("wrong checksum", "check proxies and the network in front of it"),
    "malformed_answer": _wrong("unreadable response", _CHECK_LOG),
    "duplicate": _wrong("duplicate item", _PROTECT_DATA),
    "wrong_order": _wrong("items out of order", _PROTECT_DATA),
    "torn_transaction": _wrong("half-applied transaction", _PROTECT_DATA),
    "replica_stale": Reason(
        Outcome.SUCCESS, "replica is stale", "check the other region and its canaries, then replication"
    ),
}
"""DynamoDB or the bundled store responded with an error, or wrongly."""

REASONS = frozendict(NETWORK_REASONS | CHECK_REASONS | STORE_REASONS)

STATUS_STEPS: tuple[tuple[Container[int], str], ...] = (
    (range(300, 400), "check for a changed route, or a login page in front of it"),
    ((401, 403), "check the check's credentials and the access rules"),
    ((404, 405, 410), "check for a changed route in the service or its proxy"),
    ((429,), "check for a traffic surge or a lowered rate limit"),
    ((502, 504), _CHECK_BACKENDS),
    ((503,), _CHECK_LOAD),
)
"""The first step for an unexpected HTTP status (RFC 9110 §15, RFC 6585 §4)."""

_NAMED_BY_STATUS = ("unexpected_status", "http_5xx", "http_unexpected")


def phrase_of(reason: str, status: int | None = None) -> str:
    """Say what happened, such as ``connection refused`` or ``HTTP 500``. A reason without a phrase is spelled out."""
    if status is not None and reason in _NAMED_BY_STATUS:
        return f"HTTP {status}"
    return REASONS[reason].phrase if reason in REASONS else reason.replace("_", " ")


def step_of(reason: str, status: int | None = None) -> str:
    """Say what to do first."""
    general = REASONS[reason].step if reason in REASONS else _CHECK_LOG
    if status is None or reason != "unexpected_status":
        return general
    return next((step for statuses, step in STATUS_STEPS if status in statuses), general)
