"""Parse ``customers`` and ``supplier`` (pure). A CSV file of customers has become a mapping before it gets here."""

import datetime as dt
import unicodedata
from collections.abc import Collection, Mapping
from typing import Annotated, Any

from pydantic import AfterValidator, BeforeValidator, Field, ValidationInfo, field_validator

from cfa.config.destinations import check_mail_address
from cfa.config.supplier import Supplier
from fivenines.config.dates import check_year, parse_date
from fivenines.config.slas import SlaSettings
from fivenines_core.model.contracts import Customer
from fivenines_core.model.input_kinds import ListOf
from fivenines_core.model.part_name import counted_form
from fivenines_core.model.renames import Renames
from fivenines_core.model.settings import Frozen, NeededBy, Public
from fivenines_core.wire.part import parse_name, parts_among
from fivenines_core.wire.service_points import MAX_SERVICES

MAX_CUSTOMERS = 2000
MAX_NAME_LENGTH = 100


def _check_name(name: str) -> str:
    if not 0 < len(name) <= MAX_NAME_LENGTH or not name.isprintable() or name != name.strip():
        raise ValueError(f"write a name of up to {MAX_NAME_LENGTH} characters on one line, without blanks around it")
    return name


def _parse_day(value: object) -> dt.date:
    return check_year(parse_date(str(value)))


_Day = Annotated[dt.date, BeforeValidator(_parse_day, json_schema_input_type=str)]


class CustomerSettings(Frozen):
    """A customer with a contract (docs/reference/customers.md)."""

    title: Annotated[str, NeededBy.STATUS_PAGES] = Field(
        "", max_length=200, description="The name on the customer's page and reports. Defaults to the name."
    )
    sla: str = Field(description="The name of the customer's contract in `slas`.")
    services: Annotated[tuple[str, ...], Field(min_length=1, max_length=MAX_SERVICES), ListOf.NAMES] = Field(
        description="The services and parts that the contract covers, such as [api/acme, shop]."
    )
    to: Annotated[tuple[str, ...], Field(max_length=50), ListOf.RECIPIENTS, NeededBy.NOTIFICATIONS] = Field(
        (), description="The mail addresses that receive the customer's reports."
    )
    since: _Day | None = Field(None, description="The first day of the contract, such as 2026-11-01.")
    until: _Day | None = Field(None, description="The last day of the contract, such as 2027-10-31.")
    page: str | None = Field(None, description="The customer's entry in `status_pages`. By default, one is generated.")

    @field_validator("title")
    @classmethod
    def _on_one_line(cls, written: str) -> str:
        """Remove line breaks, because the title is also in the subjects of mails."""
        title = " ".join(written.split())
        if "Cc" in map(unicodedata.category, title):
            raise ValueError(f"{title!r} has a control character; type the title again")
        return title

    @field_validator("to")
    @classmethod
    def _check_addresses(cls, addresses: tuple[str, ...]) -> tuple[str, ...]:
        for address in addresses:
            check_mail_address(address, example="it@acme.example")
        return tuple(dict.fromkeys(addresses))

    @field_validator("until")
    @classmethod
    def _not_before_since(cls, until: dt.date | None, info: ValidationInfo) -> dt.date | None:
        since = info.data.get("since")
        if since and until and until < since:
            raise ValueError(f"the contract's last day, {until}, is before its first, {since}; correct one of them")
        return until

    def sla_among(self, names: Collection[str]) -> str | None:
        """Return the name of its SLA, which it may have written in another case, or None if there is no such SLA."""
        if self.sla in names:
            return self.sla
        matches = [name for name in names if name.casefold().split() == self.sla.casefold().split()]
        return matches[0] if len(matches) == 1 else None


def build_customers(
    written: Mapping[str, CustomerSettings], slas: Mapping[str, SlaSettings], renames: Renames
) -> tuple[Customer, ...]:
    """Return the customers with their contracts, and with the current names of their services."""
    contracts = {name: settings.sla(name) for name, settings in slas.items()}
    customers = []
    for name, settings in written.items():
        sla = settings.sla_among(contracts)
        if sla is None:
            continue  # customer_problems reports it
        services = (renames.name(counted_form(service)) for service in settings.services)
        customer = Customer(
            name=name,
            title=settings.title or name,
            sla=contracts[sla],
            services=tuple(dict.fromkeys(services)),
            to=settings.to,
            since=settings.since,
            until=settings.until,
            page=settings.page,
        )
        customers.append(customer)
    return tuple(customers)


def names_of(customers: Mapping[str, CustomerSettings | Customer]) -> list[str]:
    """Return every name by which a customer could be recognised."""
    names = []
    for name, customer in customers.items():
        parts = parts_among(map(parse_name, customer.services))
        names += [name, customer.title, *(part.name for part in parts)]
    return names


def _require_keys(value: Any) -> Any:
    if isinstance(value, str | list):
        example = "acme: {sla: standard, services: [api/acme]}"
        raise ValueError(f"name one CSV file, or write each customer with its settings, such as {example}")  # noqa: TRY004
    return value


def _expand_supplier(value: Any) -> Any:
    return {"name": value} if isinstance(value, str) else value


Customers = Annotated[
    dict[Annotated[str, AfterValidator(_check_name)], Annotated[CustomerSettings, BeforeValidator(_require_keys)]],
    Field(max_length=MAX_CUSTOMERS),
    BeforeValidator(_require_keys, json_schema_input_type=str | dict[str, CustomerSettings]),
]
ShortSupplier = Annotated[Supplier, BeforeValidator(_expand_supplier, json_schema_input_type=Public | Supplier)]
