"""Sample feed entries with the archive gauges of storage nodes."""

from cfa.detectors.rules.archive import AGE, BUDGET
from fivenines_core.wire.categories import Source
from fivenines_core.wire.series import FeedEntry, ScrapeState


def archive_entry(at, **nodes):
    """Return an entry with each node's age of the oldest unarchived entry, or (age, budget spent).

    ``az1_1`` is az1-node-1.
    """
    targets = []
    for name, gauges in nodes.items():
        zone, number = name.split("_")
        age, spent = gauges if isinstance(gauges, tuple) else (gauges, 0.01)
        targets.append(
            ScrapeState(
                target=f"{zone}-node-{number}", zone=zone, role="node", up=True, at=at, gauges={AGE: age, BUDGET: spent}
            )
        )
    return FeedEntry(cursor=1, received_at=at, host="collector", zone="", source=Source.SERVER, targets=tuple(targets))
