"""Define the table of the requests behind a log's downtime. It is for the operator, and never for a customer (pure)."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class FailingKind:
    """A *kind* of request, with a ``name`` such as ``route /login`` or ``host old.example``.

    ``downtime_share`` is an estimate. It and the ``failures`` are those of the report's period. The ``successes`` are
    those of all lines that were read, so that they show whether such a request has ever worked.
    """

    name: str
    downtime_share: float
    failures: int
    successes: int
    successes_are_estimated: bool
    success_share: float
