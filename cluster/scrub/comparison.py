"""Find where replicas differ, first by bucket and then by row (pure).

A *bucket* is a range of key hashes, with one digest over its rows. A *print* is a row's fingerprint: its key, its
checksum, and the log sequence number (LSN) of its last write.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from cluster.contract.messages import DigestIs, Position, Print


@dataclass(frozen=True, slots=True)
class Finding:
    """A bucket that differs between replicas, or has damaged rows."""

    bucket: int
    differ: tuple[str, ...]
    """The replicas that disagree with the majority, or all of them if there is no majority."""
    damaged: int
    """The number of damaged rows in the bucket, summed over the replicas."""


def compare(digests: Mapping[str, DigestIs]) -> tuple[Finding, ...]:
    """Compare the digests that the replicas took at one LSN."""
    by_number = {name: {bucket.number: bucket for bucket in digest.buckets} for name, digest in digests.items()}
    numbers = sorted({number for buckets in by_number.values() for number in buckets})
    found = []
    for number in numbers:
        seen = {name: buckets.get(number) for name, buckets in by_number.items()}
        differ = dissenters({name: bucket and bucket.digest for name, bucket in seen.items()})
        damaged = sum(bucket.damaged for bucket in seen.values() if bucket is not None)
        if differ or damaged:
            found.append(Finding(number, differ, damaged))
    return tuple(found)


def dissenters(votes: Mapping[str, object]) -> tuple[str, ...]:
    """Return the voters that disagree with the majority, or all of them if there is no majority."""
    tally = Counter(votes.values())
    winner, count = next(iter(tally.most_common(1)), (None, 0))
    if count * 2 <= len(votes):
        return tuple(sorted(votes))
    return tuple(sorted(name for name, vote in votes.items() if vote != winner))


def suspicious(prints: Mapping[str, Iterable[Print]], upto: int) -> tuple[Position, ...]:
    """Return the sorted positions of the rows that are damaged or may differ between replicas.

    The prints were taken at different moments after LSN ``upto``, so an intact row that was written later is ignored. A
    row that was deleted meanwhile is a false positive, which only costs another request.
    """
    rows = {name: {(row.hash, row.partition_key, row.sort_key): row for row in taken} for name, taken in prints.items()}
    places = sorted({place for taken in rows.values() for place in taken})
    return tuple(place for place in places if _suspicious([taken.get(place) for taken in rows.values()], upto))


def _suspicious(prints: list[Print | None], upto: int) -> bool:
    if any(found is not None and not found.sound for found in prints):
        return True
    # None stands for a replica that lacks the row, and counts as a version of its own.
    seen = {found and (found.lsn, found.checksum) for found in prints if found is None or found.lsn <= upto}
    return len(seen) > 1
