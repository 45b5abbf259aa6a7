"""The settings that all entries of ``canary.checks`` share. Each kind adds its own in ``canary/kinds/``."""

import ipaddress
import re
from abc import abstractmethod
from typing import Annotated, Literal, Self

from pydantic import AfterValidator, Field, model_validator

from canary.config.connection import IpSettings
from canary.config.json_path import parse_path
from canary.config.locations import LocationChoice
from canary.config.names import format_address, host_and_port, is_address
from fivenines_core.model.input_kinds import ListOf
from fivenines_core.model.setting_rules import validate_pattern
from fivenines_core.model.settings import Holds, Inherited, NeededBy, Public


def _validate_pattern(text: str) -> str:
    if "\b" in text:
        raise ValueError(
            r"in double quotes, YAML reads \b as a backspace; write single quotes, or \x08 for a backspace"
        )
    return validate_pattern(text)


def _validate_json_path(text: str) -> str:
    parse_path(text)
    return text


def _normalize_address(text: str) -> str:
    try:
        host, port = host_and_port(text, 0)
        ip = str(ipaddress.ip_address(host))
    except ValueError as error:
        raise ValueError(f"not an IP address: {text}; write 10.0.1.5, 10.0.1.5:8000 or '[::1]:8000'") from error
    return format_address(ip, port) if port else ip


def _normalize_header_name(text: str) -> str:
    name = text.strip().removesuffix(":")
    if not re.fullmatch(r"[A-Za-z0-9!#$%&'*+.^_`|~-]+", name):
        raise ValueError(f"write the header's name alone, such as X-Version, not {text!r}")
    return name.lower()


HeaderName = Annotated[str, AfterValidator(_normalize_header_name)]
Pattern = Annotated[str, AfterValidator(_validate_pattern)]
JsonPath = Annotated[str, AfterValidator(_validate_json_path)]
Address = Annotated[str, AfterValidator(_normalize_address)]


class Check(LocationChoice):
    """Settings common to all kinds of check."""

    name: Annotated[Public, NeededBy.INVENTORY] = Field(
        min_length=1,
        max_length=64,
        pattern=r"^[A-Za-z0-9][A-Za-z0-9._-]*$",
        description="The name of the check, which must be unique.",
    )
    service: Annotated[Public | None, NeededBy.INVENTORY] = Field(
        None, max_length=64, description="The service that this check belongs to. Defaults to the check's name."
    )
    cadence_seconds: Annotated[float | None, NeededBy.INVENTORY, Inherited.IF_EMPTY] = Field(
        None, gt=0, description="The time between probes. Defaults to canary.cadence_seconds."
    )
    deadline_seconds: Annotated[float | None, NeededBy.INVENTORY, Inherited.IF_EMPTY] = Field(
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
    def url_path(self) -> str | None:
        """The path that each probe requests, or None unless the check is a single HTTP request."""
        return None

    @property
    def target(self) -> str:
        """The probed target, without secrets, for the terminal."""
        return self.request_summary


class AddressedCheck(IpSettings, Check):
    """A check of a target that may have several addresses."""

    addresses: Annotated[tuple[Address, ...], ListOf.WORDS, Holds.PUBLIC, NeededBy.INVENTORY, Inherited.IF_EMPTY] = (
        Field(
            (), description="The addresses (IP or IP:port) to probe in rotation. If empty, the host name is resolved."
        )
    )

    @property
    def address_count(self) -> int:
        """The number of configured addresses, or 1 if there are none."""
        return len(self.addresses) or 1

    @property
    @abstractmethod
    def host_and_port(self) -> tuple[str, int]:
        """The host name and port of the target."""

    @model_validator(mode="after")
    def _check_ip_version(self) -> Self:
        if self.ip in (4, 6):
            for host in [host_and_port(address, 0)[0] for address in self.addresses] or [self.host_and_port[0]]:
                if is_address(host) and ipaddress.ip_address(host).version != self.ip:
                    raise ValueError(f"{host} is not an IPv{self.ip} address; remove ip, or change the address")
        return self
