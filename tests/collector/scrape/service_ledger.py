"""A scrape target, and a ledger that adds up its readings."""

from typing import Any

from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.scrape.parts import ServiceParts
from collector.scrape.reader import ScrapeResult
from collector.scrape.service_reader import ServiceReader

TARGET = ScrapeTarget(name="shop/10.0.1.5:9090", zone="az1", role="server", url="http://10.0.1.5:9090/metrics")
Counts = dict[str, dict[str, int]]


class Ledger:
    """Reads one answer after the other, two seconds apart, and adds up what each brought."""

    def __init__(self, published_parts: tuple[str, ...] = (), probed_paths=(), **changes: Any) -> None:
        meaning = {"service": "shop", "total": "shop_requests_total", "bad": 'code=~"5.."', "part": "route"} | changes
        self.counters = ServiceCounters.model_validate(meaning)
        self.parts = ServiceParts(self.counters, published_parts, probed_paths)
        self.reader = ServiceReader(self.counters, TARGET, self.parts)
        self.at = 1000.0
        self.counts: Counts = {}

    def read(self, text: str, *, is_written: bool = True) -> ScrapeResult:
        """Read the next response, and add up its counts once they are written."""
        self.at += 2
        result = self.reader.read(text, self.at)
        if is_written:
            result.commit()
            for reading in readings_of(result):
                part = self.counts.setdefault(reading.series.resource, {})
                for outcome, count in reading.counts.items():
                    part[outcome.value] = part.get(outcome.value, 0) + count
        return result


def readings_of(result):
    """Return a reading for each part in a scrape's result."""
    return [reading for parts in result.by_part for reading in parts.readings()]


def scraped(increases, **settings):
    """Return the counts of a page whose samples have risen by so much."""
    ledger = Ledger(**settings)
    ledger.read("".join(f"shop_requests_total{{{labels}}} 1\n" for labels in increases))
    page = "".join(f"shop_requests_total{{{labels}}} {1 + count}\n" for labels, count in increases.items())
    (parts,) = ledger.read(page).by_part
    return parts
