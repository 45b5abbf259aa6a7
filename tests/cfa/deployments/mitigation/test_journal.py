"""The journal of mitigations survives a power failure."""

import os
from pathlib import Path

import pytest

from cfa.deployments.mitigation.decision import MitigationRecord
from cfa.deployments.mitigation.mitigator import Journal
from fivenines_core.io import durable_files


def test_an_action_is_synced_with_its_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    synced = []
    monkeypatch.setattr(durable_files, "sync_file", lambda descriptor: synced.append(os.fstat(descriptor).st_ino))
    path = tmp_path / "journal.json"
    Journal(path).put(MitigationRecord(key="k", hook="shift", incident="i-1", scope={}, decided_at=0, dry_run=False))
    assert synced == [path.stat().st_ino, tmp_path.stat().st_ino]
