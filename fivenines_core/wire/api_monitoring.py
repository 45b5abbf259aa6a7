"""The state of fivenines itself, and of silences and maintenance windows (pure)."""

from typing import Any

import msgspec

from fivenines_core.wire.notice import Notice


class UntrustedHost(msgspec.Struct, frozen=True, kw_only=True):
    """A canary host that is unfit to measure. Its results are stored but not used."""

    host: str
    zone: str = ""
    since: float | None = None
    reasons: list[str] = []


class Target(msgspec.Struct, frozen=True, kw_only=True):
    """A scraped server. If it is not ``up``, ``detail`` has the reason, as a code such as ``connect_refused``."""

    target: str
    zone: str = ""
    role: str = ""
    up: bool = False
    at: float | None = None
    detail: str = ""


class FeedState(msgspec.Struct, frozen=True, kw_only=True):
    """A collector, and whether the alarm engine can read its results. ``since`` is null before the first try."""

    url: str
    ok: bool = False
    since: float | None = None
    error: str | None = None


class Span(msgspec.Struct, frozen=True, kw_only=True):
    """One occurrence of a maintenance window."""

    starts_at: float
    ends_at: float


class EndedOccurrence(msgspec.Struct, frozen=True, kw_only=True):
    """An occurrence of a repeating window that was ended early, or cancelled before its start."""

    starts_at: float
    ended_at: float


class MuteSettings(msgspec.Struct, frozen=True, kw_only=True):
    """A silence or a maintenance window.

    For a repeating window, ``starts_at`` and ``ends_at`` are those of its first occurrence. In the ``mutes`` of the
    engine's status, they are those of the current occurrence instead. ``exclude`` takes the window's downtime out of
    the figures, and ``needs`` maps dependent services to what they need.

    If it was added with ``team`` or ``group``, ``teams`` or ``groups`` has the present services of each, which ``scope``
    lists too. ``revision`` counts how often they have changed, or an occurrence was ended.
    """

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
    expired_at: float | None = None
    expired_by: str | None = None
    needs: dict[str, list[str]] = {}
    teams: dict[str, list[str]] = {}
    groups: dict[str, list[str]] = {}
    ended_occurrences: list[EndedOccurrence] = []
    revision: int = 0

    @property
    def shown_scope(self) -> dict[str, str]:
        """The scope for people to read, which has the titles of groups in place of their services, and teams before theirs."""
        if self.groups:
            others = {key: value for key, value in self.scope.items() if key != "service"}
            return {"group": ",".join(self.groups), **others}
        if not self.teams:
            return self.scope
        return {"team": ",".join(self.teams), **self.scope, "service": self.scope["service"] or "(none)"}


class Mute(MuteSettings, frozen=True, kw_only=True):
    """A silence or a maintenance window as it is listed. ``next`` is the current occurrence, or else the upcoming one.

    The response to a request with ``check_names`` has ``warnings`` about the names that could not be checked.
    """

    next: Span | None = None
    in_force: bool = True
    warnings: list[str] = []

    @property
    def span(self) -> Span:
        """The occurrence to show."""
        return self.next or Span(starts_at=self.starts_at, ends_at=self.ends_at)


class Mutes(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/maintenance``, ``/v1/silences`` or ``/v1/notices``, with the list of that name."""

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
    pending: int = 0
    page_waits_seconds: float = 0.0
    taken_at: float | None = None
    broken: bool = False
    last_error: str | None = None


class EnginePair(msgspec.Struct, frozen=True, kw_only=True):
    """An active/standby pair of alarm engines: ``name`` is this engine and ``holder`` the active one.

    Only a standby sends ``peer_console``.
    """

    name: str
    holder: str | None = None
    active: bool = False
    epoch: int | None = None
    lease_seconds_left: float = 0.0
    takeovers: int = 0
    lag_seconds: float | None = None
    problem: str | None = None
    peer_console: str | msgspec.UnsetType | None = msgspec.UNSET


class TimeToPageSummary(msgspec.Struct, frozen=True, kw_only=True):
    """The seconds from the first failure until a page was delivered. They are null if there was no page."""

    pages: int = 0
    p50_seconds: float | None = None
    p95_seconds: float | None = None
    most_seconds: float | None = None


class HeartbeatState(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The heartbeats to a dead man's switch since the start. A count is left out while it is 0."""

    sent_at: float | None
    last_error: str | None
    sent: int = 0
    failed: int = 0
    withheld: int = 0


class Delivery(msgspec.Struct, frozen=True, kw_only=True):
    """The state of the destinations. ``fire_drill`` is the response of ``GET /v1/fire-drills`` without ``drills``."""

    destinations: list[Destination] = []
    pair: EnginePair | None = None
    time_to_page: TimeToPageSummary | None = None
    heartbeat: HeartbeatState | None = None
    fire_drill: dict[str, Any] | None = None


class FailedTask(msgspec.Struct, frozen=True, kw_only=True):
    """A background task that has failed since the start. It is ``ill`` if that was within ten minutes."""

    name: str
    failures: int = 0
    failed_at: float | None = None
    error: str | None = None
    begins_again_in_seconds: float | None = None
    ill: bool = False


class Health(msgspec.Struct, frozen=True, kw_only=True):
    """The state of the alarm engine and its sources. ``mutes`` are those in force.

    ``is_overloaded`` is true while the alarm engine's machine cannot keep up. In the demo, the figures and incidents
    before ``sample_until`` are made up.
    """

    state: str = ""
    ready: bool = False
    reason: str | None = None
    data_age_seconds: float | None = None
    feed_error: str | None = None
    untrusted: list[UntrustedHost] = msgspec.field(name="recused", default=[])
    mutes: list[MuteSettings] = []
    feeds: list[FeedState] = []
    delivery: Delivery = Delivery()
    tasks: list[FailedTask] = []
    is_overloaded: bool = False
    sample_until: int | None = None


class Monitoring(Health, frozen=True, kw_only=True):
    """The state of fivenines itself. ``services_not_followed`` counts those for which the engine has no room."""

    canaries: Canaries = Canaries()
    services_not_followed: int = 0
    targets_down: list[Target] = []
    destination_titles: dict[str, str] = {}

    def title_of(self, destination: str) -> str:
        """Return a destination as people read it."""
        return self.destination_titles.get(destination, destination)
