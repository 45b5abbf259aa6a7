"""Settings for metrics that customers' applications report: ``collector.customers`` in ``fivenines.yaml``."""

from typing import Literal

from pydantic import BaseModel, ConfigDict, Field

from fivenines_core.wire.observation import Outcome


class CustomerConfig(BaseModel):
    """One customer: its name, and the ids by which its applications identify themselves."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    name: str = Field(min_length=1, max_length=255, description="the name used in statistics and reports")
    ids: tuple[str, ...] = Field(
        (), description="AWS_CSM_CLIENT_ID, service.name (OTLP) or job (remote write); the name itself always matches"
    )
    table: str = Field("", max_length=255, description="the default table when an application reports none")
    zone: str = Field("", max_length=255, description="the default zone when an application reports none")


class CounterRule(BaseModel):
    """A Prometheus counter to ingest from remote write, and the meaning of its labels; a missing one is unknown."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    metric: str = Field(min_length=1)
    level: Literal["attempt", "call"] = "attempt"
    customer_label: str = "job"
    table_label: str = "table"
    operation_label: str = Field(
        "operation", description="the label that holds an operation class (write, …) or an API name (PutItem, …)"
    )
    outcome_label: str = Field(
        "outcome", description="the label that holds an outcome, an HTTP status, or a key of `outcomes`"
    )
    outcomes: dict[str, Outcome] = Field({}, description="the outcome for each other value of outcome_label")
    zone_label: str = "zone"


DEFAULT_RULES = (
    CounterRule(metric="fivenines_customer_attempts_total", level="attempt"),
    CounterRule(metric="fivenines_customer_calls_total", level="call"),
)


class CustomersConfig(BaseModel):
    """The known customers, and the receivers and limits for the metrics that they report."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    known: tuple[CustomerConfig, ...] = Field(
        (), description="customers by name; others are named by the id that they report"
    )
    others: bool = Field(True, description="whether customers that are not in `known` are accepted")
    customers_max: int = Field(200, ge=1, le=10_000, description="further customers are counted together as 'other'")
    tables_max: int = Field(
        200, ge=1, le=10_000, description="per customer; further tables are counted together as 'other'"
    )
    csm_host: str = Field(
        "127.0.0.1",
        description="address to listen on; events contain access keys in clear text, so keep it on loopback",
    )
    csm_port: int | None = Field(
        None, ge=0, le=65535, description="UDP port of SDK client-side monitoring; SDKs send to 31000; none or 0: off"
    )
    csm_buffer_bytes: int = Field(8 * 1024 * 1024, ge=4096, description="socket buffer size to request from the kernel")
    csm_services: tuple[str, ...] = Field(
        ("DynamoDB",), description="events of other services are ignored, and counted"
    )
    endpoints: dict[str, str] = Field({}, description="host or host:port that applications call → endpoint name")
    counters: tuple[CounterRule, ...] = Field(
        DEFAULT_RULES, description="Prometheus counters to ingest from remote write"
    )
    replica_labels: tuple[str, ...] = Field(
        ("__replica__", "prometheus_replica"),
        description="external labels by which the Prometheus servers of a high-availability pair differ: samples that both send count once",
    )
    streams_max: int = Field(
        20_000, ge=1, description="maximum number of metric streams tracked (OTLP and remote write)"
    )
