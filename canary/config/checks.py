"""The settings that all entries of ``canary.checks`` share. Each kind adds its own in ``canary/kinds/``."""

import ipaddress
import re
from abc import abstractmethod
from typing import Annotated, Literal

from pydantic import AfterValidator, BaseModel, ConfigDict, Field

from canary.config.json_path import parse_path


def _validate_pattern(text: str) -> str:
    try:
        re.compile(text)
    except re.error as error:
        raise ValueError(f"not a regular expression: {error}") from error
    return text


def _validate_json_path(text: str) -> str:
    parse_path(text)
    return text


def _validate_one_line(text: str) -> str:
    if not text.isprintable():
        raise ValueError("line breaks and control characters do not belong here")
    return text


def _normalize_address(text: str) -> str:
    try:
        return str(ipaddress.ip_address(text.strip("[]")))
    except ValueError as error:
        raise ValueError(f"not an IP address: {text} (the port is the check's own)") from error


def _normalize_header_name(text: str) -> str:
    name = text.strip().removesuffix(":")
    if not re.fullmatch(r"[A-Za-z0-9!#$%&'*+.^_`|~-]+", name):
        raise ValueError(f"write the header's name alone, such as X-Version, not {text!r}")
    return name.lower()


HeaderName = Annotated[str, AfterValidator(_normalize_header_name)]
Pattern = Annotated[str, AfterValidator(_validate_pattern)]
Line = Annotated[str, AfterValidator(_validate_one_line)]
JsonPath = Annotated[str, AfterValidator(_validate_json_path)]
Address = Annotated[str, AfterValidator(_normalize_address)]


class Check(BaseModel):
    """Settings common to all kinds of check."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    name: str = Field(
        min_length=1,
        max_length=64,
        pattern=r"^[A-Za-z0-9][A-Za-z0-9._-]*$",
        description="The name of the check, which must be unique.",
    )
    service: str | None = Field(
        None, max_length=64, description="The service that this check belongs to. Defaults to the check's name."
    )
    cadence_seconds: float | None = Field(
        None, gt=0, description="The time between probes. Defaults to canary.cadence_seconds."
    )
    deadline_seconds: float | None = Field(
        None, gt=0, description="The timeout of one attempt. Defaults to canary.deadline_seconds."
    )
    retries: int | None = Field(
        None,
        ge=0,
        description="The maximum number of extra requests, such as retries after a failure, for each planned "
        "probe. If unset, a check that may write gets 2, and other checks are bounded only by the "
        "rate limit on extra requests.",
    )

    @property
    def may_write(self) -> bool:
        """True if a probe may change something, so that it must not be repeated freely."""
        return False

    @property
    def connection(self) -> Literal["fresh", "pooled"]:
        """The connection type: ``fresh`` unless a subclass overrides it."""
        return "fresh"

    @property
    def address_count(self) -> int:
        """The number of addresses probed in rotation, each at the check's cadence."""
        return 1

    @property
    def request_summary(self) -> str:
        """A short description of the request, for messages."""
        return self.name

    @property
    def target(self) -> str:
        """What is probed, without secrets, for the terminal."""
        return self.request_summary


class AddressedCheck(Check):
    """A check of a target that may have several addresses."""

    addresses: tuple[Address, ...] = Field(
        (), description="The IP addresses to probe in rotation. If empty, the host name is resolved."
    )

    @property
    def address_count(self) -> int:
        """The number of configured addresses, or 1 if there are none."""
        return len(self.addresses) or 1

    @property
    @abstractmethod
    def host_and_port(self) -> tuple[str, int]:
        """The host name and port of the target."""
