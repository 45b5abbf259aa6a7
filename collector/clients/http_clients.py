"""Tell from OpenTelemetry's HTTP client metrics which service was called, and how the request ended (pure).

Both the stable semantic conventions and those up to version 1.20 are understood. Many instrumentations still send the
older ones by default.
"""

from collections.abc import Mapping

from collector.clients.vocabulary import outcome_of_error, parse_status
from fivenines_core.wire.observation import Outcome

STABLE_METRIC = "http.client.request.duration"
OLDER_METRIC = "http.client.duration"
METRICS = (STABLE_METRIC, OLDER_METRIC)


def called_service(attributes: Mapping[str, object], services_by_host: Mapping[str, str]) -> str | None:
    """Return the service at the host that was called, or None. A host that is listed with its port comes first."""
    host, port = _host_and_port(attributes)
    return services_by_host.get(f"{host}:{port}") or services_by_host.get(host)


def request_outcome(metric: str, attributes: Mapping[str, object]) -> Outcome:
    """Return the outcome of the requests with these attributes. A 4xx status is no failure of the service."""
    error = _first(attributes, "error.type")
    status = parse_status(_first(attributes, "http.response.status_code", "http.status_code")) or parse_status(error)
    if status is not None and status >= 500:
        return Outcome.SERVER_FAULT
    if status is not None and status >= 400:
        return Outcome.THROTTLED if status == 429 else Outcome.CUSTOMER_FAULT
    if error:
        return Outcome.TIMEOUT if outcome_of_error(error) is Outcome.TIMEOUT else Outcome.UNREACHABLE
    # The older conventions have no error.type. Only the missing status shows that no response came.
    if status is None and metric == OLDER_METRIC:
        return Outcome.UNREACHABLE
    return Outcome.SUCCESS


def _host_and_port(attributes: Mapping[str, object]) -> tuple[str, str]:
    """Return the host as it is written in a URL, and the port, which instrumentations omit if it is the default."""
    host = _first(attributes, "server.address", "net.peer.name", "http.host").lower()
    port = _first(attributes, "server.port", "net.peer.port")
    if host.count(":") == 1 or "]:" in host:
        host, _, port = host.rpartition(":")
    elif ":" in host:
        host = f"[{host.strip('[]')}]"
    default_port = "80" if _first(attributes, "url.scheme", "http.scheme") == "http" else "443"
    return host, port or default_port


def _first(attributes: Mapping[str, object], *names: str) -> str:
    return next((str(attributes[name]) for name in names if attributes.get(name)), "")
