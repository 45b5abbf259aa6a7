"""The rules about downtime accept what probes can know, and nothing else."""

from tests.worlds.record import Act, Downtime, Record
from tests.worlds.rules.downtime import wrong_downtime
from tests.worlds.rules.truth import Truth
from tests.worlds.world import Event, Service, World

OUTAGE, CUT = Event(20, "error", "oak", 100), Event(20, "cut", "oak", 100)


def broken(spans, events=(OUTAGE,), acts=(), *, locations=1, seconds=None):
    """Return the rules that this downtime breaks, for a service whose interval and timeout add up to 7 s."""
    downtime = Downtime(seconds or sum(end - start for start, end in spans), [(*span, 1.0) for span in spans])
    world = World((Service("oak"),), (), tuple(events), locations=locations)
    return {each.rule for each in wrong_downtime(Truth(Record(world, acts=list(acts), downtime={"oak": downtime})))}


def test_each_end_may_be_off_by_an_interval_and_a_timeout():
    assert broken([(27, 113)]) == broken([(13, 127)]) == set()
    assert broken([(28, 120)]) == broken([(20, 112)]) == broken([]) == {"missing_downtime"}
    assert broken([(12, 120)]) == broken([(20, 128)]) == {"false_downtime"}


def test_the_figure_is_the_sum_of_the_stretches():
    assert broken([(20, 120)], seconds=99) == {"downtime_sum"}


def test_the_time_between_flaps_is_no_downtime():
    assert broken([(20, 170)], [OUTAGE, Event(140, "hang", "oak", 30)]) == {"false_downtime"}


def test_only_the_time_without_any_canary_may_be_left_out():
    spans, death = [(20, 50), (90, 120)], Act(50, "canary_kill", 90, location="az1")
    assert broken(spans, acts=[death]) == set()
    assert broken(spans, acts=[death], locations=2) == broken(spans, acts=[Act(50, "kill", 90)]) == {"missing_downtime"}


def test_one_location_causes_downtime_only_once_no_other_runs():
    death = Act(70, "canary_kill", 300, location="az2")
    assert broken([], [CUT], locations=2) == broken([(70, 120)], [CUT], [death], locations=2) == set()
    assert broken([(20, 120)], [CUT], [death], locations=2) == {"false_downtime"}


def test_after_a_step_forward_downtime_goes_on_with_the_next_probe():
    events = OUTAGE, Event(60, "clock_ahead", "", 600)
    assert broken([(20, 60), (665, 720)], events) == set()
    assert broken([(20, 60), (666, 720)], events) == {"missing_downtime"}
    assert broken([(20, 60), (650, 720)], events) == {"false_downtime"}
