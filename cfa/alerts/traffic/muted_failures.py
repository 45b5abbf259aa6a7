"""Decide which muted failures a service's alert is not about (pure).

While only muted parts fail, the alert is theirs, and wakes nobody. Once something else pages, they are *left out*: they
neither give the outage its start, nor hold back the message that resolves it.

An *echo* is a failure of the whole service that only counts the other source's failing parts again, as when a load
balancer sees one tenant's errors.
"""

from collections.abc import Iterable, Sequence

import msgspec

from cfa.detectors.traffic.model.report import TrafficFailure, TrafficSeries


class MutedFailures(msgspec.Struct, omit_defaults=True):
    """The muted failures of one alert."""

    are_alone: bool = False
    """True while all that has failed since the alert opened is muted."""
    left_out: set[TrafficSeries] = set()

    def leave_out(self, failures: Iterable[TrafficFailure]) -> None:
        """Note that something pages beside the muted ones among these failures."""
        self.are_alone = False
        self.left_out |= {failure.series for failure in failures if failure.is_muted}

    def follow(self, failures: Iterable[TrafficFailure]) -> None:
        """Take in the failures of a tick. One whose mute has ended counts again."""
        muted = [failure for failure in failures if failure.is_muted]
        self.left_out &= {failure.series for failure in muted}
        if self.left_out:
            # An echo is muted only once its last unmuted part has recovered, which may be after ``leave_out``.
            self.left_out |= {failure.series for failure in muted if failure.echo_of}

    def remaining(self, failures: Iterable[TrafficFailure]) -> list[TrafficFailure]:
        """Return the failures that are not left out."""
        return [failure for failure in failures if failure.series not in self.left_out]


def first_unmuted_start(failures: Sequence[TrafficFailure]) -> float | None:
    """Return the start of the first failure that pages and is not muted, or None if there is none."""
    unmuted = [failure for failure in failures if failure.severity == "page" and not failure.is_muted]
    # An echo may have begun with a muted part in it, so it gives the start only if nothing else fails.
    without_echoes = [failure for failure in unmuted if not failure.echo_of]
    return min((max(failure.since, failure.traced_to) for failure in without_echoes or unmuted), default=None)
