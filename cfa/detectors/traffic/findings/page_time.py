"""Work out each writer's share in the time that a page was about, as slow writers deliver that time later (pure).

Suppose that two servers fail from 12:00, and a page gives the share from 12:00 to 12:01. One has a shipper that is two
minutes late, so its failures stand at 12:02 here. They are no news, and count for the page's time.
"""

from collections.abc import Set as AbstractSet

from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.model.count_table import CountTable, RequestSums, writer_of
from cfa.detectors.traffic.model.report import PageTime
from fivenines_core.model.spans import Span


def review_page_time(counts: CountTable, tick: Tick, span: Span, delivered: AbstractSet[str]) -> PageTime:
    """Return each writer's requests in ``span``, the time whose share a page has given, as far as they are known now.

    ``delivered`` names the writers that had delivered all of that time by the previous tick. A late writer's counts
    are dated ``shift`` seconds later than by its own clock, so its share is also looked up that much later.
    """
    since, until = span
    writers = tick.writers.by_name
    by_writer = tick.aligned(counts, until).sums_by(writer_of, span)
    # A punctual writer has delivered all of that time, even if it seems late afterwards, as when it logs timeouts.
    punctual = {name for name, writer in writers.items() if not writer.shift and writer.counted_until >= until}
    result = PageTime(by_writer, delivered=(punctual | delivered) & by_writer.keys())
    late = [name for name in by_writer.keys() - result.delivered if name in writers and writers[name].shift]
    if not late:
        return result

    worst = max(by_writer, key=lambda name: by_writer[name].share)
    worst_share = by_writer[worst].share
    shift_of_worst = writers[worst].shift if worst in writers else 0.0
    for name in late:
        # A slow shipper cannot be told from a slow clock. If the worst writer's counts are really late, this one is
        # behind it by the difference of their shifts. If only its clock is slow, this one is behind by its whole shift.
        delays = [delay for delay in (writers[name].shift - shift_of_worst, writers[name].shift) if delay > 0]
        later_shares = []
        for delay in delays:
            later = counts.sums_by(writer_of, (since + delay, until + delay))
            later_shares.append(later.get(name, RequestSums()).share)
        # This writer too may only have a slow clock, and really fail later. So it is excused only up to the worst.
        share = max(by_writer[name].share, min(max(later_shares), worst_share))
        requests = by_writer[name].requests
        by_writer[name] = RequestSums(requests, float(share * requests))
    return result
