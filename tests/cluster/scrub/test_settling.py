"""Scrub's decisions: which replicas differ, which rows are suspect, and which copy is correct."""

import dataclasses

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.config.topology import key_hash
from cluster.contract.messages import Bucket, DigestIs, Row
from cluster.replication.messages import Ballot, Entry
from cluster.scrub.comparison import compare, dissenters, suspicious
from cluster.scrub.digest import Digester, before, bucket_of, is_sound, print_of
from cluster.scrub.schedule import GroupScrub, Schedule, ScrubSettings
from cluster.scrub.settling import ARCHIVE, DamagedRow, Seen, Verdict, settle, vote_of, with_corroboration
from cluster.storage.records import (
    SCRUB_MARKER,
    Change,
    changes_of,
    effects_of,
    encode_change,
    encode_erasure,
    item_checksum,
    split_at_markers,
)

NODES = ("az1-node-1", "az2-node-1", "az3-node-1")


def row(pk, lsn=1, body=b"body", sk=b""):
    """A sound row."""
    return Row(key_hash(pk), pk, sk, lsn, item_checksum(pk, sk, body, lsn), body)


def digest(rows, lsn=9):
    """The digest of rows in any order."""
    digester = Digester()
    digester.take(sorted(rows, key=lambda r: (r.hash, r.partition_key, r.sort_key)))
    return digester.digest(lsn)


rows = st.dictionaries(st.binary(min_size=1, max_size=3), st.integers(1, 5), max_size=12).map(
    lambda found: {pk: row(pk, lsn) for pk, lsn in found.items()}
)
ROWS = (row(b"k", 1), row(b"k", 2, b"other"))
votes = st.sampled_from([*ROWS, Seen.ABSENT, DamagedRow(9, 9), DamagedRow(ROWS[0].lsn, ROWS[0].checksum)])


@st.composite
def harm(draw, sound):
    """One replica's rows after something has happened to some of them."""
    damaged = dict(sound)
    for pk in draw(st.lists(st.sampled_from(sorted(sound) or [b"?"]), max_size=3, unique=True)):
        if pk not in sound:
            continue
        old = sound[pk]
        kind = draw(st.sampled_from(["body", "key", "lsn", "checksum", "gone"]))
        if kind == "gone":
            del damaged[pk]
        elif kind == "body":
            damaged[pk] = msgspec.structs.replace(old, body=old.body + b"x")
        elif kind == "key":
            damaged[pk] = msgspec.structs.replace(old, partition_key=old.partition_key + b"x")
        elif kind == "lsn":
            damaged[pk] = msgspec.structs.replace(old, lsn=-old.lsn)
        else:
            damaged[pk] = msgspec.structs.replace(old, checksum=old.checksum ^ 1)
    if draw(st.booleans()):
        damaged[b"nobody"] = row(b"nobody", 3)
    return damaged


@pytest.mark.slow
@given(rows, st.data())
def test_any_damage_to_one_replica_is_found_and_settled_by_the_others(sound, data):
    """Every row that differs is in a bucket that differs and is suspicious, and the two sound replicas decide about it."""
    damaged = data.draw(harm(sound))
    held = dict(zip(NODES, (list(sound.values()), list(damaged.values()), list(sound.values())), strict=True))
    findings = compare({name: digest(found) for name, found in held.items()})
    assert bool(findings) == (sound != damaged)
    assert all(finding.differ == (NODES[1],) for finding in findings)
    suspects = set()
    for finding in findings:
        prints = {n: [print_of(r) for r in found if bucket_of(r.hash) == finding.bucket] for n, found in held.items()}
        suspects |= set(suspicious(prints, upto=9))
    places = {n: {(r.hash, r.partition_key, r.sort_key): r for r in found} for n, found in held.items()}
    different = {
        p for p in {*places[NODES[0]], *places[NODES[1]]} if places[NODES[0]].get(p) != places[NODES[1]].get(p)
    }
    assert suspects == different
    for place in suspects:
        settled = settle({name: vote_of(found.get(place)) for name, found in places.items()})
        right = places[NODES[0]].get(place)
        assert settled.verdict == (Verdict.ERASE if right is None else Verdict.REWRITE)
        assert (settled.row, settled.wrong) == (right, (NODES[1],))


@pytest.mark.slow
@given(st.lists(votes, min_size=1, max_size=4), st.none() | votes)
def test_a_repair_needs_more_than_one_vote(replicas, archive):
    """It needs a sound majority of at least two, or the archive's vote in a tie. The order does not matter."""
    by_voter = {f"n{n}": vote for n, vote in enumerate(replicas)} | ({} if archive is None else {ARCHIVE: archive})
    settled = settle(by_voter)
    assert settle(dict(reversed(by_voter.items()))) == settled
    if settled.verdict in (Verdict.REWRITE, Verdict.ERASE):
        winner = settled.row if settled.verdict is Verdict.REWRITE else Seen.ABSENT
        counted = {
            name: ROWS[0] if vote == DamagedRow(ROWS[0].lsn, ROWS[0].checksum) else vote
            for name, vote in by_voter.items()
        }
        voters = [name for name, vote in counted.items() if vote == winner]
        others = [name for name, vote in counted.items() if vote != winner and not isinstance(vote, DamagedRow)]
        assert len(voters) >= 2
        assert winner in by_voter.values()
        # A witness of a row that nobody has any more may have been counted among the others here.
        assert ROWS[0] not in by_voter.values() or len(voters) >= len(others)
        assert any(vote != winner for name, vote in by_voter.items() if name != ARCHIVE)
    elif settled.verdict is Verdict.AGREED:
        assert len(set(replicas)) == 1
        assert not isinstance(replicas[0], DamagedRow)
        assert archive in (None, replicas[0])
    elif settled.verdict is Verdict.ARCHIVE_DIFFERS:
        assert len(set(replicas)) == 1
        assert archive != replicas[0]


def test_a_damaged_row_corroborates_a_sound_one_with_its_lsn_and_checksum():
    """It does not if it was another row, or if there is no sound one."""
    right, other = row(b"k", 2), row(b"k", 1, b"old")
    corrupt = vote_of(msgspec.structs.replace(right, body=b"rot"))
    assert settle({"a": corrupt, "b": right}).row == right
    assert settle({"a": corrupt, "b": right, "c": corrupt}).wrong == ("a", "c")
    assert settle({"a": corrupt, "b": other}).verdict is Verdict.UNDECIDED
    assert settle({"a": corrupt, "b": corrupt, "c": corrupt}).verdict is Verdict.UNDECIDED
    assert settle({"a": corrupt, "b": corrupt, "c": Seen.ABSENT}).verdict is Verdict.UNDECIDED
    assert settle({"a": corrupt, "b": other, "c": right}).row == right


def test_a_lagging_replica_counts_only_if_a_damaged_row_confirms_it():
    """The damaged row must have its LSN and checksum. An old absence never counts."""
    right, old = row(b"k", 2), row(b"k", 1, b"old")
    corrupt = vote_of(msgspec.structs.replace(right, body=b"rot"))
    assert settle(with_corroboration({"a": corrupt}, {"b": right})).row == right
    assert settle(with_corroboration({"a": corrupt}, {"b": old, "c": Seen.ABSENT})).verdict is Verdict.UNDECIDED
    assert with_corroboration({"a": right}, {"b": right, "c": old}) == {"a": right}


def test_the_archive_breaks_a_tie():
    """Two replicas that lack a row do not outvote the third when the archive has it too; without the archive they do."""
    right = row(b"k")
    by_voter = {"a": right, "b": Seen.ABSENT, "c": Seen.ABSENT}
    assert settle(by_voter).verdict is Verdict.ERASE
    assert settle({**by_voter, ARCHIVE: right}).row == right
    assert settle({"a": right, "b": row(b"k", 2), "c": DamagedRow(9, 9)}).verdict is Verdict.UNDECIDED


def test_what_was_written_after_the_marker_is_not_suspicious():
    """A replica that is ahead of the others, by new and by changed rows, is not suspected for them."""
    old, new = row(b"k", 3), row(b"k", 12, b"new")
    assert suspicious({"a": [print_of(new), print_of(row(b"l", 11))], "b": [print_of(old)]}, upto=9) == ()
    assert suspicious({"a": [print_of(old)], "b": []}, upto=9) == ((old.hash, b"k", b""),)


def test_a_row_under_a_key_that_is_not_its_own_is_not_sound():
    """A row is sound only where its key belongs, even when its checksum is right."""
    good = row(b"k")
    assert is_sound(good)
    assert not is_sound(msgspec.structs.replace(good, hash=good.hash ^ 1))


def test_buckets_cut_the_ring_in_order():
    """Whatever comes after the beginning of a bucket, and before the next one's, is of that bucket; an empty group has none."""
    assert before(0) is None
    for bucket in (1, 17, 255):
        start = before(bucket)
        assert bucket_of(start[0]) == bucket
        assert bucket_of(start[0] - 1) == bucket - 1
    assert digest([]) == DigestIs(9, ())
    assert (
        compare({"a": DigestIs(9, (Bucket(1, b"x", 1, 1),)), "b": DigestIs(9, (Bucket(1, b"x", 1, 1),))})[0].damaged
        == 2
    )


def test_replicas_outside_the_majority_dissent():
    """Without a majority, all do."""
    assert dissenters({"a": 1, "b": 1, "c": 2}) == ("c",)
    assert dissenters({"a": 1, "b": 2}) == ("a", "b")
    assert dissenters({"a": None, "b": None}) == ()


def test_markers_and_erasures_are_not_changes():
    """A marker does nothing to any item; an erasure removes a row from a table, and is nothing to the archive; a change is one to both."""
    place = (1, b"\xffk", b"s")
    assert changes_of(SCRUB_MARKER) == ()
    assert effects_of(SCRUB_MARKER) == ()
    assert changes_of(encode_erasure(place)) == ()
    assert effects_of(encode_erasure(place)) == (Change(*place, None),)
    change = Change(1, b"k", b"", b"v")
    assert changes_of(encode_change(change)) == effects_of(encode_change(change)) == (change,)
    assert changes_of(b"") == ()


@pytest.mark.slow
@given(st.lists(st.booleans(), max_size=10))
def test_entries_are_split_after_every_marker(marks):
    """The pieces are the entries, in order; a marker is only ever the last of a piece."""
    entries = [Entry(n, Ballot(1, "n"), SCRUB_MARKER if mark else b"x") for n, mark in enumerate(marks, start=1)]
    pieces = list(split_at_markers(entries))
    assert [entry for piece in pieces for entry in piece] == entries
    assert all(pieces)
    assert not any(entry.payload == SCRUB_MARKER for piece in pieces for entry in piece[:-1])


def test_scrubs_are_spread_out_and_damage_brings_the_next_one_forward():
    """Groups led from one moment on are scrubbed once a period each, at different times; one with repairs soon again, but not at once."""
    schedule = Schedule(ScrubSettings(every_seconds=60.0, reference_every=4))
    names = [f"t/{n}" for n in range(8)]
    schedule.leads(names, 0.0)
    assert len({standing.due_at for standing in schedule.standings.values()}) == 8
    scrubbed: dict[str, list[float]] = {name: [] for name in names}
    with_archive = 0
    for at in range(240):
        while (name := schedule.due(float(at))) is not None:
            with_archive += schedule.begins(name, float(at))
            scrubbed[name].append(float(at))
    assert all(len(times) == 4 for times in scrubbed.values())
    assert with_archive == 8
    assert schedule.age(240.0) == 240.0
    found = GroupScrub(
        lsn=1, at=0.0, seconds=0.1, replicas=NODES, complete=True, reference="not asked", repaired=1, mismatches=1
    )
    assert not found.clean
    assert dataclasses.replace(found, repaired=0, mismatches=0).clean
    last = scrubbed["t/0"][-1]
    schedule.ended("t/0", found, last)
    assert schedule.standings["t/0"].due_at == last + 6.0
    schedule.leads([], 300.0)
    assert schedule.age(300.0) is None
