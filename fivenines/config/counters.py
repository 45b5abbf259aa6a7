"""Parse a service's ``counters`` setting and expand it into the collector's configuration (pure).

``counters`` names the Prometheus metrics in which the service's own servers count requests and failures.
"""

from collections.abc import Iterable, Mapping
from typing import Annotated, Any, Self
from urllib.parse import urlsplit

from pydantic import AfterValidator, BeforeValidator, Field, model_validator

from canary.config.names import host_and_port
from collector.config.scrape import CountedRequests
from collector.config.scrape_access import ScrapeAccess
from fivenines.config.by_zone import as_nonempty_list, as_zone_mapping, require_unique_addresses
from fivenines_core.model.masking import path_fingerprint, without_secrets


def _server_url(value: Any) -> str:
    """Validate a server's URL; ``10.0.1.5:9090`` means plain HTTP, as in Prometheus' own configuration."""
    if isinstance(value, list):
        raise ValueError("name one server: a second one would count everything twice")  # noqa: TRY004 -- pydantic needs a ValueError
    url = str(value) if "://" in str(value) else f"http://{value}"
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0:
        raise ValueError(f"{value} cannot be scraped; write an address such as http://10.0.1.5:9090")
    if parts.username or parts.password:
        raise ValueError("no user name and no password in an address; write username and password_file beside it")
    return url


def _metrics_url(value: Any) -> str:
    """Validate the URL of a metrics page; the path defaults to ``/metrics``."""
    url = _server_url(value)
    return url if urlsplit(url).path else f"{url}/metrics"


_MetricsUrls = Annotated[
    tuple[Annotated[str, BeforeValidator(_metrics_url)], ...],
    BeforeValidator(as_nonempty_list, json_schema_input_type=str | list[str]),
]


class Counters(ScrapeAccess, CountedRequests):
    """The request counters that a service's own servers expose, and where to read them."""

    scrape: Annotated[
        dict[str, _MetricsUrls],
        AfterValidator(require_unique_addresses),
        BeforeValidator(as_zone_mapping, json_schema_input_type=str | list[str] | dict[str, str | list[str]]),
    ] = Field(
        {},
        description="The metrics URL of each of the service's servers, or a mapping from each zone to its "
        "servers' URLs.",
    )
    prometheus: Annotated[str, BeforeValidator(_server_url, json_schema_input_type=str)] | None = Field(
        None, description="A Prometheus server to read the counters from, instead of scraping the service's servers."
    )

    @model_validator(mode="before")
    @classmethod
    def _require_total_and_bad(cls, value: Any) -> Any:
        if not isinstance(value, dict) or not value.get("total") or not isinstance(value.get("bad"), str):
            raise ValueError(
                "name the counter of all requests, and the labels of the failed ones: "
                "{scrape: http://10.0.1.5:9090/metrics, total: shop_requests_total, bad: 'code=~\"5..\"'}"
            )
        return value

    @model_validator(mode="after")
    def _require_one_source(self) -> Self:
        if bool(self.scrape) == bool(self.prometheus):
            raise ValueError(
                "name one source of the counters: {scrape: http://10.0.1.5:9090/metrics, …} or {prometheus: http://prometheus:9090, …}"
            )
        return self


def counter_settings(
    service: str, counters: Counters, zone_of: Mapping[str, str], probed_paths: Iterable[str]
) -> dict[str, Any]:
    """Build an entry of ``collector.service_counters``.

    ``zone_of`` maps addresses to zones. ``probed_paths`` are the URL paths that the service's checks request.
    """
    urls_by_zone = {"": [counters.prometheus]} if counters.prometheus else counters.scrape
    access = counters.model_dump(include=set(ScrapeAccess.model_fields), exclude_defaults=True)
    targets = [
        {
            "name": _target_name(service, url),
            "zone": zone or _zone_of_server(url, zone_of),
            "role": "server",
            "url": url,
            "access": access or None,
        }
        for zone, urls in urls_by_zone.items()
        for url in urls
    ]
    source = "prometheus" if counters.prometheus else "page"
    counter_fields = counters.model_dump(include=set(CountedRequests.model_fields))
    return {
        "service": service,
        "source": source,
        "targets": targets,
        "asked": sorted(set(probed_paths)),
        **counter_fields,
    }


def _zone_of_server(url: str, zone_of: Mapping[str, str]) -> str:
    """Return the zone of the address with the URL's host and port, or else of the first with its host."""
    parts = urlsplit(url)
    zones = (zone for address, zone in zone_of.items() if host_and_port(address, 0)[0] == parts.hostname)
    return zone_of.get(parts.netloc) or next(zones, "")


def _target_name(service: str, url: str) -> str:
    """Name a scrape target after both service and server, because one server may count for several services."""
    parts = urlsplit(url)
    path = "" if parts.path == "/metrics" else parts.path.rstrip("/")
    if digest := path_fingerprint(path):
        path = f"{without_secrets(path, anywhere=True)}/{digest}"
    return f"{service}/{parts.netloc}{path}"
