"""Settings for the servers whose request counters the collector scrapes.

These are either servers and clients of the user's own services, or the routers and storage nodes of the bundled store
(the demo database).
"""

import zlib
from typing import Annotated, Literal, Self

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, model_validator

from collector.config.scrape_access import ScrapeAccess
from collector.config.selector import parse_matchers, parse_selector
from fivenines_core.model.settings import Public, Url
from fivenines_core.wire.traffic import DEFAULT_PARTS_MAX, HIGHEST_PARTS_MAX, TrafficSource


def _validate_selector(text: str) -> str:
    parse_selector(text)
    return text


def _validate_matchers(text: str) -> str:
    if not parse_matchers(text):
        raise ValueError('say which requests are meant, such as code=~"5.."')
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
Matching = Annotated[str, AfterValidator(_validate_matchers)]


class ScrapeTarget(BaseModel):
    """One server's ``/metrics`` page; its series are labelled with ``name`` and ``zone``."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    name: Public
    zone: Public
    role: str = Field(
        description="The kind of server: router or node for the bundled demo database, or server or client for your "
        "own service."
    )
    url: Url
    access: ScrapeAccess | None = Field(None, description="The login, headers and TLS settings, if any are needed.")


class ScrapeShare(BaseModel):
    """This collector's part of a scrape list that several collectors share; each server belongs to exactly one."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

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


class CountedRequests(BaseModel):
    """The counter of a service's requests, and the meaning of its labels."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    total: Selector = Field(
        description='the counter of all requests, such as shop_requests_total or shop_requests_total{method!="OPTIONS"}'
    )
    bad: Matching = Field(description='the labels of requests that the service failed, such as code=~"5.."')
    excluded: Matching | None = Field(
        None, description='the labels of requests that are neither good nor bad, such as code=~"4.."'
    )
    part: Annotated[str, AfterValidator(_validate_label_name)] | None = Field(
        None,
        description="The label that divides the service into parts, such as route. If unset, the service is "
        "counted as a whole.",
    )
    parts_max: int = Field(
        DEFAULT_PARTS_MAX,
        ge=1,
        le=HIGHEST_PARTS_MAX,
        description="How many parts are counted by name. Any further ones are counted together as `other`.",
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
    asked: tuple[str, ...] = Field((), description="Has no effect: the parts that checks probe are counted too.")
