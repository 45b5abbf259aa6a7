"""A notice for the status page, as operators see it in ``/v1/notices`` (pure)."""

import msgspec


class Notice(msgspec.Struct, frozen=True, kw_only=True):
    """A message to customers that belongs to no incident. Without ``services`` it is for the whole page."""

    id: str
    text: str
    services: tuple[str, ...] = ()
    author: str
    posted_at: float
    ended_at: float | None = None
