"""Define a status page, and decide which of its lines a message for customers concerns (pure).

A page lists services and parts of services, such as ``shop`` and ``api/acme``. The *main page* is ``/status``, and the
others come from ``status_pages``.
"""

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.part import Part, ServiceOrPart, parse_name, parse_part, parts_among

MAIN_PAGE = "/status"
"""The name of the main page. No configured page has a slash in its name."""


@dataclass(frozen=True, slots=True)
class ServiceGroup:
    """The services and parts under one heading, which is empty if the page has no headings."""

    heading: str
    services: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class StatusPage:
    """One status page. Only the main page may have no services, and it then shows all but the discovered ones."""

    name: str = MAIN_PAGE
    title: str = "Service status"
    groups: tuple[ServiceGroup, ...] = ()
    logo_file: Path | None = None
    url: str | None = None
    """The address of its own at which a proxy publishes it, without a final slash."""
    customer: str | None = None
    target: float | None = None
    ends_at: float | None = None
    """The customer whose page it is, and their contract's target and end. Only the running alarm engine fills them in."""

    @property
    def path(self) -> str:
        """Its path on the console."""
        return "/status" if self.name == MAIN_PAGE else f"/status/for/{self.name}"

    @property
    def services(self) -> tuple[str, ...]:
        """Its services and parts, in order."""
        return tuple(dict.fromkeys(name for group in self.groups for name in group.services))

    @property
    def shown(self) -> list[ServiceOrPart]:
        """Its ``services``, parsed."""
        return list(map(parse_name, self.services))

    @property
    def is_open(self) -> bool:
        """True if it needs no sign-in, even on a private console."""
        return bool(self.services)

    def url_at(self, base: str) -> str:
        """Return its address on a site that has the console's paths. ``base`` may be written with its ``/status``."""
        base = base.rstrip("/")
        if urlsplit(base).path.endswith("/status"):
            base = base.removesuffix("/status")
        return base + self.path

    def has_ended_by(self, at: float) -> bool:
        """Return whether its customer's contract is over at this time."""
        return self.ends_at is not None and self.ends_at <= at

    def concerned_by(self, addressed: Collection[str], inventory: Inventory) -> list[str]:
        """Return those of its services and parts that a message about the ``addressed`` ones concerns."""
        if not self.services:
            return [name for name in addressed if not parse_part(name) and inventory.is_public_by_default(name)]
        return [str(line) for line in self.shown if is_concerned(line, addressed)]


def is_concerned(line: ServiceOrPart, addressed: Collection[str]) -> bool:
    """Return whether a message concerns a service or part. One about a service is for all its parts, but not the reverse."""
    return str(line) in addressed or line.service in addressed


def parts_on(pages: Iterable[StatusPage]) -> set[Part]:
    """Return the parts that these pages show."""
    return {part for page in pages for part in parts_among(page.shown)}


def main_page(services: Iterable[str]) -> StatusPage:
    """Return the main page with these services."""
    names = tuple(services)
    return StatusPage(groups=(ServiceGroup("", names),) if names else ())
