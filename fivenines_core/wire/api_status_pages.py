"""The status pages as operators see them in ``/v1/status-pages`` (pure)."""

import msgspec


class PageLink(msgspec.Struct, frozen=True, kw_only=True):
    """A status page. ``path`` is its place on the console, and ``url`` its address for customers.

    ``services`` is empty if it shows all. ``idle_parts`` have had no request in 90 days, and may be misspelt.
    ``customer`` is the name of the customer whose page it is.
    """

    name: str
    title: str
    path: str
    url: str
    services: tuple[str, ...] = ()
    idle_parts: tuple[str, ...] = ()
    customer: str | None = None


class PageList(msgspec.Struct, frozen=True, kw_only=True):
    """Status pages, the main one first."""

    pages: tuple[PageLink, ...] = ()


class Addressee(msgspec.Struct, frozen=True, kw_only=True):
    """A service, a part or ``/status``, to which an update can be addressed, and the names of its pages.

    ``has_failed`` is true for a part whose own requests have failed in the incident.
    """

    name: str
    pages: tuple[str, ...] = ()
    has_failed: bool = False


class UpdatePreview(PageList, frozen=True, kw_only=True):
    """The pages that would show an update.

    ``must_choose`` is true if the incident may concern only some customers. The request's ``to`` must then name some of
    the ``choices``; without it, no page shows the update.
    """

    must_choose: bool = False
    choices: tuple[Addressee, ...] = ()
