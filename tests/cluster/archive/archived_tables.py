"""A sample table in an archive."""

import msgspec

from cluster.archive import segment
from cluster.archive.names import manifest_key, segment_key
from cluster.archive.segment import Place
from cluster.config import ClusterConfig, TableConfig
from cluster.config.topology import key_hash
from cluster.control import catalogue
from cluster.replication.messages import Entry
from cluster.storage.records import Change, encode_change
from tests.cluster.archive.archive_world import BALLOT, PLACE


async def put_segment(store, entries, place=PLACE):
    """Archive one segment with its manifest, as an agent does."""
    data = segment.encode(place, entries)
    key = segment_key(place.group, entries[0].lsn)
    await store.put_if_absent(key, data)
    described = segment.manifest(segment.decode(data, group=place.group), data)
    await store.put_if_absent(manifest_key(key), segment.encode_manifest(described))


def table(name="orders"):
    """A table of three partitions."""
    config = ClusterConfig(tables=(TableConfig(name=name, partitions=3, sort_key=False),))
    return catalogue.missing(config, (), at=5.0, nonce="ab12")[0]


async def archived_table(store, at_of):
    """A catalogue with one table, and its items, each written at ``at_of(n)``."""
    made = table()
    catalogued = msgspec.msgpack.encode(catalogue.creation(made).parameters)
    key = made.name.encode()
    creation = Entry(1, BALLOT, encode_change(Change(key_hash(key), key, b"", catalogued, 5.0)))
    ring = {"start": 0, "end": 2**64 - 1}
    await put_segment(store, [creation], Place(table="catalogue", partition="0", group=catalogue.GROUP, **ring))
    logs = {partition.id: [] for partition in made.partitions}
    for n in range(1, 31):
        pk = b"customer-%d" % n
        partition = catalogue.locate(made, pk)
        body = msgspec.msgpack.encode({"pk": {"S": pk.decode()}, "n": {"N": str(n)}})
        log = logs[partition.id]
        log.append(Entry(len(log) + 1, BALLOT, encode_change(Change(key_hash(pk), pk, b"", body, at_of(n)))))
    for partition in made.partitions:
        place = Place(
            table=made.name,
            partition=partition.id,
            group=catalogue.group_of(made, partition),
            start=partition.start,
            end=partition.end,
        )
        if logs[partition.id]:
            await put_segment(store, logs[partition.id], place)
