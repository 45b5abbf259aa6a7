"""Parse ``status_pages``, and check the services and parts that they name (pure)."""

import re
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Annotated, Any, NamedTuple

from pydantic import AfterValidator, BeforeValidator, Discriminator, Field, Tag

from collector.ingest.shape import TEXT_LENGTH_MAX
from fivenines.config.misfits import unknown_service
from fivenines.config.status_url import PageUrl
from fivenines_core.io.yaml_node import KeyPath
from fivenines_core.model.input_kinds import ListOf
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.name_lists import unknown_name_remedy
from fivenines_core.model.part_name import counted_form, typed_name
from fivenines_core.model.renames import Renames
from fivenines_core.model.resources import owner_of
from fivenines_core.model.settings import File, Frozen, Holds, NeededBy, Public
from fivenines_core.model.status_page import ServiceGroup, StatusPage
from fivenines_core.wire.part import WholeService, parse_part
from fivenines_core.wire.service_points import MAX_SERVICES
from fivenines_core.wire.traffic import OTHER

_NO_HEADING = ""
_NO_GROUPS = (
    "this list takes no group, because a service that is moved into it would be shown to its readers unnoticed; "
    "name each service"
)


def _check_name(name: str) -> str:
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]{0,99}", name):
        raise ValueError(
            "a page's name is part of its address; write up to 100 letters (A-Z, a-z), digits and . _ -, "
            "beginning with a letter or digit, and put the customer's name into title"
        )
    return name


def _on_one_line(title: str) -> str:
    """Remove line breaks, because the title is also in the subjects of mails."""
    if not title.strip():
        raise ValueError("it is empty; write a title such as Status for Acme, or remove it")
    return " ".join(title.split())


def _form_of(value: Any) -> str:
    return "with headings" if isinstance(value, dict) else "without headings"


_PageName = Annotated[str, AfterValidator(_check_name)]
_Names = Annotated[tuple[str, ...], Field(min_length=1), ListOf.NAMES]
_Headings = Annotated[dict[str, _Names], Field(min_length=1), Tag("with headings")]
_Entry = Annotated[Annotated[str, Tag("without headings")] | _Headings, Discriminator(_form_of)]
_Entries = Annotated[
    tuple[_Entry, ...],
    Field(min_length=1),
    ListOf.NAMES,
    Tag("without headings"),
]


class WrittenName(NamedTuple):
    """A service or part as a page lists it. ``place`` has its keys within the page's settings."""

    name: str
    heading: str
    place: KeyPath


class PageSettings(Frozen):
    """A status page for one customer (docs/guide/status-page.md)."""

    title: Annotated[Public, AfterValidator(_on_one_line), NeededBy.STATUS_PAGES] = Field(
        "Service status", description="The heading of the page."
    )
    logo_file: Annotated[Path, File.LOGO, NeededBy.CONSOLE] | None = Field(
        None, description="A logo: a PNG, JPEG, WebP or SVG file of up to 1 MB."
    )
    url: Annotated[PageUrl | None, NeededBy.STATUS_PAGES] = Field(
        None, description="The page's own address, if a proxy publishes it at one, such as https://status.acme.example."
    )
    services: Annotated[_Entries | _Headings, Discriminator(_form_of), Holds.PUBLIC] = Field(
        description="The services and parts that the page shows, such as [api/acme, shop], or such a list under each "
        "heading."
    )

    def written_names(self) -> Iterator[WrittenName]:
        """Yield its services and parts in the order of the file."""
        if isinstance(self.services, dict):
            yield from _under_headings(self.services, ("services",))
            return
        for index, entry in enumerate(self.services):
            if isinstance(entry, dict):
                yield from _under_headings(entry, ("services", index))
            else:
                yield WrittenName(entry, _NO_HEADING, ("services", index))

    def page(self, name: str, renames: Renames) -> StatusPage:
        """Return the page, with the current names of its services."""
        by_heading: dict[str, list[str]] = {}
        for written in self.written_names():
            names = by_heading.setdefault(written.heading, [])
            current = renames.name(counted_form(written.name))
            if current not in names:
                names.append(current)
        groups = tuple(ServiceGroup(heading, tuple(names)) for heading, names in by_heading.items())
        return StatusPage(name=name, title=self.title, groups=groups, logo_file=self.logo_file, url=self.url)


def _require_keys(value: Any) -> Any:
    """Show the whole form to someone who wrote a list of pages, or a page's services right after its name."""
    if isinstance(value, str | list):
        raise ValueError("write each page as a name with its settings, such as acme-7f3k: {services: [api/acme]}")  # noqa: TRY004
    return value


_Page = Annotated[PageSettings, BeforeValidator(_require_keys)]
StatusPages = Annotated[dict[_PageName, _Page], BeforeValidator(_require_keys)]


def _under_headings(headings: Mapping[str, Iterable[str]], place: KeyPath) -> Iterator[WrittenName]:
    for heading, names in headings.items():
        for index, name in enumerate(names):
            yield WrittenName(name, heading, (*place, heading, index))


def page_problems(pages: Mapping[str, PageSettings], inventory: Inventory) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place and the message for each name that a page cannot show."""
    for page, settings in pages.items():
        place = ("status_pages", page)
        if len({written.name for written in settings.written_names()}) > MAX_SERVICES:
            yield (*place, "services"), f"a page shows up to {MAX_SERVICES} services; divide them among several pages"
        for written in settings.written_names():
            if problem := name_problem(inventory.renames.name(written.name), inventory):
                # {group: TITLE} is read as the heading "group", above a service that does not exist.
                is_meant_as_group = written.heading == "group"
                yield (*place, *written.place), _NO_GROUPS if is_meant_as_group else problem


def with_reason_against_groups(error: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return one of pydantic's errors, reworded if it is about ``{group: TITLE}`` in a customer's or report's services."""
    match error:
        case {"loc": ("customers" | "report", *keys), "input": {"group": _}} if "services" in keys:
            return {**error, "type": "value_error", "ctx": {"error": _NO_GROUPS}}
    return error


def page_warnings(pages: Mapping[str, PageSettings], inventory: Inventory) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place and the message for each part that will probably never have a request."""
    for page, settings in pages.items():
        for written in settings.written_names():
            if doubt := part_doubt(written.name, inventory):
                yield ("status_pages", page, *written.place), doubt


def part_doubt(name: str, inventory: Inventory) -> str | None:
    """Say why this part will probably never have a request, or return None."""
    written = parse_part(name)
    if written is None:
        return None
    part = written.name
    if part != part.strip():
        return f"this is read as the part {part!r}; remove the blank"
    if "*" in part:
        return f"* is not expanded, so this is read as the one part {part!r}; name each part, or the service alone"
    further_words = re.split(r"[,;\s]+", part)[1:]
    if any(owner_of(word) in inventory.services for word in further_words):
        return f"this is read as the one part {part!r}; for several names, write a list: [first, second]"
    return None


def name_problem(name: str, inventory: Inventory) -> str | None:
    """Say why a customer cannot be shown this service or part, or return None."""
    service = owner_of(name)
    if service not in inventory.services:
        if name in inventory.groups():
            return f"'{name}' is a group, not a service; name each of its services"
        return unknown_service(service or name, inventory) + _part_hint(name, inventory)
    part = typed_name(name)
    if isinstance(part, WholeService):
        return None
    if not any(inventory.services[service].part_labels.values()):
        return f"{service} has no parts; set part under its counters or its clients, or write {service} alone"
    if not part.name:
        return f"name a part after the slash, such as {service}/acme, or write {service} alone"
    counted = str(part)
    if len(counted) > TEXT_LENGTH_MAX or not counted.isprintable():
        return f"this part cannot be counted by name; write up to {TEXT_LENGTH_MAX} printable characters on one line"
    if part.name == OTHER:
        return f"{name} is the sum of all requests that belong to no named part; name one customer's part"
    return None


def _part_hint(name: str, inventory: Inventory) -> str:
    """Return the end of a message about an unknown name, which may be a tenant's or route's without its service."""
    with_parts = [service.name for service in inventory.services.values() if any(service.part_labels.values())]
    part = name.removeprefix("/")
    if not with_parts or not part or "/" in part or unknown_name_remedy(name):
        return ""
    return f" (a part is written after its service: {with_parts[0]}/{part})"
