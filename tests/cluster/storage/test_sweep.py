"""The rows of a dropped group are deleted in slices."""

from cluster.config import ClusterConfig
from cluster.control.catalogue import catalogue_table
from cluster.replication.messages import NO_BALLOT, Entry
from cluster.storage.disk import RealDisk
from cluster.storage.records import Change, encode_changes
from cluster.storage.table import ItemTable


def test_a_sweep_goes_on_after_a_restart_and_touches_no_other_group(tmp_path, monkeypatch):
    """A group that is hosted meanwhile neither inherits the dropped rows nor loses its own."""
    monkeypatch.setattr("cluster.storage.table.SWEPT_ROWS", 2)
    table, disk = catalogue_table(ClusterConfig()), RealDisk(tmp_path, "node")
    five = [Entry(1, NO_BALLOT, encode_changes([Change(number, b"k", b"", b"v") for number in range(5)]))]
    items = ItemTable(disk)
    for group in ("kept", "dropped"):
        items.host(group, table)
        items.apply(group, five)
    items.drop("dropped", lazily=True)
    items.close()
    items = ItemTable(disk)
    items.host("new", table)
    assert items.rows("new", None) == ((), False)
    items.apply("new", five)
    stored = []
    for _ in range(4):
        items.sweep()
        stored.append(len(items._rows("SELECT * FROM items")))
    assert stored == [13, 11, 10, 10]
    assert [len(items.rows(group, None)[0]) for group in ("kept", "new")] == [5, 5]
    items.close()
    disk.close()
