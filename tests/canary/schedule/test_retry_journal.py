"""The file of owed retries holds each check's latest state, or nothing."""

from canary.schedule import retry_journal
from canary.schedule.retry_journal import RetryJournal
from canary.schedule.retry_state import RetryState


def stored(path, monotonic=50.0, utc=1030.0):
    return {name: (state.spent, shift) for name, state, shift in RetryJournal(path).read("abc", monotonic, utc)}


def test_the_last_whole_line_of_each_known_check_holds(tmp_path):
    journal = RetryJournal(path := tmp_path / "retries.jsonl")
    for name, state in [
        ("a", RetryState(1)),
        ("b", RetryState(1)),
        ("a", RetryState(2)),
        ("b", None),
        ("z", RetryState(1)),
    ]:
        journal.write(name, state, 500.0, 1000.0)
    path.write_bytes(path.read_bytes() + b'{"check": "a", "mono')
    assert stored(path) == {"a": (2, -480.0)}


def test_a_clock_that_was_set_back_moves_nothing_into_the_future(tmp_path):
    RetryJournal(path := tmp_path / "retries.jsonl").write("a", RetryState(1), 500.0, 9000.0)
    assert stored(path) == {"a": (1, -450.0)}


def test_the_file_stays_small_and_keeps_what_an_earlier_run_stored(tmp_path, monkeypatch):
    monkeypatch.setattr(retry_journal, "SPARE_LINES", 5)
    RetryJournal(path := tmp_path / "retries.jsonl").write("a", RetryState(1), 500.0, 1000.0)
    journal = RetryJournal(path)
    list(journal.read("abc", 50.0, 1030.0))
    for spent in range(100):
        journal.write("b", RetryState(spent), 50.0, 1030.0)
    assert stored(path) == {"a": (1, -480.0), "b": (99, 0.0)}
    assert len(path.read_bytes().splitlines()) <= 10


def test_a_file_that_cannot_be_written_is_removed_and_later_restored(tmp_path):
    journal = RetryJournal(path := tmp_path / "retries.jsonl")
    journal.write("a", RetryState(1), 50.0, 1030.0)
    path.unlink()
    path.symlink_to("/dev/full")
    journal.write("a", RetryState(2), 50.0, 1030.0)
    assert not path.exists()
    journal.write("b", RetryState(1), 50.0, 1030.0)
    assert stored(path) == {"a": (2, 0.0), "b": (1, 0.0)}
