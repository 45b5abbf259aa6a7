"""The result of reading another tool's files: entries, destinations and remarks on them (pure).

Settings are held as they are written in ``fivenines.yaml``, so ``${NAME}`` in a text is a variable.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, Literal

from fivenines_core.io.yaml_node import Node

Status = Literal["same", "changed", "left out"]
Settings = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Secret:
    """The value of a ``*_file`` setting whose file has yet to be written. ``name`` suggests the file's name."""

    name: str
    value: str = field(repr=False)

    def __post_init__(self) -> None:
        """Refuse what fivenines would refuse in the file, because it would then not start at all."""
        text = self.value.strip()
        is_pem = "-----BEGIN " in text
        if not text or not (text.isprintable() or is_pem):
            raise ValueError("one of its secrets is empty, or has several lines or invisible characters")


@dataclass(slots=True, eq=False)
class Item:
    """A check or destination of the source, which is the ``tool`` that is imported from.

    ``origin`` is its place in that tool's files. ``changes`` are differences in what is sent or in what counts as
    healthy. ``notes`` are worth knowing, but change neither. ``omission`` is the reason why it is left out, if it is.
    """

    tool: str
    name: str
    origin: str
    changes: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    omission: str | None = None

    @property
    def status(self) -> Status:
        """The verdict on the translation."""
        if self.omission:
            return "left out"
        return "changed" if self.changes else "same"

    @property
    def reasons(self) -> list[str]:
        """The reasons for a status other than ``same``."""
        return [self.omission] if self.omission else list(dict.fromkeys(self.changes))

    @contextmanager
    def translating(self) -> Iterator[None]:
        """Leave the item out if the block fails, so that one bad item does not stop the others."""
        try:
            yield
        except Exception as error:  # noqa: BLE001 -- another tool's file can hold anything
            self.omission = omission_reason(error)


def omission_reason(error: Exception) -> str:
    """Say why an item is left out. An unforeseen error is only named, because its text may quote a secret."""
    if isinstance(error, ValueError):
        return str(error)
    if isinstance(error, re.error):
        return f"it has an invalid pattern: {error}"
    return f"it has a value that the import cannot read ({type(error).__name__})"


@dataclass(slots=True, eq=False)
class Destination(Item):
    """A notification channel. ``notify`` is its entry in a ``notify`` list."""

    notify: Settings = field(default_factory=dict)


@dataclass(slots=True, eq=False)
class Entry(Item):
    """One check of the source. It becomes a service of its own, because the source alerts on it by itself."""

    service: str = ""
    settings: Settings = field(default_factory=dict)
    """The settings of the service, such as ``every``."""
    checks: list[Settings] = field(default_factory=list)
    destinations: list[Destination] = field(default_factory=list)
    present: bool = False
    """True if the file has this service already."""
    has_alerted: bool = True
    """False only if the source is known to tell nobody of its failures."""
    needs: list[Entry] = field(default_factory=list)


@dataclass(slots=True, eq=False)
class Page(Item):
    """A status page. ``name`` is the end of its address, and ``sections`` has its entries by heading."""

    title: str = ""
    sections: dict[str, list[Entry]] = field(default_factory=dict)


@dataclass(slots=True)
class Findings:
    """Everything that was read. ``notes`` concern a whole setup; ``problems`` are files that could not be read."""

    entries: list[Entry] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)
    pages: list[Page] = field(default_factory=list)
    status_title: str = ""
    """The title of the main status page, if the source has one."""
    discover: list[Settings] = field(default_factory=list)
    """For each thing that makes checks from a cluster's objects, an entry of ``discover`` without its domains."""
    domains: list[str] = field(default_factory=list)
    """The domains of the cluster's hosts, as far as the files show them."""

    def set_status_title(self, title: Node) -> None:
        """Take the title of the main status page. There is only one such page, so a second title gets a note."""
        if isinstance(title.value, str) and self.status_title in ("", title.value):
            self.status_title = title.value
        else:
            self.notes.append(f"{title.file}:{title.line}: this title of a status page is not imported")

    @property
    def destinations(self) -> list[Destination]:
        """The destinations that the entries use, each once."""
        return list(dict.fromkeys(destination for entry in self.entries for destination in entry.destinations))
