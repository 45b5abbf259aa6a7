"""A report says when a part was not counted for the first weeks of its period."""

from cfa.reports.figures.retention import late_parts
from cfa.reports.model.period import Period
from cfa.uptime.ledger.part_counts import PartCounts
from fivenines_core.model.renames import NO_RENAMES
from fivenines_core.wire.part import Part
from fivenines_core.wire.totals import sum_rows
from tests.cfa.uptime.uptime_support import START, servers

INTERVALS_PER_DAY = 288


def test_only_the_part_that_begins_late_gets_a_note():
    period = Period("2025", START, START + 30 * 86_400, "UTC")
    counts = PartCounts(["shop"], NO_RENAMES)
    for day, name in ((2, "shop/acme"), (20, "shop/elm"), (21, "shop/acme"), (22, "shop/elm")):
        start = START + day * 86_400
        counts.add_sums((start, start + 86_400), sum_rows("tables", [servers(day * INTERVALS_PER_DAY, 9, 0, name)]))
    (note,) = late_parts(counts, [Part("shop", name) for name in ("acme", "elm", "idle")], period)
    assert f"“elm” were counted before {period.local(START + 20 * 86_400):%d %b %Y}" in note
