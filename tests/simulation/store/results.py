"""The report of one simulated run, the totals over many runs, and the command that replays a failure (pure)."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

from fivenines.practice.checkers.verdict import Violation


@dataclass(slots=True)
class RunReport:
    """The result of one run.

    ``digest`` is the hash of its event trace, and ``lines`` the trace itself if it was kept. ``broken`` lists the
    violated invariants. ``operations`` counts client operations by outcome; ``faults`` and ``events`` count by kind.
    ``seconds`` is virtual time.
    """

    seed: int
    digest: str = ""
    broken: list[Violation] = field(default_factory=list)
    operations: Counter[str] = field(default_factory=Counter)
    faults: Counter[str] = field(default_factory=Counter)
    events: Counter[str] = field(default_factory=Counter)
    elections: int = 0
    seconds: float = 0.0
    cpu_seconds: float = 0.0
    lines: list[str] = field(default_factory=list)


@dataclass(slots=True)
class RunTotals:
    """Totals over many runs. ``worlds`` counts distinct seeds, and ``runs`` also counts their repeats."""

    worlds: int = 0
    runs: int = 0
    seconds: float = 0.0
    cpu_seconds: float = 0.0
    elections: int = 0
    operations: Counter[str] = field(default_factory=Counter)
    faults: Counter[str] = field(default_factory=Counter)
    failures: dict[int, list[Violation]] = field(default_factory=dict)
    _digests: dict[int, str] = field(default_factory=dict)
    _seen: set[int] = field(default_factory=set)

    def add(self, report: RunReport) -> bool:
        """Add a run; return whether its seed has just failed for the first time.

        A second run of a seed must have the same trace hash as the first. A different hash counts as a failure.
        """
        self.runs += 1
        self.cpu_seconds += report.cpu_seconds
        broken = list(report.broken)
        before = self._digests.setdefault(report.seed, report.digest)
        if before != report.digest:
            text = f"two runs of seed {report.seed} differ: {before}, {report.digest}"
            broken.append(Violation("replayable", report.seconds, text))
        elif report.seed in self._seen:
            broken = []  # the seed's first run has already reported these violations
        if report.seed not in self._seen:
            self._count(report)
        known = report.seed in self.failures
        if broken:
            self.failures.setdefault(report.seed, []).extend(broken)
        return bool(broken) and not known

    def _count(self, report: RunReport) -> None:
        self.worlds += 1
        self.seconds += report.seconds
        self.elections += report.elections
        self.operations += report.operations
        self.faults += report.faults
        self._seen.add(report.seed)

    def format_table(self) -> str:
        """Format the totals as a table for the terminal."""
        rows = [
            ("worlds", f"{self.worlds} ({self.runs} runs)"),
            ("simulated", f"{self.seconds / 3600:.2f} hours"),
            ("operations", _format_counts(self.operations)),
            ("faults", f"{self.faults.total()}: {_format_counts(self.faults)}"),
            ("elections", str(self.elections)),
            ("CPU a run", f"{self.cpu_seconds / max(1, self.runs):.3f} s"),
            ("failed", str(len(self.failures))),
        ]
        return "\n".join(f"{name:<11} {value}" for name, value in rows)

    def summary(self) -> dict[str, Any]:
        """Return the totals as a JSON object."""
        return {
            "worlds": self.worlds,
            "runs": self.runs,
            "simulated_seconds": round(self.seconds, 3),
            "operations": dict(sorted(self.operations.items())),
            "faults": dict(sorted(self.faults.items())),
            "elections": self.elections,
            "cpu_seconds_per_run": round(self.cpu_seconds / max(1, self.runs), 4),
            "failures": [
                {
                    "seed": seed,
                    "broken": [
                        {"promise": violation.promise, "at": violation.at, "text": violation.text}
                        for violation in broken
                    ],
                }
                for seed, broken in sorted(self.failures.items())
            ],
        }


def _format_counts(counts: Counter[str]) -> str:
    return ", ".join(f"{count} {name}" for name, count in sorted(counts.items()))


def replay_command(seed: int, mutation: str | None = None) -> str:
    """Return the command that reproduces a seed's failure."""
    extra = f" --mutation {mutation}" if mutation else ""
    return f".venv/bin/python -m tests.simulation --seed {seed}{extra}"


def format_failure(seed: int, broken: Sequence[Violation], mutation: str | None = None) -> str:
    """Format a seed's first violation and the command that replays it."""
    return f"seed {seed}: {broken[0]}\n  replay: {replay_command(seed, mutation)}"
