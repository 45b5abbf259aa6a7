"""Say where a problem is: in a service, at a check or an address, in a zone, and so on (pure)."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

from fivenines_core.wire.marks import ScopeMapping


@dataclass(frozen=True)
class _Field:
    """A field of a scope. It is empty if the scope does not name such a thing."""

    stored_name: str

    def __get__(self, scope: Scope, _owner: type) -> str:
        return scope.get(self.stored_name, "")


_MANY_FAIL = "tables"
"""The key of an entry that names nothing. It only says that many database tables fail."""


class Scope(dict[str, str]):
    """The place of a problem, such as ``Scope(zone="az1", service="shop")`` (``docs/reference/scope.md``).

    Code reads the fields. The mapping holds those that are set, in the given order and under their stored names. People
    write these names in silences and routes, and read them in ids, labels and JSON.
    """

    __slots__ = ()

    region = _Field("region")
    zone = _Field("zone")
    """The zone in which the failing servers run."""
    location = _Field("observer_zone")
    """The place from which the canaries fail to reach something."""
    service = _Field("service")
    resource = _Field("table")
    """A part such as ``api/acme``, or a database table. In a silence or a route, it may also be a service."""
    check = _Field("endpoint")
    address = _Field("router")
    version = _Field("version")

    # The scopes of incidents about fivenines itself.
    internal_problem = _Field("trouble")
    destination = _Field("destination")
    task = _Field("task")
    fire_drill = _Field("fire_drill")
    drafts = _Field("drafts")

    def __init__(self, stored: Mapping[str, str] | Iterable[tuple[str, str]] = (), /, **fields: str) -> None:
        """Take the entries of a stored scope, if there is one, and then set the ``fields``."""
        super().__init__(stored)
        for name, value in fields.items():
            self[vars(Scope)[name].stored_name] = value

    @property
    def is_internal(self) -> bool:
        """True if the problem is one of fivenines itself."""
        return any((self.internal_problem, self.destination, self.task, self.fire_drill, self.drafts))

    def only_names(self) -> Scope:
        """Return the entries that name something, and can therefore be matched by a pattern."""
        return Scope((key, name) for key, name in self.items() if key != _MANY_FAIL)

    def within(self, **fields: str) -> Scope:
        """Return this scope with those of the enclosing ``fields`` that it lacks. They come first."""
        return Scope(Scope(**fields) | self)


# msgspec decodes no subclass of dict. So to it, a record's scope is a plain one, and the record makes a Scope of that.
if TYPE_CHECKING:
    StoredScope = Scope
else:
    StoredScope = ScopeMapping
