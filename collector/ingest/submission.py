"""The inputs and results of a ledger write, and the conversion of an input to a feed entry (pure).

A submission is either a batch from a canary or client, or the result of the collector's own scrape of servers.
"""

from dataclasses import dataclass, field
from typing import NamedTuple

from collector.ingest.batch import Duplicate, RejectedError
from fivenines_core.wire.categories import Source
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.leads import FieldTally
from fivenines_core.wire.series import (
    COLLECTOR,
    CutOff,
    FeedEntry,
    PartReadings,
    Reading,
    RequestFate,
    ScrapeState,
    TrafficTimes,
    Unobserved,
)


class Bookmark(NamedTuple):
    """A note on how far a log or a Prometheus, its ``owner``, has been counted. It is stored together with the counts.

    A ``body`` of None deletes it.
    """

    owner: str
    name: str
    body: bytes | None


@dataclass(frozen=True, slots=True, kw_only=True)
class ScrapeSubmission:
    """Data that the collector scraped from servers. Unlike a batch, it has no sender or sequence number.

    ``readings`` are the request counts of the bundled store, and ``by_part`` those of a service's servers or clients.
    ``only_for_alerts`` are such counts that go into the feed, but into no figure.
    ``targets`` is the state of each scraped server.
    ``fates`` are the routers' reports on what happened to requests that failed for a client.

    ``unobserved`` records the scrapes that returned nothing, with the server's name as their ``check``. These records
    are stored in the ledger but left out of the feed, because ``targets`` already shows that a server is not
    responding.

    ``cut_off`` is the collector's own finding that the centre had lost its network. ``tallies`` are kept only in memory.
    """

    zone: str
    readings: tuple[Reading, ...] = ()
    by_part: tuple[PartReadings, ...] = ()
    only_for_alerts: tuple[PartReadings, ...] = ()
    targets: tuple[ScrapeState, ...] = ()
    unobserved: tuple[Unobserved, ...] = ()
    fates: tuple[RequestFate, ...] = ()
    cut_off: CutOff | None = None
    traffic_times: TrafficTimes | None = None
    bookmarks: tuple[Bookmark, ...] = ()
    tallies: tuple[FieldTally, ...] = ()


@dataclass(frozen=True, slots=True)
class LastPoint:
    """The newest ingested data point of one of a client's metrics, kept so that no request is counted twice.

    ``stream`` is a digest of the metric's name and labels. ``at_ns`` and ``start_ns`` are the point's timestamp and
    start time in nanoseconds.
    """

    stream: bytes
    at_ns: int
    start_ns: int
    values: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class ClientSubmission:
    """A client's batch with the last points of the metric streams it was counted from; both are stored atomically."""

    batch: Batch
    streams: tuple[LastPoint, ...]


@dataclass(frozen=True, slots=True)
class Stored:
    """The result of a successful write: the submission is durable, and ``cursor`` is its position in the feed.

    ``batch`` is a batch as it was stored, which may differ from what was sent (:mod:`collector.ingest.uplink`).
    """

    cursor: int
    batch: Batch | None = field(default=None, compare=False, repr=False)


Submission = Batch | ScrapeSubmission
LedgerInput = Submission | ClientSubmission
type WriteResult = Stored | Duplicate | RejectedError


def build_feed_entry(
    submission: Submission, *, cursor: int, received_at: float, excluded: tuple[Reading, ...] = ()
) -> FeedEntry:
    """Return the feed entry for a submission.

    ``excluded`` tells the alarm engine which counts an operator has taken out of the statistics, or put back.
    """
    if isinstance(submission, ScrapeSubmission):
        counted = submission.readings or submission.by_part
        return FeedEntry(
            cursor=cursor,
            received_at=received_at,
            host=COLLECTOR,
            zone=submission.zone,
            source=counted[0].series.source if counted else Source.SERVER,
            readings=submission.readings,
            by_part=submission.by_part,
            only_for_alerts=submission.only_for_alerts,
            targets=submission.targets,
            fates=submission.fates,
            cut_off=submission.cut_off,
            traffic_times=submission.traffic_times,
            excluded=excluded,
        )
    return FeedEntry(
        cursor=cursor,
        received_at=received_at,
        host=submission.host,
        zone=submission.zone,
        source=submission.readings[0].series.source if submission.readings else Source.CANARY,
        readings=submission.readings,
        unobserved=submission.unobserved,
        health=() if submission.health is None else (submission.health,),
        excluded=excluded,
    )
