"""Parse ``status_pages``, and check the services and parts that they name (pure)."""

import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Annotated, Any

from pydantic import AfterValidator, BaseModel, BeforeValidator, ConfigDict, Discriminator, Field, Tag

from fivenines.config.misfits import unknown_service
from fivenines_core.io.yaml_node import KeyPath
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.part_name import counted_form
from fivenines_core.model.renames import Renames
from fivenines_core.model.settings import File, Public
from fivenines_core.model.status_page import ServiceGroup, StatusPage, is_part
from fivenines_core.model.subject import owner_of, part_of
from fivenines_core.wire.service_points import MAX_SERVICES
from fivenines_core.wire.traffic import OTHER


def _check_name(name: str) -> str:
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]{0,99}", name):
        raise ValueError("a page's name is part of its address; use up to 100 letters, digits, '.', '_' and '-'")
    return name


def _accept_one(value: Any) -> Any:
    return [value] if isinstance(value, str) else value


PageName = Annotated[str, AfterValidator(_check_name)]
_Names = Annotated[
    tuple[Public, ...], Field(min_length=1), BeforeValidator(_accept_one, json_schema_input_type=Public | list[Public])
]


class PageSettings(BaseModel):
    """A status page for one customer (docs/guide/customers.md)."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    title: Public = Field("Service status", description="The heading of the page.")
    logo_file: Annotated[Path, File.LOGO] | None = Field(
        None, description="A logo: a PNG, JPEG, WebP or SVG file of up to 1 MB."
    )
    services: Annotated[
        Annotated[_Names, Tag("list")] | Annotated[dict[str, _Names], Field(min_length=1), Tag("headings")],
        Discriminator(lambda value: "headings" if isinstance(value, dict) else "list"),
    ] = Field(
        description="The services and parts that the page shows, such as [api/acme, shop], or such a list under each "
        "heading."
    )

    @property
    def by_heading(self) -> dict[str, tuple[str, ...]]:
        """The names as they are written. A plain list has the empty heading."""
        return self.services if isinstance(self.services, dict) else {"": self.services}

    def page(self, name: str, renames: Renames) -> StatusPage:
        """Return the page, with the current names of its services."""
        groups = []
        for heading, written in self.by_heading.items():
            names = dict.fromkeys(renames.name(counted_form(each)) for each in written)
            groups.append(ServiceGroup(heading, tuple(names)))
        return StatusPage(name=name, title=self.title, groups=tuple(groups), logo_file=self.logo_file)


def page_problems(pages: Mapping[str, PageSettings], inventory: Inventory) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place and the message for each name that a page cannot show."""
    for page, settings in pages.items():
        place = ("status_pages", page, "services")
        if sum(map(len, settings.by_heading.values())) > MAX_SERVICES:
            yield place, f"a page shows up to {MAX_SERVICES} services; divide them among several pages"
        for heading, names in settings.by_heading.items():
            under_heading = (*place, heading) if heading else place
            for index, name in enumerate(names):
                if problem := name_problem(inventory.renames.name(name), inventory):
                    yield (*under_heading, index), problem


def name_problem(name: str, inventory: Inventory) -> str | None:
    """Say why a customer cannot be shown this service or part, or return None."""
    service = owner_of(name)
    if service not in inventory.services:
        return unknown_service(service, inventory)
    if not is_part(name):
        return None
    if not any(inventory.services[service].part_labels.values()):
        return f"{service} has no parts; set part under its counters or its clients, or write {service} alone"
    if not part_of(name):
        return f"name a part after the slash, such as {service}/acme, or write {service} alone"
    if part_of(name) == OTHER:
        return f"{name} is the sum of all requests that belong to no named part; name one customer's part"
    return None
