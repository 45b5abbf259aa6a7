"""The oracle accepts hand-written stories that keep the promises, and names the rule that each of the others breaks."""

import json
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from tests.worlds.record import Act, Hit, Record, Refusal, Request
from tests.worlds.rules.oracle import judge
from tests.worlds.world import EPOCH, Destination, Event, Service, Team, World

OAK, ELM = Service("oak"), Service("elm")
CHAT, PAGER, ALERTS = Destination("chat"), Destination("pager", "pagerduty"), Destination("alerts", "alertmanager")
OAK_FAILS, ELM_FAILS = Event(20, "error", "oak", 100), Event(60, "error", "elm", 100)


def chat(at, text, incident="i-1", to="chat"):
    body = {"commonAnnotations": {"description": text}, "incident": {"id": incident}, "notice": f"{incident}/{text}"}
    return Request(at, to, json.dumps(body).encode())


def pager(at, action, text="", key="i-1", severity="critical"):
    payload = {"severity": severity, "custom_details": {"page": text}}
    body = {"event_action": action, "dedup_key": key, "client_url": f"/incidents/{key}", "payload": payload}
    return Request(at, "pager", json.dumps(body).encode())


def alert(at, ends_at):
    body = {
        "labels": {"severity": "page", "service": "oak"},
        "annotations": {"description": "PAGE oak"},
        "generatorURL": "/incidents/i-1",
    }
    body["endsAt"] = datetime.fromtimestamp(ends_at, UTC).isoformat()
    return Request(at, "alerts", json.dumps([body]).encode(), clock=at)


def act(at, kind, seconds=0):
    return Act(at, kind, at + seconds, "i-1", frozenset({"oak"}))


def broken(*story, services=(OAK, ELM), destinations=(CHAT,), **settings):
    """Return the rules that a story of events, acts and requests breaks. It may leave out all probes."""
    kinds = Event, Act, Request, Hit, Refusal
    events, acts, requests, hits, refusals = (sorted(each for each in story if type(each) is kind) for kind in kinds)
    world = World(services, destinations, tuple(events), **settings)
    rules = {violation.rule for violation in judge(Record(world, requests, acts, hits, refusals=refusals))}
    return rules if hits else rules - {"first_probe"}


PAGE, RESOLVED = chat(28, "PAGE oak: HTTP 500"), chat(132, "RESOLVED oak: back")
PAGED = (OAK_FAILS, PAGE, RESOLVED)
TRIGGERED = (OAK_FAILS, pager(28, "trigger", "PAGE oak"), pager(132, "resolve"))


def test_an_outage_is_paged_in_time():
    assert broken(*PAGED) == set()
    assert broken(OAK_FAILS) == {"paged"}
    assert broken(OAK_FAILS, chat(45, "PAGE oak"), RESOLVED) == {"paged"}


def test_a_page_may_wait_for_the_engine_or_its_destination():
    late = (OAK_FAILS, chat(62, "PAGE oak"), RESOLVED)
    assert broken(*late, Act(21, "kill", 60)) == set()
    assert broken(*late, Event(21, "503", "chat", 30)) == set()


def test_a_later_outage_needs_a_page_of_its_own_unless_it_needs_the_first():
    elm_ends = chat(172, "RESOLVED elm", "i-2")
    assert broken(*PAGED, ELM_FAILS, chat(68, "PAGE elm", "i-2"), elm_ends) == set()
    joined = (OAK_FAILS, replace(ELM_FAILS, seconds=60), PAGE, chat(68, "UPDATE oak and elm"))
    assert broken(*joined, chat(132, "RESOLVED oak and elm")) == {"paged"}
    assert broken(*joined, chat(132, "RESOLVED oak and elm"), services=(OAK, replace(ELM, needs="oak"))) == set()


def test_a_pagers_alert_stands_for_a_follower_but_a_chat_must_hear_of_it():
    """A follower may be in an incident of its own, for which a pager has no alert."""
    story = (*TRIGGERED, replace(ELM_FAILS, seconds=60))
    settings = {"services": (OAK, replace(ELM, needs="oak")), "destinations": (PAGER,)}
    assert broken(*story, act(40, "acknowledge"), pager(40.1, "acknowledge"), **settings) == set()
    assert broken(*story, **settings) == set()
    assert broken(*PAGED, replace(ELM_FAILS, seconds=60), services=settings["services"]) == {"paged"}


def test_an_outage_that_began_before_the_page_rides_along():
    story = (OAK_FAILS, Event(26, "error", "elm", 94), PAGE, chat(33, "UPDATE oak and elm"))
    assert broken(*story, chat(132, "RESOLVED oak and elm")) == set()


def test_a_return_is_an_update_and_pages_when_it_stays_down():
    story = (*PAGED, Event(150, "error", "oak", 500), chat(158, "UPDATE oak: again"))
    assert broken(*story, chat(275, "PAGE oak: still"), seconds=400) == set()
    assert broken(*story, seconds=400) == {"stays_down"}
    assert broken(*story[:-1], chat(158, "PAGE oak: again"), seconds=400) == {"needless_return"}


def test_pagerduty_wakes_nobody_for_a_key_that_is_open():
    story = (OAK_FAILS, ELM_FAILS, pager(28, "trigger", "PAGE oak"), pager(68, "trigger", "PAGE oak and elm"))
    assert broken(*story, pager(172, "resolve"), destinations=(PAGER,)) == {"paged"}


def test_a_ticket_has_its_own_key():
    ticket = pager(10, "trigger", "TICKET oak", severity="warning")
    assert broken(*TRIGGERED, ticket, destinations=(PAGER,)) == {"ticket_key", "paged"}
    assert (
        broken(*TRIGGERED, pager(10, "trigger", "TICKET oak", "i-1.ticket", "warning"), destinations=(PAGER,)) == set()
    )


def test_a_pager_gets_no_resolve_for_what_it_never_had():
    assert broken(*TRIGGERED, pager(140, "resolve", key="i-2"), destinations=(PAGER,)) == {"stray_resolve"}


def test_a_pager_is_acknowledged_only_after_a_person_has():
    assert broken(*TRIGGERED, act(50, "acknowledge"), pager(50.1, "acknowledge"), destinations=(PAGER,)) == set()
    assert broken(*TRIGGERED, pager(50.1, "acknowledge"), destinations=(PAGER,)) == {"acknowledged_for_all"}
    assert broken(*TRIGGERED, act(50, "acknowledge"), destinations=(PAGER,)) == {"acknowledgement"}


def test_alertmanager_drops_an_alert_that_is_not_sent_again():
    story, settings = (Event(20, "error", "oak", 500), alert(28, 268)), {"destinations": (ALERTS,)}
    assert broken(*story, alert(200, 440), **settings) == set()
    assert broken(*story, **settings) == {"false_all_clear"}


def test_an_all_clear_follows_recovery_or_a_person():
    assert broken(OAK_FAILS, PAGE) == {"all_clear"}
    early = (OAK_FAILS, PAGE, chat(115, "RESOLVED oak"))
    assert broken(*early) == {"false_all_clear"}
    assert broken(*early, act(114.9, "resolve")) == set()


def test_a_pagers_alert_waits_only_for_its_own_services():
    story = (OAK_FAILS, Event(20, "error", "elm", 500), pager(28, "trigger", "PAGE oak and elm"))
    assert broken(*story, destinations=(PAGER,)) == set()
    assert broken(*story, destinations=(PAGER,), services=(OAK, replace(ELM, team="blue"))) == {"all_clear"}


def test_a_blip_does_not_page():
    assert broken(Event(26, "error", "oak", 2), PAGE, chat(40, "RESOLVED oak")) == {"needless_blip"}


def test_a_silence_holds_the_page_until_it_ends():
    muted = (OAK_FAILS, act(10, "silence", 60))
    assert broken(*muted, chat(73, "PAGE oak"), RESOLVED) == set()
    assert broken(*muted) == {"paged"}
    assert broken(*PAGED, act(10, "silence", 500)) == {"needless_muted"}
    assert broken(*PAGED, act(40, "silence", 30)) == {"paged_after_silence"}


@pytest.mark.parametrize(("kill_at", "rules"), [(28.01, set()), (40, {"duplicate", "needless_repeated"})])
def test_only_a_crash_during_its_delivery_repeats_a_page(kill_at, rules):
    assert broken(*PAGED, Act(kill_at, "kill", kill_at + 1), PAGE._replace(at=42)) == rules


def test_a_fallback_gets_the_page_of_a_destination_that_is_away():
    story, spare = (OAK_FAILS, Event(10, "503", "chat", 500)), Destination("spare", team=None)
    settings = {"destinations": (replace(CHAT, fallback="spare"), spare)}
    assert broken(*story, chat(48, "PAGE oak", to="spare"), chat(132, "RESOLVED oak", to="spare"), **settings) == set()
    assert broken(*story, **settings) == {"fallback"}


def test_an_escalation_comes_unless_somebody_has_acknowledged():
    settings = {"destinations": (CHAT, Destination("manager", team=None)), "escalation": 30}
    end = chat(132, "RESOLVED oak", to="manager")
    escalated = (chat(58, "PAGE oak\nNobody has acknowledged this.", to="manager"), end)
    acknowledged = (act(40, "acknowledge"), chat(40.1, "UPDATE oak\nAcknowledged by ada."))
    assert broken(*PAGED, *escalated, **settings) == set()
    assert broken(*PAGED, *acknowledged, **settings) == set()
    assert broken(*PAGED, **settings) == {"escalation"}
    assert broken(*PAGED, *acknowledged, *escalated, **settings) == {"needless_acknowledged"}
    assert broken(*PAGED, chat(58, "PAGE oak", to="manager"), end, **settings) == {"escalation_says_why"}


def test_an_unacknowledged_page_is_reminded():
    services = (replace(OAK, remind=60),)
    assert broken(*PAGED, chat(88, "REMINDER oak"), services=services) == set()
    assert broken(*PAGED, services=services) == {"reminder"}


def test_an_acknowledgement_does_not_outlast_a_restore():
    acknowledged = (act(40, "acknowledge"), chat(40.1, "UPDATE oak\nAcknowledged by ada."))
    story = (*PAGED, *acknowledged, Act(50, "backup", 50), Act(60, "restore", 63))
    assert broken(*story, chat(70, "PAGE oak: still")) == set()
    assert broken(*story) == {"paged_after_restore"}


def test_a_restore_opens_a_pagers_acknowledged_alert_anew():
    story = (*TRIGGERED, act(40, "acknowledge"), pager(40.1, "acknowledge"), Act(50, "backup", 50))
    story += (Act(60, "restore", 63), pager(70, "trigger", "PAGE oak: still"))
    assert broken(*story, pager(69.9, "resolve"), destinations=(PAGER,)) == set()
    assert broken(*story, destinations=(PAGER,)) == {"paged_after_restore"}


HOURLY = replace(OAK, every=3600, page_after=20)


def probes(answer, *times, location="az1"):
    return [Hit(at, "oak", location, answer) for at in times]


def canary(at, kind, seconds, location="az1"):
    return Act(at, f"canary_{kind}", at + seconds, location=location)


def test_retries_lead_from_a_failure_to_its_page_across_a_restart():
    story = (Event(0, "error", "oak", 500), *probes("error", 0, 0.3), canary(5, "kill", 1))
    settings = {"services": (replace(HOURLY, writes=True),)}
    assert broken(*story, *probes("error", 20), chat(20.1, "PAGE oak"), **settings) == set()
    assert broken(*story, **settings) == {"paged_once_seen"}


def blips(*starts, seconds=5):
    """Return outages of a check that runs every 5 s, each with its probes."""
    failures = [hit for at in starts for hit in probes("error", at + 0.5, at + 0.8, at + seconds - 1)]
    good = probes("ok", *(at + 0.5 for at in range(0, 900, 5) if at not in starts))
    return [*(Event(at, "error", "oak", seconds) for at in starts), *failures, *good]


@pytest.mark.parametrize(
    ("story", "is_needless"),
    [
        pytest.param(blips(20, 35), True, id="too short together"),
        pytest.param(blips(20, 120, 220), False, id="long enough together"),
        pytest.param(blips(20, 120, 720), True, id="over ten minutes apart"),
        pytest.param(blips(20, 30, 45, seconds=2), False, id="a partial failure"),
        pytest.param(blips(20, 30, 65, seconds=2), True, id="a span without a failure"),
    ],
)
def test_blips_page_only_if_they_add_up_or_are_a_partial_failure(story, is_needless):
    at = max(each.end for each in story if type(each) is Event)
    rules = broken(*story, chat(at, "PAGE oak"), services=(replace(OAK, page_after=10),), seconds=at + 1)
    assert rules == ({"needless_blip"} if is_needless else set())


def test_retries_lead_from_a_later_failure_to_its_update():
    story = (Event(0, "error", "oak", 50), *probes("error", 0, 0.3, 10), chat(10.1, "PAGE oak"), *probes("ok", 60, 70))
    story += (chat(70.1, "RESOLVED oak"), Event(110, "error", "oak", 500), *probes("error", 120))
    settings = {"services": (replace(OAK, every=60, page_after=10, writes=True),), "seconds": 170}
    assert broken(*story, *probes("error", 120.3, 130), chat(130.1, "UPDATE oak: again"), **settings) == set()
    assert broken(*story, **settings) == {"paged_once_seen"}


def test_a_restart_earns_no_retries():
    story = (Event(0, "error", "oak", 500), *probes("error", 0, 0.3, 20), chat(20.1, "PAGE oak"), canary(30, "kill", 1))
    settings = {"services": (replace(OAK, every=60, page_after=20, writes=True),), "seconds": 100}
    assert broken(*story, *probes("error", 25, 85), **settings) == set()
    assert broken(*story, *probes("error", 25, 31, 31.3, 51, 85), **settings) == {"retries"}


def test_a_healthy_check_that_writes_gets_only_its_planned_probes():
    settings = {"services": (replace(OAK, every=60, writes=True),), "seconds": 150}
    assert broken(*probes("ok", 0, 20, 80, 140), **settings) == set()
    assert broken(*probes("ok", 0, 20, 31, 80, 140), **settings) == {"retries"}
    assert broken(*probes("ok", 0, 20, 90), **settings) == {"planned_probe"}


def test_a_changed_check_is_probed_at_once_in_its_new_version():
    story, settings = (*probes("ok", 0), Act(50, "change", 50.3, edited="oak")), {"services": (HOURLY,)}
    assert broken(*story, Hit(50.3, "oak", "az1", "ok", revision=1), **settings) == set()
    assert broken(*story, *probes("ok", 51), **settings) == {"outdated_probe"}
    assert broken(*story, **settings) == {"first_probe"}


def test_extra_requests_keep_to_the_rate_and_to_retry_after():
    story, settings = (Event(0, "busy", "oak", 500), chat(20.1, "PAGE oak")), {"services": (HOURLY,)}
    assert broken(*story, *probes("busy", 0, 20.1, 40.2), **settings) == set()
    assert broken(*story, *probes("busy", 0, 0.3, 3, 20.1), **settings) == {"retry_after"}
    assert broken(*probes("ok", *range(11)), **settings) == {"request_rate"}


def test_a_recovery_needs_two_good_responses_and_no_failure_between():
    story = (Event(0, "error", "oak", 40), *probes("error", 0, 20), chat(20.1, "PAGE oak"), *probes("ok", 50))
    story, settings = (*story, chat(60.1, "RESOLVED oak")), {"services": (HOURLY,)}
    assert broken(*story, *probes("ok", 60), **settings) == set()
    assert broken(*story, **settings) == {"unproven_recovery"}
    assert broken(*story, *probes("hang", 55), *probes("ok", 60), **settings) == {"unproven_recovery"}


def test_a_dead_location_neither_blocks_a_page_nor_helps_to_one():
    story = (*probes("ok", 0), *probes("ok", 0, location="az2"), canary(5, "kill", 1000, "az2"))
    story, settings = (*story, Event(50, "error", "oak", 500), *probes("error", 50)), {"services": (HOURLY,)}
    assert broken(*story, chat(70.1, "PAGE oak"), locations=2, **settings) == set()
    assert broken(*story, locations=2, **settings) == {"paged_once_seen"}
    story = [hit for location in ("az1", "az2", "az3") for hit in probes("ok", 0, location=location)]
    story += [Event(10, "cut", "oak", 30), Event(80, "cut", "oak", 500, location="az2"), canary(30, "kill", 1000)]
    assert broken(*story, chat(100, "PAGE oak"), locations=3, **settings) == {"needless_blip"}


def test_a_burst_of_reloads_excuses_only_its_own_time():
    reloads = [Act(at, "reload", at + 0.3) for at in range(21, 100, 4)]
    assert broken(OAK_FAILS, *reloads, chat(29, "PAGE oak"), RESOLVED) == set()
    assert broken(OAK_FAILS, *reloads, chat(60, "PAGE oak"), RESOLVED) == {"paged"}


def test_a_stuck_run_pages_when_its_grace_is_over():
    story = (Event(20, "stuck", "oak", 100), Hit(20, "oak", "", "stuck"), Act(22, "reload", 22.3))
    settings = {"services": (replace(HOURLY, is_job=True),)}
    assert broken(*story, chat(30.5, "PAGE oak"), chat(120.1, "RESOLVED oak"), **settings) == set()
    assert broken(*story, **settings) == {"paged"}


def test_a_team_escalates_to_its_own_target_whatever_others_acknowledge():
    settings = {
        "services": (OAK, replace(ELM, team="blue")),
        "teams": (Team("red", ((30, "leads"),)), Team("blue", ((10, "others"),)), Team("leads"), Team("others")),
        "destinations": (CHAT, Destination("leads", team="leads"), Destination("others", team="others")),
    }

    def escalated(at, to):
        return chat(at, "PAGE oak\nNobody has acknowledged this.", to=to), chat(132, "RESOLVED oak", to=to)

    right = (*PAGED, *escalated(58, "leads"))
    assert broken(*right, **settings) == set()
    assert broken(*PAGED, *escalated(38, "leads"), **settings) == {"needless_early"}
    assert broken(*PAGED, Act(40, "acknowledge", 40, "i-2", frozenset({"elm"})), **settings) == {"escalation"}
    assert broken(*right, *escalated(58, "others"), **settings) >= {"needless_not_theirs", "not_escalated"}
    assert broken(*right, chat(70, "TICKET oak", "i-2", to="leads"), **settings) == {"not_escalated"}


def test_tickets_wait_for_the_hours_on_the_local_clock_and_pages_do_not():
    settings = {"teams": (Team("red", hours="mon-fri 10:00-18:00"),), "time_zone": "Europe/Berlin", "locations": 2}
    settings["epoch"], cut = EPOCH - 150, Event(20, "cut", "oak", 300)
    assert broken(cut, chat(151, "TICKET oak"), **settings) == set()
    assert broken(cut, chat(60, "TICKET oak"), **settings) == {"ticket_out_of_hours"}
    assert broken(cut, chat(170, "TICKET oak"), **settings) == {"ticket"}
    assert broken(cut, Event(100, "clock", "", 3600), chat(151, "TICKET oak"), **settings) == {"ticket_out_of_hours"}
    assert broken(OAK_FAILS, **settings) == {"paged"}


@pytest.mark.parametrize(
    ("writes", "at", "rules"), [(True, 140, set()), (True, 160, {"paged"}), (False, 140, {"paged"})]
)
def test_a_rare_check_that_writes_may_take_the_longer_wait(writes, at, rules):
    rare = replace(OAK, every=90, writes=writes, page_after=None)
    assert broken(Event(20, "error", "oak", 200), chat(at, "PAGE oak"), services=(rare,), seconds=200) == rules


def test_only_a_return_that_it_names_keeps_a_pagers_alert_open():
    story = (*TRIGGERED[:2], Event(40, "error", "elm", 5))
    returns, watching = Event(80, "error", "elm", 5), pager(132, "trigger", "UPDATE elm\nelm  recovered; watching")
    assert broken(*story, returns, watching, destinations=(PAGER,)) == set()
    for alone in (returns, watching):
        assert broken(*story, alone, destinations=(PAGER,)) == {"all_clear"}


@pytest.mark.parametrize(("ends_at", "rules"), [(185, set()), (250, {"all_clear"})])
def test_an_alert_that_a_restore_brings_back_ends_after_another_recovery(ends_at, rules):
    story = (*TRIGGERED, Act(100, "backup", 100), Act(167, "restore", 170), pager(170.1, "trigger", "PAGE oak"))
    assert broken(*story, pager(ends_at, "resolve"), destinations=(PAGER,)) == rules


def test_a_resolve_without_an_alert_needs_a_failed_trigger_with_its_key():
    def refused(key):
        return Refusal(5, "pager", body=pager(5, "trigger", key=key).body)

    story = (*TRIGGERED, pager(10, "resolve", key="i-0"))
    assert broken(*story, refused("i-0"), destinations=(PAGER,)) == set()
    assert broken(*story, refused("i-9"), destinations=(PAGER,)) == {"stray_resolve"}


@pytest.mark.parametrize(
    ("at", "words", "rules"),
    [
        (60, "Down since 09:00:22 UTC (38 s)", set()),
        (60, "Down since 09:00:10 UTC (50 s)", {"true_start"}),
        (60, "oak has been down everywhere since 09:00:50 UTC (10 s)", {"true_start"}),
        (60, "oak  HTTP 500, since 09:00:50 UTC", {"true_start"}),
        (60, "Failing since 09:00:22 UTC (6 s)", {"true_duration"}),
        (60, "Down again since 09:00:22 UTC (38 s)", {"true_state"}),
        (290, "Down since 09:00:22 UTC (4 min 28 s)", {"true_state"}),
    ],
)
def test_an_update_says_what_is_true(at, words, rules):
    assert broken(*PAGED, chat(at, f"UPDATE oak\n{words}.")) == rules
