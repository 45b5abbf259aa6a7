"""No other process can open a database that is in use."""

import subprocess
import sys
from contextlib import closing
from pathlib import Path

from cluster.storage.disk import RealDisk
from cluster.storage.table import ItemTable

TAKE_LOCK = "import fcntl, sys; fcntl.lockf(open(sys.argv[1], 'r+b'), fcntl.LOCK_EX | fcntl.LOCK_NB)"


def is_locked(path: Path) -> bool:
    result = subprocess.run([sys.executable, "-c", TAKE_LOCK, path], capture_output=True, check=False)
    return b"BlockingIOError" in result.stderr


def test_verifying_pages_keeps_the_lock_until_the_table_is_closed(tmp_path: Path) -> None:
    with closing(ItemTable(RealDisk(tmp_path, "n"))) as table:
        assert is_locked(tmp_path / "items.db")
        descriptors = len(list(Path("/dev/fd").iterdir()))
        for _ in range(100):
            assert table.verify_pages() == (set(), None)
        assert is_locked(tmp_path / "items.db")
        assert len(list(Path("/dev/fd").iterdir())) < descriptors + 50
    assert not is_locked(tmp_path / "items.db")
