"""Settings for the servers whose request counters the collector scrapes.

These are either servers and clients of the user's own services, or the routers and storage nodes of the bundled store
(the demo database).
"""

import re
import zlib
from typing import Annotated, Literal, Self

from pydantic import AfterValidator, BeforeValidator, Field, model_validator

from collector.config.scrape_access import ScrapeAccess
from collector.config.selector import parse_alternatives, parse_selector, validate_pattern
from fivenines_core.model.settings import Frozen, Public, Url
from fivenines_core.wire.traffic import DEFAULT_PARTS_MAX, HIGHEST_PARTS_MAX, TrafficSource


def _validate_selector(text: str) -> str:
    parse_selector(text)
    return text


def _validate_matchers(setting: str | tuple[str, ...]) -> str | tuple[str, ...]:
    alternatives = parse_alternatives(setting)
    if not alternatives or not all(alternatives):
        raise ValueError('say which requests are meant, such as code=~"5.."')
    return setting


def _require_texts(setting: object) -> object:
    entries = setting if isinstance(setting, list | tuple) else [setting]
    if not all(isinstance(entry, str) for entry in entries):
        raise ValueError("""write a condition in single quotes, such as 'code=~"5.."', or a list of them""")
    return setting


def _validate_part_pattern(text: str) -> str:
    if not re.compile(validate_pattern(text)).groups:
        raise ValueError(r"put parentheses around the part's name, as in '([^.]+)\.api\.example'")
    return text


def _validate_histogram_name(text: str) -> str:
    name, label_matchers = parse_selector(text)
    if label_matchers:
        raise ValueError("write the histogram's name alone, such as shop_request_seconds")
    return name.removesuffix("_bucket")


def _validate_metric_name(text: str) -> str:
    name, label_matchers = parse_selector(text)
    if label_matchers:
        raise ValueError("write the metric's name alone, such as shop_build_info")
    return name


def _validate_label_name(text: str) -> str:
    if not (text.isascii() and text.replace(".", "_").isidentifier() and text[0] != "."):
        raise ValueError(f"{text!r} is not the name of a label, such as route")
    return text


Selector = Annotated[str, AfterValidator(_validate_selector)]
Matching = Annotated[str | tuple[str, ...], BeforeValidator(_require_texts), AfterValidator(_validate_matchers)]


class ScrapeTarget(Frozen):
    """One server's ``/metrics`` page; its series are labelled with ``name`` and ``zone``."""

    name: Public
    zone: Public
    role: str = Field(
        description="The kind of server: router or node for the bundled demo database, or server or client for your "
        "own service."
    )
    url: Url
    access: ScrapeAccess | None = Field(None, description="The login, headers and TLS settings, if any are needed.")


class ScrapeShare(Frozen):
    """This collector's part of a scrape list that several collectors share; each server belongs to exactly one."""

    of: int = Field(ge=1, le=1000, description="The number of collectors that share the list.")
    mine: int = Field(ge=0, description="This collector's number among them, counting from 0.")

    @model_validator(mode="after")
    def _check_index(self) -> Self:
        if self.mine >= self.of:
            raise ValueError(f"mine is {self.mine}, but the {self.of} collectors are numbered 0 to {self.of - 1}")
        return self

    def includes(self, name: str) -> bool:
        """Return whether this collector scrapes the named server, by the name's CRC32: the same on every machine."""
        return zlib.crc32(name.encode()) % self.of == self.mine


class SortedRequests(Frozen):
    """The requests to leave out, and how to divide the others into parts. This applies to every kind of source."""

    excluded: Matching | None = Field(
        None,
        description='The labels of requests that are neither good nor bad, such as code="404". A list means any of these.',
    )
    part: Annotated[str, AfterValidator(_validate_label_name)] | None = Field(
        None,
        description="The label that divides the service into parts, such as route. If unset, the service is "
        "counted as a whole.",
    )
    part_pattern: Annotated[str, AfterValidator(_validate_part_pattern)] | None = Field(
        None,
        description="A regular expression that is searched for in the value of `part`. Its first group is the part's "
        "name.",
    )
    parts_max: int = Field(
        DEFAULT_PARTS_MAX,
        ge=1,
        le=HIGHEST_PARTS_MAX,
        description="How many parts are counted by name. Any further ones are counted together as `other`.",
    )
    leads: bool = Field(
        default=True,
        description="Whether messages and incidents say which routes, servers or versions fail, with example request ids.",
    )

    @model_validator(mode="after")
    def _require_a_label_for_the_pattern(self) -> Self:
        if self.part_pattern and not self.part:
            raise ValueError("part_pattern needs the label that it applies to, such as part: host")
        return self


class PushedRequests(SortedRequests):
    """The OpenTelemetry metrics that one service's servers or clients push."""

    service: Public = Field(min_length=1, max_length=64)
    service_name: Public | None = Field(
        None, description="The service.name of its servers. If unset, the settings apply to its `service_hosts`."
    )

    @property
    def counted_by(self) -> TrafficSource:
        """The side that counts the requests."""
        return "servers" if self.service_name else "clients"


class CountedRequests(SortedRequests):
    """The counter of a service's requests, and the meaning of its labels."""

    total: Selector = Field(
        description='the counter of all requests, such as shop_requests_total or shop_requests_total{method!="OPTIONS"}'
    )
    bad: Matching | None = Field(
        None,
        description='The labels of requests that the service failed, such as code=~"5..". A list means any of these.',
    )
    errors: Selector | None = Field(
        None,
        description="A second counter, which holds failures. Without `bad`, they are among the requests of `total`. "
        "With `bad`, they are further requests, which ended without a status.",
    )
    duration: Annotated[str, AfterValidator(_validate_histogram_name)] | None = Field(
        None, description="The histogram of the requests' durations, such as shop_request_seconds."
    )
    duration_unit: Literal["s", "ms", "us", "ns"] | None = Field(
        None, description="The unit of the histogram's bounds, if its name does not say it."
    )
    build_info: Annotated[str, AfterValidator(_validate_metric_name)] | None = Field(
        None, description="The metric that has the server's software version in a label, such as shop_build_info."
    )
    version_label: Annotated[str, AfterValidator(_validate_label_name)] | None = Field(
        None,
        description="The label that holds the software version. With build_info it is a label of that metric and "
        "defaults to `version`; otherwise it is a label of the request counter.",
    )


class ServiceCounters(CountedRequests):
    """The request counters of one service's servers or clients, and the targets to read them from."""

    service: Public = Field(min_length=1, max_length=64)
    counted_by: TrafficSource = Field(
        "servers", description="Who counts the requests: the service's own servers, or the clients that call it."
    )
    source: Literal["page", "prometheus"] = Field(
        "page",
        description="With page, the targets are the servers' own metrics pages. With prometheus, the targets are "
        "Prometheus servers to query.",
    )
    targets: tuple[ScrapeTarget, ...] = ()
    past_seconds: float = Field(
        0.0, ge=0, description="How much to read from Prometheus of the time before counting began."
    )
    slow_ms: float | None = Field(None, gt=0, description="The service's `slow`, at which one latency bucket ends.")

    @model_validator(mode="after")
    def _check_failures(self) -> Self:
        check_failure_settings(self.total, self.bad, self.errors)
        return self


def check_failure_settings(total: str, bad: str | tuple[str, ...] | None, errors: str | None) -> None:
    """Raise ``ValueError`` unless the settings tell failures apart, and count each only once."""
    if not bad and not errors:
        raise ValueError("say which requests failed: by their labels in bad, or by a second counter in errors")
    if not errors:
        return
    if parse_selector(errors) == parse_selector(total):
        raise ValueError("errors is the same as total, so every request would count as failed")
    if bad and parse_selector(errors)[0] == parse_selector(total)[0]:
        raise ValueError(
            "errors names the counter of total, so its requests would count twice; make bad a list instead"
        )
