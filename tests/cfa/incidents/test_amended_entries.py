"""Triage amends a detector's timeline entry by its id, whatever else happens at the same time."""

from dataclasses import replace

import msgspec

from cfa.incidents.actions import OperatorAction
from cfa.incidents.evidence import Evidence
from cfa.incidents.lifecycle import append_event, close_incident
from cfa.incidents.silence import Mute
from cfa.incidents.timeline import MAX_ENTRIES
from cfa.incidents.triage import Triage
from cfa.incidents.triaged import TriagedIncident
from cfa.migrations.readers.incidents import upgrade_incidents_in
from tests.cfa.shell_world import EPOCH, incident

SILENCE = Mute(id="s-1", kind="silence", scope={"zone": "az1"}, starts_at=EPOCH, ends_at=EPOCH + 100, author="ann")


def page():
    return append_event(replace(incident(), timeline=()), "paged", EPOCH + 1, "r")


def shown(view):
    return [(entry.event, entry.by, entry.note) for entry in view.timeline]


def test_a_page_that_is_held_back_and_released_in_one_instant_is_shown_as_sent():
    triage = Triage(Evidence(dict))
    triage.mutes[SILENCE.id] = SILENCE
    paged = page()
    triage.process_events([paged])
    triage.apply_action(OperatorAction(kind="expire", by="ann", object_id=SILENCE.id), paged.at)
    triage.review_all(paged.at)
    timeline = triage.view(paged.incident).timeline
    assert timeline[0].note == "a page was held back"
    assert timeline[-1].event == "paged"


def test_an_operator_is_named_only_for_their_own_close():
    triage = Triage(Evidence(dict))
    by_itself = close_incident(page().incident, EPOCH + 5, "recovered")
    by_hand = close_incident(by_itself.incident, EPOCH + 5, "resolved")
    triage.process_events([by_itself])
    resolve = OperatorAction(kind="resolve", by="bob", object_id=by_hand.incident.id, text="fixed")
    triage.record_manual_close(resolve, [by_hand], EPOCH + 5)
    assert shown(triage.view(by_hand.incident))[1:] == [("closed", None, None), ("closed", "bob", "fixed")]


def test_no_id_is_used_again_when_a_full_timeline_drops_entries():
    latest = page().incident
    for _ in range(MAX_ENTRIES + 2):
        latest = append_event(latest, "updated", EPOCH + 2, "r").incident
    assert len({entry.id for entry in latest.timeline}) == MAX_ENTRIES
    assert latest.timeline[-1].id == MAX_ENTRIES + 3


def test_the_times_that_older_releases_stored_amend_the_detectors_copy_too():
    closed = close_incident(page().incident, EPOCH + 5, "resolved").incident
    copies = [msgspec.json.decode(msgspec.json.encode(closed)) for _ in range(2)]
    for entry in (entry for copy in copies for entry in copy["timeline"]):
        del entry["id"]
    signature = {"at": EPOCH + 5, "by": "bob", "note": "fixed"}
    stored = {
        "detector": [copies[0]],
        "desk": {"dossiers": [{"incident": copies[1], "hushed": [EPOCH + 1], "signatures": [signature]}]},
    }

    upgrade_incidents_in(stored, has_entry_ids=False)
    view = msgspec.convert(stored["desk"]["dossiers"][0], TriagedIncident).view(closed.from_json(stored["detector"][0]))
    assert shown(view) == [("muted", None, "a page was held back"), ("closed", "bob", "fixed")]
