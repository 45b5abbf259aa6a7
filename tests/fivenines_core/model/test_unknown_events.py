"""Which unknown times an operator is asked to settle, and how a missing verdict reads."""

from cfa.uptime.timeline import Uptime
from fivenines_core.model.unknown_events import blocking_times, decisive_times, owed_sentences, to_settle, verdict_text
from fivenines_core.wire.api_customers import CustomerLine, CustomerRow
from fivenines_core.wire.progress import UnknownTime

NOON = 1_709_553_600
HOUR = 3_600
DAY = 24 * HOUR
BEFORE = UnknownTime("api", NOON - 20 * DAY, NOON, "not_yet_watched")


def undecided(*unknown):
    return Uptime(
        uptime_verdict="not_enough_watched",
        downtime_allowed_seconds=2_592,
        most_downtime_seconds=sum(each.seconds for each in unknown),
        unknown=unknown,
    )


def test_a_new_service_has_nothing_to_settle_even_after_a_short_break():
    line = undecided(BEFORE, UnknownTime("api", NOON + HOUR, NOON + HOUR + 900, "not_watched"))
    assert blocking_times(line) == []
    assert verdict_text(line, "UTC") == "no verdict yet, because it was not monitored before 4 Mar 12:00 UTC"


def test_a_long_break_is_named_although_the_service_is_new():
    stop = UnknownTime("api", NOON + HOUR, NOON + 3 * HOUR, "not_watched")
    line = undecided(BEFORE, stop)
    assert blocking_times(line) == [stop]
    assert verdict_text(line, "UTC") == "no verdict, because it was not monitored from 4 Mar 13:00 to 15:00 UTC"


def test_the_time_before_monitoring_is_to_be_settled_only_once_a_statement_waits():
    line = CustomerLine(
        service="api",
        uptime=1.0,
        uptime_estimated=False,
        watched_seconds=DAY,
        downtime_seconds=0.0,
        planned_downtime_seconds=0.0,
        excluded_downtime_seconds=0.0,
        uptime_verdict="not_enough_watched",
        downtime_allowed_seconds=2_592,
        time_left_seconds=2_592,
        credit_percent=0.0,
        credit_is_minimum=True,
        credit_rests_on_estimate=False,
        most_downtime_seconds=BEFORE.seconds,
        unknown=(BEFORE,),
        is_unknown_decisive=True,
    )
    terms = {"name": "acme", "title": "Acme", "sla": "gold", "target": 0.999, "period": "2024-03", "start": 0, "end": 1}
    assert not decisive_times(CustomerRow(**terms, lines=(line,), state="running"), line)
    assert decisive_times(CustomerRow(**terms, lines=(line,), state="draft"), line) == (BEFORE,)


def test_services_that_were_unknown_together_are_one_event_whatever_their_reasons():
    unknown = [
        UnknownTime("shop", NOON, NOON + HOUR, "not_watched"),
        UnknownTime("web", NOON, NOON + HOUR, "not_watched"),
        UnknownTime("api", NOON - 20, NOON + HOUR, "unreadable"),
    ]
    (found,) = to_settle(unknown, 3).longest
    assert found.event.own_times == {"api": (NOON - 20, NOON + HOUR)}
    assert list(found.reasons()) == [
        "api is unknown, because its requests could not all be read.",
        "shop and web are unknown, each because it was not monitored.",
    ]


def test_the_longest_times_are_named_and_the_others_are_counted():
    unknown = [UnknownTime("api", NOON + day * DAY, NOON + day * DAY + 600 * day, "unscraped") for day in range(1, 6)]
    found = to_settle(unknown, 2)
    assert [each.times for each in found.longest] == [[unknown[3]], [unknown[4]]]
    assert found.rest == "and 3 more, of 1 h in all"


def test_the_working_days_before_monitoring_are_settled_at_once():
    days = [UnknownTime("api", NOON + day * DAY, NOON + day * DAY + 8 * HOUR, "not_yet_watched") for day in range(9)]
    (found,) = to_settle(days, 3).longest
    assert found.event.span == (days[0].start, days[-1].end)


def test_owed_time_needs_no_operator():
    owed = [UnknownTime("api", NOON, NOON + HOUR, "owed")]
    assert to_settle(owed, 3) == ([], [])
    (sentence,) = owed_sentences(owed, "UTC")
    assert sentence.endswith("from 4 Mar 12:00 to 13:00 UTC. This settles itself when they have been read.")
