"""The event trace of a simulated run: a running hash of all events, and optionally their readable lines (pure).

Two runs of one seed must have the same hash. If they do not, something nondeterministic has leaked in.
"""

import hashlib
from collections import Counter
from dataclasses import dataclass, field


@dataclass(slots=True)
class Trace:
    """Hashes and counts the events of a run. With ``keeps``, it also stores them as readable ``lines``."""

    keeps: bool = False
    lines: list[str] = field(default_factory=list)
    counts: Counter[str] = field(default_factory=Counter)
    """The number of events of each kind."""
    _digest: hashlib.blake2b = field(default_factory=lambda: hashlib.blake2b(digest_size=8))

    def note(self, at: float, kind: str, text: str) -> None:
        """Record an event. ``kind`` is one word to count it under; ``at``, in virtual seconds, is hashed exactly."""
        self.counts[kind] += 1
        self._digest.update(f"{float(at).hex()} {kind} {text}\n".encode())
        if self.keeps:
            self.lines.append(f"{at:11.6f}  {kind:<9} {text}")

    @property
    def digest(self) -> str:
        """The hash of all events so far."""
        return self._digest.hexdigest()
