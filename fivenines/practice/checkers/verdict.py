"""The invariant violations that the checkers find in a simulated run (pure)."""

from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class Violation:
    """A violated invariant. ``promise`` is its name, ``at`` the virtual time of detection, ``text`` the evidence."""

    promise: str
    at: float
    text: str

    def __str__(self) -> str:
        """Format the invariant's name, the time and the evidence."""
        return f"{self.promise} at {self.at:.3f} s: {self.text}"


@dataclass(slots=True)
class RunVerdict:
    """All violations of a run in the order of detection. A run ends soon after the first."""

    broken: list[Violation] = field(default_factory=list)

    def record_violation(self, promise: str, at: float, text: str) -> None:
        """Record a violation. Raising instead would only stop one replica, which looks like any other fault."""
        self.broken.append(Violation(promise, at, text))
