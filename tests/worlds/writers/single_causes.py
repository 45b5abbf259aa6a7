"""Plots with at most one cause for a page."""

from tests.worlds.writers.draft import ALL, FIRST, FOREVER, SECOND, Draft
from tests.worlds.writers.model import CALLERS, FILES, LISTED_FILES, QUIET_TENANT, REPLICAS, SHIPPERS


def _outage(draft: Draft, host: str, share: float = 1.0, **fields) -> None:
    """Let an outage last for long enough to page twice."""
    start, long = draft.start(), draft.long(host)
    wait = draft.may_acknowledge(start + draft.pick(55, long))
    draft.fail(start, long + 40 + wait, share, host=host, **fields)


def one_writer_fails(draft: Draft) -> None:
    draft.hire()
    _outage(draft, FIRST, draft.pick(1.0, 1.0, 0.4))


def a_late_writer_fails(draft: Draft) -> None:
    draft.hire(*[1] * draft.pick(1, 2, 2), slowest=30)
    draft.make_punctual(FIRST, **{draft.in_turn("lag", "behind"): draft.pick(45, 120, 200)})
    _outage(draft, FIRST)


def requests_time_out(draft: Draft) -> None:
    draft.hire(*[1] * draft.pick(1, 2), kinds=(SHIPPERS, FILES), slowest=60)
    draft.change(FIRST, timeout=draft.pick(60, 300, 300, 600))
    _outage(draft, FIRST, draft.in_turn(0.6, 1.0, 0.6))


def a_slow_and_a_quick_writer(draft: Draft) -> None:
    draft.hire(1, draft.pick(1, 4))
    draft.make_punctual(FIRST)
    draft.make_punctual(SECOND, every=draft.pick(60, 60, 120), batches=draft.pick(1, 4))
    start, host = draft.start(), draft.in_turn(FIRST, SECOND)
    draft.may_acknowledge(start + draft.long(host))
    draft.fail(start, draft.long() + 130, host=host)


def all_writers_fail(draft: Draft) -> None:
    """Mostly, the failures of one arrive only after the page."""
    draft.hire()
    if slowness := draft.in_turn({"lag": draft.pick(45, 80)}, {"every": 60}, None):
        draft.make_punctual(FIRST)
        draft.make_punctual(SECOND, **slowness)
    _outage(draft, ALL, draft.pick(1.0, 1.0, 0.3))


def one_tenant_fails(draft: Draft) -> None:
    draft.hire(has_tenants=True, rate=40)
    _outage(draft, draft.pick(FIRST, ALL), part=draft.pick("acme", "globex", "hooli"))


def a_tenant_is_late_to_show(draft: Draft) -> None:
    draft.hire(has_tenants=True, rate=60, slowest=15)
    start = draft.start()
    draft.fail(start, 240, part="globex")
    draft.go_on(start + 1, 239, part=QUIET_TENANT)
    draft.add(start + 60, "acknowledge")


def one_small_balancer_fails(draft: Draft) -> None:
    kind = draft.in_turn(SHIPPERS, CALLERS, FILES)
    weights = draft.pick([1] * 12, [1, 4, 4, 4], [1, 4, 4, 4])
    draft.hire(*weights, kinds=(kind,), slowest=30, rate=40, is_of_balancers=True, has_tenants=False)
    draft.fail(draft.start(), draft.long(FIRST), host=FIRST)


def a_partial_repair(draft: Draft) -> None:
    draft.hire(slowest=60, rate=40)
    draft.objective, share = draft.in_turn((99.9, 0.06), (99.5, 0.24), (99.99, 0.007), (99.9, 0.07))
    repaired_at = draft.fail(draft.start(), draft.long())
    draft.go_on(repaired_at, draft.long() + 60, share)


def one_writer_is_repaired_first(draft: Draft) -> None:
    draft.hire(slowest=60)
    repaired_at = draft.fail(draft.start(), draft.long())
    draft.go_on(repaired_at, draft.long(), host=FIRST)


def a_swinging_share(draft: Draft) -> None:
    draft.hire(slowest=30, rate=40)
    host = draft.pick(FIRST, ALL)
    at = draft.fail(draft.start(), draft.long(host), 0.6, host=host)
    draft.add(at, "acknowledge")
    for seconds in draft.in_turn((80, 80), (200,), (450,)):
        at = draft.go_on(at, seconds, 0.12, host=host)
        at = draft.go_on(at, 80, 0.6, host=host)


def a_new_part_pattern(draft: Draft) -> None:
    draft.hire(has_tenants=True, slowest=30, next_part_pattern=r"([^.]+)\.test")
    start = draft.start()
    taken_at = draft.add(start + draft.long(), "acknowledge")
    changed_at = draft.add(taken_at + draft.in_turn(130, 20), "change")
    draft.fail(start, changed_at + draft.long() - start, part="globex")


def a_blip(draft: Draft) -> None:
    draft.hire()
    end = draft.add(draft.start(), "background", draft.pick(3, 8), share=1.0, host=draft.pick(FIRST, ALL))
    draft.last_until(end + draft.long())


def a_quick_writer_fails_mildly(draft: Draft) -> None:
    """Its failures would be enough only without the requests of the slow one."""
    draft.hire(1, 19, rate=80, has_tenants=False)
    draft.objective = 99.9
    draft.make_punctual(FIRST)
    draft.make_punctual(SECOND, every=draft.pick(60, 120))
    draft.last_until(draft.add(draft.start(), "background", 200, share=0.4, host=FIRST))


def nothing_fails(draft: Draft) -> None:
    draft.hire(1, 1, 0.002)
    draft.last_until(draft.add(draft.start(), "scale_in", host=SECOND) + 460)


def an_outage_within_a_mute(draft: Draft) -> None:
    draft.hire(slowest=60)
    draft.make_punctual(FIRST, **draft.in_turn({"lag": 80}, {"lag": 150}, {"behind": 120}, {"every": 60}))
    start = draft.start()
    end = draft.fail(start, draft.long(), host=draft.pick(FIRST, FIRST, ALL))
    draft.add(start - 10, draft.pick("silence", "maintenance"), end - start + 20)


def an_outage_within_a_stall(draft: Draft) -> None:
    draft.hire(slowest=30)
    draft.change(FIRST, speed=draft.in_turn(2, None, 3, 10))
    start = draft.start()
    draft.fail(start + 20, 100, host=FIRST)
    draft.stall(start, draft.pick(270, 340), FIRST)


def an_outage_outlasts_a_stall(draft: Draft) -> None:
    draft.hire(slowest=60)
    draft.change(FIRST, speed=draft.pick(None, 3, 10))
    start = draft.start()
    caught_up_at = draft.stall(start, draft.in_turn(60, 150, 240), FIRST)
    draft.fail(start + 10, caught_up_at + draft.long(FIRST) - start, host=FIRST)


def a_failing_writer_stalls(draft: Draft) -> None:
    draft.hire(slowest=60)
    draft.change(FIRST, speed=draft.pick(None, None, 4))
    start = draft.start()
    stalls_at = start + draft.long(FIRST)
    draft.may_acknowledge(stalls_at)
    caught_up_at = draft.stall(stalls_at, draft.pick(60, 120, 180), FIRST)
    draft.fail(start, draft.in_turn(caught_up_at + 70, stalls_at + 20) - start, host=FIRST)


def a_backlog_has_a_pause_of_the_failure(draft: Draft) -> None:
    draft.hire(slowest=30)
    draft.make_punctual(FIRST, speed=3)
    stalls_at = draft.fail(draft.start(), draft.long(FIRST) + 20, host=FIRST) - 20
    caught_up_at = draft.stall(stalls_at, 200, FIRST)
    draft.go_on(stalls_at + 120, caught_up_at - stalls_at - 100, host=FIRST)


def a_failing_writer_falls_silent(draft: Draft) -> None:
    draft.hire(slowest=30)
    end = draft.fail(draft.start(), draft.long() + 20, host=draft.pick(FIRST, FIRST, ALL))
    draft.stall(end - 20, FOREVER, FIRST)


def a_healthy_writer_stalls(draft: Draft) -> None:
    draft.hire(1, draft.pick(1, 3), slowest=60)
    start = draft.start()
    stalls_at = start + draft.long(FIRST)
    wait = draft.may_acknowledge(stalls_at)
    draft.add(stalls_at, "writer_stalls", FOREVER, host=SECOND)
    draft.fail(start, stalls_at + draft.in_turn(10, 100 + wait) - start, host=FIRST)


def a_writer_is_scaled_in(draft: Draft) -> None:
    """It is a healthy one, or as in a rollback the one that fails."""
    pushing = (SHIPPERS, REPLICAS)
    host, kinds = draft.in_turn((FIRST, (FILES,)), (SECOND, (FILES, *pushing)), (FIRST, pushing))
    draft.hire(1, 1, 2, 0.004, kinds=kinds, slowest=30)
    end = draft.fail(draft.start(), draft.long(FIRST) + 20, host=FIRST)
    if host == SECOND:
        draft.add(end - 20, "scale_in", host=SECOND)
    else:
        draft.add(end, "scale_in", host=FIRST)
        draft.last_until(end + draft.long() + (60 if draft.fleet.has_files else 310))


def a_file_is_lost(draft: Draft) -> None:
    draft.hire(1, 1, kinds=(LISTED_FILES,), slowest=15)
    draft.make_punctual(ALL)
    start = draft.start()
    end = draft.fail(start + 20, draft.long() + 20, host=FIRST)
    host, at = draft.in_turn((SECOND, start), (FIRST, end - 20))
    draft.add(at, "file_is_lost", FOREVER, host=host)
    draft.last_until(at + 230)


PLOTS = (
    one_writer_fails,
    a_late_writer_fails,
    requests_time_out,
    a_slow_and_a_quick_writer,
    all_writers_fail,
    one_tenant_fails,
    a_tenant_is_late_to_show,
    one_small_balancer_fails,
    a_partial_repair,
    one_writer_is_repaired_first,
    a_swinging_share,
    a_new_part_pattern,
    a_blip,
    a_quick_writer_fails_mildly,
    nothing_fails,
    an_outage_within_a_mute,
    an_outage_within_a_stall,
    an_outage_outlasts_a_stall,
    a_failing_writer_stalls,
    a_backlog_has_a_pause_of_the_failure,
    a_failing_writer_falls_silent,
    a_healthy_writer_stalls,
    a_writer_is_scaled_in,
    a_file_is_lost,
)
