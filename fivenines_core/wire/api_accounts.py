"""The accounts of a service's objectives, as the API gives them (pure). See ``docs/reference/budgets.md``."""

from typing import Literal

import msgspec

DEFAULT_WINDOW = "30d"

type Unit = Literal["seconds", "requests", "probes"]


class Account(msgspec.Struct, frozen=True, kw_only=True):
    """The error budget of one objective in its ``window``, which runs from ``start`` to ``end``. Unknown values are null.

    * ``allowed``, ``spent``: seconds of downtime, or slow or failed requests or probes, as ``unit`` says.
    * ``remaining``: the fraction of ``allowed`` that is left; negative if it is overspent.
    * ``attainment``: the share that was good, which is the figure to compare with the ``objective``.
    * ``verdict``: ``met``, ``missed`` or ``not_enough_watched``.
    * ``burn_rates``: by the time that they look back, from ``5m`` to ``3d``. Unknown ones are left out.
    * ``gone_at``: when nothing will be left at the last hour's rate, if that is within one window.
    * ``back_at``: for a spent budget, when some will be left again if no more is spent.
    * ``counted_since``: when counting began within the window, or will begin for a new limit.
    * ``is_measured``: false if nothing has been measured for an hour, or for two intervals of rarer checks.
    * ``limit_ms``, ``source``, ``successes``: for latency, the limit, whose counts these are, and how many they are.
    * ``bound_ms``: the bound of a histogram that stands in for the limit, if the two differ.
    """

    objective: float
    window: str = DEFAULT_WINDOW
    start: float
    end: float
    unit: Unit
    allowed: float | None = None
    spent: float | None = None
    remaining: float | None = None
    attainment: float | None = None
    verdict: str = "not_enough_watched"
    burn_rates: dict[str, float] = {}
    gone_at: float | None = None
    back_at: float | None = None
    counted_since: float | None = None
    is_measured: bool = False
    limit_ms: float | None = None
    bound_ms: float | None = None
    source: str | None = None
    successes: int | None = None

    @property
    def burn_rate(self) -> float | None:
        """That of the last hour."""
        return self.burn_rates.get("1h")

    @property
    def share_left(self) -> float | None:
        """``remaining``, but nothing if the objective is missed, as it is by a quiet service that has only failed."""
        if self.remaining is not None and self.verdict == "missed":
            return min(self.remaining, 0.0)
        return self.remaining


type Accounts = dict[Literal["availability", "latency"], Account]


class ServiceBudgets(msgspec.Struct, frozen=True, kw_only=True):
    """One service with its accounts."""

    name: str
    title: str = ""
    accounts: Accounts = {}


class Budgets(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/budgets``, with the least share left first. ``jobs`` were asked for, but have none."""

    at: float
    time_zone: str = "UTC"
    services: list[ServiceBudgets] = []
    jobs: list[str] = []
