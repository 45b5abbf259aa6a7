"""The state of fivenines itself, and of silences and maintenance windows (pure)."""

import msgspec

from fivenines_core.model.reasons import phrase_of
from fivenines_core.wire.notice import Notice


class UntrustedHost(msgspec.Struct, frozen=True, kw_only=True):
    """A canary host that is unfit to measure. Its results are stored but not used."""

    host: str
    zone: str = ""
    since: float | None = None
    reasons: list[str] = []


class Target(msgspec.Struct, frozen=True, kw_only=True):
    """A scraped server, and whether its last scrape succeeded."""

    target: str
    zone: str = ""
    role: str = ""
    up: bool = False
    at: float | None = None
    detail: str = ""
    """The reason that it is down, as a code such as ``connect_refused``."""

    @property
    def description(self) -> str:
        """The target's name, with the reason if it is down."""
        return f"{self.target} ({phrase_of(self.detail)})" if self.detail else self.target


class Feed(msgspec.Struct, frozen=True, kw_only=True):
    """A collector, and whether the alarm engine can read its feed of results."""

    url: str
    ok: bool = False
    since: float | None = None
    error: str | None = None


class Span(msgspec.Struct, frozen=True, kw_only=True):
    """One occurrence of a maintenance window."""

    starts_at: float
    ends_at: float


class Mute(msgspec.Struct, frozen=True, kw_only=True):
    """A silence or a maintenance window. ``next`` is the current occurrence, or else the upcoming one."""

    id: str
    kind: str = "silence"
    scope: dict[str, str] = {}
    operations: list[str] = []
    severity: str = "page"
    starts_at: float = 0.0
    ends_at: float = 0.0
    author: str = ""
    comment: str = ""
    public_message: str | None = None
    exclusion: int | None = None
    exclude: bool = False
    repeat: str | None = None
    time_zone: str | None = None
    next: Span | None = None
    in_force: bool = True

    @property
    def span(self) -> Span:
        """The occurrence to show."""
        return self.next or Span(starts_at=self.starts_at, ends_at=self.ends_at)


class Mutes(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/maintenance`` and ``GET /v1/silences``."""

    maintenance: list[Mute] = []
    silences: list[Mute] = []
    notices: list[Notice] = []


class Canaries(msgspec.Struct, frozen=True, kw_only=True):
    """The number of canary hosts that are reporting (``heard``), out of those ``known``."""

    heard: int = 0
    known: int = 0


class Destination(msgspec.Struct, frozen=True, kw_only=True):
    """A destination for notifications, and whether it is failing."""

    name: str
    broken: bool = False
    last_error: str | None = None


class EnginePair(msgspec.Struct, frozen=True, kw_only=True):
    """An active/standby pair of alarm engines: ``name`` is this engine and ``holder`` the active one."""

    name: str
    holder: str | None = None
    peer_console: str | None = None


class Delivery(msgspec.Struct, frozen=True, kw_only=True):
    """The state of the destinations."""

    destinations: list[Destination] = []
    pair: EnginePair | None = None


class Monitoring(msgspec.Struct, frozen=True, kw_only=True):
    """The state of fivenines itself."""

    ready: bool = False
    reason: str | None = None
    data_age_seconds: float | None = None
    canaries: Canaries = Canaries()
    feed_error: str | None = None
    services_not_followed: int = 0
    targets_down: list[Target] = []
    recused: list[UntrustedHost] = []
    mutes: list[Mute] = []
    feeds: list[Feed] = []
    delivery: Delivery = Delivery()
    destination_titles: dict[str, str] = {}

    def title_of(self, destination: str) -> str:
        """Return a destination as people read it."""
        return self.destination_titles.get(destination, destination)
