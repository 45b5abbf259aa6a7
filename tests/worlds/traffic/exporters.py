"""The metrics pages of a world's servers and clients, and the Prometheus that samples some of them."""

import asyncio
import json
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache
from itertools import product
from unittest.mock import patch
from urllib.parse import urlsplit

from collector.scrape import fetching
from collector.scrape.prometheus_query import LOOKBACK_SECONDS
from tests.worlds.record import Record
from tests.worlds.traffic.load import Load
from tests.worlds.traffic.model import COUNTER, HISTOGRAM, PROMETHEUS, SERVERS, WHOLE
from tests.worlds.world import Service

RESPONSE_SECONDS = 0.02
PROBED_SERVER = "server1"
PROBE_CODES = {"ok": "200", "error": "500"}
AGE_SECONDS = 3600
"""The processes have run for so long when the world begins."""

Labels = tuple[tuple[str, str], ...]


class Exporters:
    """Answers the scraper's requests, and writes the log of all real requests to the record."""

    def __init__(self, record: Record, now: Callable[[], float]) -> None:
        self._record, self._world, self._now = record, record.world, now
        self._loads = {each.name: Load(self._world, each) for each in self._world.services if each.traffic}
        self._sample = cache(self._counters)
        for name, load in self._loads.items():
            traffic = self._world.service(name).traffic
            for source, part in product(traffic.sources, (WHOLE, *traffic.parts)):
                record.counts[name, source, part] = load.log(source, part)
            for source in traffic.sources:
                record.slow[name, source] = load.slow_log(source)

    @contextmanager
    def listening(self):
        """Take the scraper's requests."""
        with patch.object(fetching, "fetch_url", self._respond):
            yield

    async def _respond(self, url: str, *_) -> tuple[str, str]:
        await asyncio.sleep(RESPONSE_SECONDS)
        host, source, name, _ = urlsplit(url).hostname.split(".")
        service = self._world.service(name)
        no_date = ""
        if host == PROMETHEUS:
            return self._query_result(service, source), no_date
        if not self._is_readable(service, source, host, self._now()):
            raise fetching.ScrapeError("connect_refused")
        return self._page(service, source, host), no_date

    def _page(self, service: Service, source: str, host: str) -> str:
        started_at = self._world.epoch + self._started_at(service, source, host, self._now())
        lines = [f"process_start_time_seconds {started_at}", f"# TYPE {COUNTER} counter"]
        counters = self._counters(service, source, host, self._now())
        lines += [f"{COUNTER}{{{_pairs(labels)}}} {value}" for labels, value in counters.items()]
        if service.traffic.slow_objective:
            lines += self._histogram(service, source, host, counters)
        return "\n".join(lines) + "\n"

    def _histogram(self, service: Service, source: str, host: str, counters: Counter[Labels]) -> Iterator[str]:
        """Yield the durations of the requests in ``counters``. Failures and probes are fast."""
        since = max(0.0, self._started_at(service, source, host, self._now()))
        slow: Counter[Labels] = Counter()
        for part, count in self._loads[service.name].counted_slow(source, host, since, self._now()).items():
            slow[_labels(service, service.traffic.part_name(service.name, part), "200")] += count
        yield f"# TYPE {HISTOGRAM} histogram"
        for labels, total in counters.items():
            for bound, count in (("0.5", total - slow[labels]), ("2", total), ("+Inf", total)):
                yield f'{HISTOGRAM}_bucket{{{_pairs(labels)},le="{bound}"}} {count}'
            yield f"{HISTOGRAM}_count{{{_pairs(labels)}}} {total}"

    def _query_result(self, service: Service, source: str) -> str:
        """Return the recent samples. Prometheus spreads its scrapes over its interval, and its clock never steps."""
        traffic, now = service.traffic, self._now()
        hosts = traffic.hosts(source)
        samples = defaultdict(list)
        for number, host in enumerate(hosts):
            first = 1 + number * traffic.prometheus_every // len(hosts)
            for at in range(first, int(now) - traffic.prometheus_delay, traffic.prometheus_every):
                if at > now - LOOKBACK_SECONDS and self._is_readable(service, source, host, at):
                    for labels, value in self._sample(service, source, host, at).items():
                        samples[host, labels].append([self._world.epoch + at, str(value)])
        result = [
            {"metric": {"__name__": COUNTER, "job": source, "instance": host, **dict(labels)}, "values": values}
            for (host, labels), values in samples.items()
        ]
        return json.dumps({"status": "success", "data": {"resultType": "matrix", "result": result}})

    def _counters(self, service: Service, source: str, host: str, at: float) -> Counter[Labels]:
        """Return a host's counters. As in a client library, a series exists only from its first request on."""
        since = max(0.0, self._started_at(service, source, host, at))
        counters: Counter[Labels] = Counter()
        for part, count in self._loads[service.name].counted(source, host, since, at).items():
            name = service.traffic.part_name(service.name, part)
            counters[_labels(service, name, "200")] += count.requests - count.failed
            for status, failed in service.traffic.by_status(source, host, count.failed).items():
                counters[_labels(service, name, status)] += failed
        if (source, host) == (SERVERS, PROBED_SERVER):
            for hit in self._record.hits:
                if hit.service == service.name and since <= hit.at < at and hit.answer in PROBE_CODES:
                    route = f"{service.name}/extra" if hit.target == "extra" else service.name
                    name = route if service.traffic.label == "route" else ""  # a probe belongs to no tenant
                    counters[_labels(service, name, PROBE_CODES[hit.answer])] += 1
        return +counters

    def _started_at(self, service: Service, source: str, host: str, at: float) -> float:
        resets = self._world.happenings(("reset",), service.name)
        return max(
            (each.end for each in resets if each.concerns(source, host) and each.end <= at), default=-AGE_SECONDS
        )

    def _is_readable(self, service: Service, source: str, host: str, at: float) -> bool:
        gaps = self._world.happenings(("reset", "unreadable"), service.name)
        return not any(each.concerns(source, host) and each.at <= at < each.end for each in gaps)


def _pairs(labels: Labels) -> str:
    return ",".join(f'{name}="{text}"' for name, text in labels)


def _labels(service: Service, part: str, code: str) -> Labels:
    label = service.traffic.label
    if not label:
        return (("code", code),)
    return ("code", code), (label, f"/{part}" if label == "route" else part)
