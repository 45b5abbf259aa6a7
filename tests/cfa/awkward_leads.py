"""A story whose failures have the longest leads possible, full of markup."""

from msgspec import structs

from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.leads import FieldTally, TallyRow
from fivenines_core.wire.series import FeedEntry, PartReadings
from tests.cfa.detectors.traffic.story import COUNTED
from tests.cfa.status_story import CountedStory
from tests.cfa.world import START

MARKER = "zqzq"
"""Every value of a lead and every request id has it."""
ROUTES = tuple(
    f"{start}/{MARKER}".ljust(80, "_")
    for start in ("/orders/*/items/*", "/__init__/`id`/~~a~~/:fire:/[red]/&lt;", "/<b>b</b>/<!channel>/@channel")
)
UPSTREAMS = tuple(
    f"{start}/{MARKER}".ljust(80, "*") for start in ("[a](http://a.test)", "https://b.test", "c\nNext:\x1b[2J")
)
PRINTED = (*ROUTES, *(each.replace("\n", " ").replace("\x1b[2J", "") for each in UPSTREAMS))


class AwkwardStory(CountedStory):
    """Three routes have two thirds of any failures, and three upstreams the rest."""

    def __init__(self, services=None, **options):
        super().__init__(services or {"api": {"counters": COUNTED}}, **options)

    def _sample(self, stream, counted_by):
        reading = super()._sample(stream, counted_by)
        ninth = -(-reading.counts.get(Outcome.SERVER_FAULT, 0) // 9)
        good = reading.counts.get(Outcome.SUCCESS, 0)
        rows = [TallyRow(stream.part, "", ("GET", "/", "10.0.0.1:80"), good, 0)]
        for number, (route, upstream) in enumerate(zip(ROUTES, UPSTREAMS, strict=True)):
            request_id = f"{MARKER}-{stream.service}-{number}"
            rows.append(TallyRow(stream.part, "", ("GET", route, "10.0.0.1:80"), 0, 2 * ninth, request_id))
            rows.append(TallyRow(stream.part, "", ("GET", "/", upstream), 0, ninth))
        tally = FieldTally(fields=("method", "route", "upstream"), rows=tuple(rows if ninth else rows[:1]))
        source = PartReadings(series=structs.replace(reading.series, resource=stream.service), at=reading.at, counts={})
        at = START + self.second
        entry = FeedEntry(
            cursor=0, received_at=at, host="", zone="", source=counted_by, by_part=(source,), tallies=(tally,)
        )
        self.evaluator.tallies.ingest(entry, at)
        return reading
