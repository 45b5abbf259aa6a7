"""Settings for metrics that customers' applications report: ``collector.customers`` in ``fivenines.yaml``."""

import re
from functools import cached_property
from typing import Annotated, Literal
from urllib.parse import urlsplit

from pydantic import AfterValidator, Field

from collector.config.scrape import PushedRequests
from fivenines_core.model.input_kinds import ListOf, Names, Words
from fivenines_core.model.settings import Frozen, Holds, Host, Public
from fivenines_core.wire.categories import Outcome

_HOST_AND_PORT = re.compile(r"([\w.-]+|\[[0-9a-f:.]+\])(:[1-9]\d*)?")


def _called_host(text: str) -> str:
    host = text.lower()
    if not _HOST_AND_PORT.fullmatch(host):
        raise ValueError("write a host without scheme, path or wildcard, such as search.example or search.example:8443")
    _ = urlsplit(f"//{host}").port  # raises ValueError if it is out of range
    return host


CalledHost = Annotated[str, AfterValidator(_called_host), Holds.PUBLIC]


class CustomerConfig(Frozen):
    """One customer: its name, and the ids by which its applications identify themselves."""

    name: Public = Field(min_length=1, max_length=255, description="The customer's name in statistics and reports.")
    ids: Names = Field(
        (),
        description="The ids by which the customer's applications identify themselves: AWS_CSM_CLIENT_ID, "
        "service.name (OTLP) or job (remote write). The customer's name always matches too.",
    )
    table: Public = Field("", max_length=255, description="The table to assume when an application reports none.")
    zone: Public = Field("", max_length=255, description="The zone to assume when an application reports none.")


class CounterRule(Frozen):
    """A Prometheus counter to ingest from remote write, and the meaning of its labels; a missing one is unknown."""

    metric: str = Field(min_length=1)
    level: Literal["attempt", "call"] = "attempt"
    customer_label: str = "job"
    table_label: str = "table"
    operation_label: str = Field(
        "operation",
        description="The label that holds an operation class, such as write, or an API name, such as PutItem.",
    )
    outcome_label: str = Field(
        "outcome", description="The label that holds an outcome, an HTTP status, or a key of `outcomes`."
    )
    outcomes: dict[str, Outcome] = Field(
        {},
        description="Maps values of outcome_label that are neither an outcome nor an HTTP status to the outcome "
        "that they mean.",
    )
    zone_label: str = "zone"


DEFAULT_RULES = (
    CounterRule(metric="fivenines_customer_attempts_total", level="attempt"),
    CounterRule(metric="fivenines_customer_calls_total", level="call"),
)


class CustomersConfig(Frozen):
    """The known customers, and the receivers and limits for the metrics that they report."""

    known: tuple[CustomerConfig, ...] = Field(
        (),
        description="The customers that you know by name. Any other customer is named after the id that its "
        "applications report.",
    )
    others: bool = Field(
        True, description="If true, metrics are also accepted from customers that are not listed in `known`."
    )
    customers_max: int = Field(
        200,
        ge=1,
        le=10_000,
        description="The maximum number of customers that are counted separately. Further customers are counted "
        "together as 'other'.",
    )
    tables_max: int = Field(
        200,
        ge=1,
        le=10_000,
        description="The maximum number of tables that are counted separately for each customer. Further tables "
        "are counted together as 'other'.",
    )
    csm_host: Host = Field(
        "127.0.0.1",
        description="The address on which to receive the AWS SDKs' client-side monitoring (CSM) events. The "
        "events contain access keys in clear text, so keep this a loopback address.",
    )
    csm_port: int | None = Field(
        None,
        ge=0,
        le=65535,
        description="The UDP port on which to receive the AWS SDKs' client-side monitoring (CSM) events; SDKs "
        "send them to 31000. If unset or 0, no events are received.",
    )
    csm_buffer_bytes: int = Field(
        8 * 1024 * 1024,
        ge=4096,
        description="The socket buffer size to request from the kernel for client-side monitoring events.",
    )
    csm_services: Names = Field(
        ("DynamoDB",),
        description="The AWS services whose client-side monitoring events are used. Events of other services are "
        "only counted as ignored.",
    )
    endpoints: dict[str, str] = Field(
        {}, description="Maps the host or host:port that applications call to the name of an endpoint."
    )
    service_hosts: dict[str, Annotated[tuple[CalledHost, ...], ListOf.WORDS]] = Field(
        {},
        description="Maps a service to the hosts at which its clients call it, for OpenTelemetry's HTTP client "
        "metrics. This is filled in from each service's `clients.hosts`.",
    )
    pushed: tuple[PushedRequests, ...] = Field(
        (),
        description="How services' OpenTelemetry metrics are counted. This is filled in from each service's "
        "`counters.service_name`, and from the settings beside `clients.hosts`.",
    )
    slow_ms: dict[str, float] = Field(
        {},
        description="Maps a service whose metrics are pushed to its latency limit, at which one latency bucket "
        "ends. This is filled in from each service's `slow`.",
    )
    counters: tuple[CounterRule, ...] = Field(
        DEFAULT_RULES, description="The Prometheus counters to ingest from remote write."
    )
    replica_labels: Words = Field(
        ("__replica__", "prometheus_replica"),
        description="The external labels in which the two Prometheus servers of a high-availability pair differ. "
        "A sample that both servers send is counted once.",
    )
    streams_max: int = Field(
        20_000,
        ge=1,
        description="The maximum number of metric streams (time series) that are tracked for OTLP and remote write.",
    )

    @cached_property
    def services_by_host(self) -> dict[str, str]:
        """The service at each host in ``service_hosts``."""
        return {host: service for service, hosts in self.service_hosts.items() for host in hosts}

    @cached_property
    def names_by_host(self) -> dict[str, str]:
        """The service or endpoint at each host in ``service_hosts`` and ``endpoints``."""
        return self.services_by_host | self.endpoints

    @cached_property
    def pushed_sources(self) -> list[PushedRequests]:
        """The entries of ``pushed``, and one with the defaults for any other service in ``service_hosts``."""
        listed = {source.service for source in self.pushed if source.counted_by == "clients"}
        return [*self.pushed, *(PushedRequests(service=name) for name in self.service_hosts if name not in listed)]

    @cached_property
    def services_by_name(self) -> dict[str, str]:
        """The service whose servers push under each ``service.name``."""
        return {source.service_name: source.service for source in self.pushed if source.service_name}
