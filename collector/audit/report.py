"""The result of a ledger audit (findings and counts of what was checked), and helpers to find numbering gaps (pure)."""

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class Finding:
    """One problem found: ``kind`` is a short code, ``place`` the file and row, ``detail`` a description."""

    kind: str
    place: str
    detail: str


@dataclass(slots=True)
class Audit:
    """The findings of one audit, and counts of the items checked: an audit that checked nothing proves nothing."""

    findings: list[Finding] = field(default_factory=list)
    checked: Counter[str] = field(default_factory=Counter)

    def add_finding(self, kind: str, place: str, detail: str) -> None:
        """Record a finding."""
        self.findings.append(Finding(kind, place, detail))


def find_gaps(numbers: Iterable[int]) -> list[tuple[int, int]]:
    """Return the ranges that are missing between 1 and the highest of ``numbers``."""
    return find_gaps_in_ranges((number, number) for number in numbers)


def find_gaps_in_ranges(ranges: Iterable[tuple[int, int]]) -> list[tuple[int, int]]:
    """Return the ranges from 1 on that are missing between inclusive ``ranges``, which may overlap."""
    gaps: list[tuple[int, int]] = []
    expected = 1
    for first, last in sorted(ranges):
        if first > expected:
            gaps.append((expected, first - 1))
        expected = max(expected, last + 1)
    return gaps
