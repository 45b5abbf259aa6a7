"""Tell from OpenTelemetry's HTTP client metrics which service was called, and how the request ended (pure).

Both the stable semantic conventions and those up to version 1.20 are understood. Many instrumentations still send the
older ones by default.
"""

from collections.abc import Mapping

from collector.clients.vocabulary import outcome_of_error, parse_status, unqualified_name
from fivenines_core.wire.categories import Outcome

STABLE_METRIC = "http.client.request.duration"
OLDER_METRIC = "http.client.duration"
METRICS = (STABLE_METRIC, OLDER_METRIC)


def called_service(attributes: Mapping[str, object], services_by_host: Mapping[str, str]) -> str | None:
    """Return the service at the host that was called, or None. An entry with the port wins over one without."""
    host, port = _host_and_port(attributes)
    if not port:
        port = "80" if _scheme(attributes) == "http" else "443"
    return services_by_host.get(f"{host}:{port}") or services_by_host.get(host)


def missing_port(attributes: Mapping[str, object], names_by_host: Mapping[str, str]) -> str | None:
    """Return the configured port for a failed request that has none, if one service or endpoint alone is at its host.

    Node's instrumentation-http may add the port only after a response. Its refused connections must count too.
    """
    host, port = _host_and_port(attributes)
    # A scheme without a port stands for the scheme's default port.
    if port or _scheme(attributes) or status_in(attributes) is not None:
        return None
    if host in names_by_host:
        return None
    entries = [entry for entry in names_by_host if entry.startswith(f"{host}:")]
    names = {names_by_host[entry] for entry in entries}
    if len(names) != 1:
        return None
    return entries[0].removeprefix(f"{host}:")


def has_no_result(attributes: Mapping[str, object]) -> bool:
    """Return True if the request has neither a status nor an error type, which means that no response came.

    The older conventions have no error type. Go's otelhttp may omit it for failed connections, and Node's fetch does
    when a timer aborts the request. A deliberate cancellation cannot be told from these.
    """
    return status_in(attributes) is None and not _first(attributes, "error.type")


def is_status_hidden(attributes: Mapping[str, object]) -> bool:
    """Return True for an error response without its status, as aiohttp reports it with ``raise_for_status``."""
    error = unqualified_name(_first(attributes, "error.type"))
    return error == "ClientResponseError" and status_in(attributes) is None


def request_outcome(attributes: Mapping[str, object]) -> Outcome:
    """Return the outcome of the requests with these attributes. A 4xx status is no failure of the service."""
    if has_no_result(attributes):
        return Outcome.UNREACHABLE
    # It may be a mere 404, so it counts like one: neither good nor bad.
    if is_status_hidden(attributes):
        return Outcome.CUSTOMER_FAULT
    error = _first(attributes, "error.type")
    status = status_in(attributes)
    if status is not None and status >= 500:
        return Outcome.SERVER_FAULT
    if status is not None and status >= 400:
        return Outcome.THROTTLED if status == 429 else Outcome.CUSTOMER_FAULT
    if error:
        return Outcome.TIMEOUT if outcome_of_error(error) is Outcome.TIMEOUT else Outcome.UNREACHABLE
    return Outcome.SUCCESS


def status_in(attributes: Mapping[str, object]) -> int | None:
    """Return the status of the response, if there was one."""
    status = _first(attributes, "http.response.status_code", "http.status_code")
    return parse_status(status) or parse_status(_first(attributes, "error.type"))


def _scheme(attributes: Mapping[str, object]) -> str:
    return _first(attributes, "url.scheme", "http.scheme")


def _host_and_port(attributes: Mapping[str, object]) -> tuple[str, str]:
    """Return the host as it is written in a URL, and the port, which is empty if it was not reported."""
    host = _first(attributes, "server.address", "net.peer.name", "http.host").lower()
    port = _first(attributes, "server.port", "net.peer.port")
    # The host may include its port, as in ``shop:80`` or ``[::1]:80``. Other colons mean an IPv6 address alone.
    if host.count(":") == 1 or "]:" in host:
        host, _, port = host.rpartition(":")
    elif ":" in host:
        host = f"[{host.strip('[]')}]"
    return host, port


def _first(attributes: Mapping[str, object], *names: str) -> str:
    return next((str(attributes[name]) for name in names if attributes.get(name)), "")
