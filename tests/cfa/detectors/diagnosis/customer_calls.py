"""Sample counts of customers' calls."""

from fivenines_core.wire.categories import Connection, Level, OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading, Series


def calls(at: float, host: str, *, good: int, bad: int, level: Level = Level.CALL, table: str = "orders") -> FeedEntry:
    """Return the counts of a customer's program."""
    series = Series(
        source=Source.CUSTOMER, host=host, zone="az1", operation=OperationClass.WRITE, resource=table,
        check="standard", connection=Connection.POOLED, level=level,
    )  # fmt: skip
    reading = Reading(series=series, at=int(at), counts={Outcome.SUCCESS: good, Outcome.SERVER_FAULT: bad})
    return FeedEntry(cursor=1, received_at=at, host=host, zone="az1", source=Source.CUSTOMER, readings=(reading,))
