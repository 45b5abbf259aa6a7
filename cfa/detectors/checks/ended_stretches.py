"""Keep the downtime of a long outage in bounded memory (pure)."""

import msgspec

from fivenines_core.model.spans import Stretch, worst_of

MAX_STRETCHES = 256
"""If an outage has more ended stretches than this, neighbouring ones are joined."""


class EndedStretches(msgspec.Struct):
    """The stretches of one outage that will not change any more."""

    ended: list[Stretch] = []

    def add(self, stretch: Stretch) -> None:
        """Add a stretch that has ended."""
        self.ended.append(stretch)
        if len(self.ended) > MAX_STRETCHES:
            # ``worst_of`` removes overlaps: where stretches overlap, it keeps the one with the highest share.
            self.ended = _condensed([piece for _, piece in worst_of(self.ended)])


def _condensed(stretches: list[Stretch], max_seconds: float = 10.0) -> list[Stretch]:
    """Join neighbouring stretches until at most half of ``MAX_STRETCHES`` are left.

    A joined stretch includes the healthy time between its pieces, and gets a lower share so that the downtime stays the
    same. It is at most ``max_seconds`` long, a limit that is doubled until few enough stretches are left.
    """
    joined = stretches[:1]
    for stretch in stretches[1:]:
        last = joined[-1]
        joined_seconds = stretch.end - last.start
        if joined_seconds <= max_seconds:
            downtime_seconds = last.seconds + stretch.seconds
            joined[-1] = Stretch(last.start, stretch.end, share=downtime_seconds / joined_seconds)
        else:
            joined.append(stretch)
    if len(joined) > MAX_STRETCHES // 2:
        return _condensed(joined, 2 * max_seconds)
    return joined
