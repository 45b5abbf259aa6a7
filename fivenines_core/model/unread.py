"""Sum up and word the times whose requests have not been read, the same way in every view (pure)."""

from collections.abc import Collection, Iterable, Iterator, Sequence

from fivenines_core.model.formatting import duration
from fivenines_core.model.gap_wording import time_range
from fivenines_core.model.spans import Span, length, union
from fivenines_core.wire.api_customers import CustomerRow
from fivenines_core.wire.progress import UnreadTime


def spans_of(unread: Iterable[UnreadTime]) -> list[Span]:
    """Return the times that are unread for any service."""
    return union((each.start, each.end) for each in unread)


def spans_by_service(unread: Iterable[UnreadTime]) -> dict[str, list[Span]]:
    """Return the unread times of each service. Many lines may have the same ones."""
    distinct = set(unread)
    services = sorted({each.service for each in distinct})
    return {service: spans_of(each for each in distinct if each.service == service) for service in services}


def not_read(subject: str, spans: Sequence[Span], time_zone: str) -> str:
    """Return a sentence on the unread times of a service. Another of its sources may have been read."""
    first, _ = spans[0]
    _, last = spans[-1]
    total = duration(length(spans)) if len(spans) == 1 else f"{duration(length(spans))} of that time"
    return f"The requests of {subject} from {time_range((first, last), time_zone)} ({total}) have not all been read."


def not_scraped(subject: str, spans: Sequence[Span], time_zone: str) -> str:
    """Return what people read of the times in which Prometheus could not scrape one of a service's servers."""
    cause = "Prometheus could not scrape a server, so the downtime may lack its failures."
    return f"{not_read(subject, spans, time_zone)} {cause}"


def unread_warnings(rows: Sequence[CustomerRow], time_zone: str, reading_past: Collection[str]) -> Iterator[str]:
    """Yield what an operator reads of each service's unread times. Those in ``reading_past`` have their own notice."""
    lines = [line for row in rows for line in row.lines]
    decisive = {time.service for line in lines if line.is_unread_decisive for time in line.unread}
    unread = (time for line in lines for time in line.unread if time.service not in reading_past)
    for service, spans in spans_by_service(unread).items():
        effect = (
            "could change a verdict or a credit" if service in decisive else "may add downtime, but change no result"
        )
        remedy = "If they will never arrive, record that time as downtime, or mark it as idle."
        yield f"{not_read(service, spans, time_zone)} They {effect}. {remedy}"
