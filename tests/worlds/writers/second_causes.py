"""Plots in which an earlier page, ticket, all-clear or mute must not hide a failure."""

from tests.worlds.writers.draft import ALL, FIRST, SECOND, Draft
from tests.worlds.writers.model import CALLERS, FILES, QUIET_TENANT, SHIPPERS


def _one_after_another(draft: Draft, *failures: dict, pause: int = 0) -> None:
    """Let each failure begin when the one before it has paged. All end together."""
    starts = []
    at = draft.start()
    wait = 0
    for failure in failures:
        if starts:
            wait = draft.may_acknowledge(at - 1)
            at += pause
        starts.append(at)
        at += draft.long(failure.get("host", ALL)) + wait
    for start, failure in zip(starts, failures, strict=True):
        draft.fail(start, at + 20 - start, **failure)


def a_rise(draft: Draft) -> None:
    draft.hire(slowest=60, rate=40)
    shares = draft.in_turn((0.06, 0.33), (0.5, 1.0), (0.06, 0.4, 1.0), (0.08, 1.0))
    _one_after_another(draft, *({"share": share} for share in shares))


def a_further_writer_fails(draft: Draft) -> None:
    """It fails later by its own clock too. Otherwise nobody could tell it from a late writer of the first failure."""
    draft.hire(1, 4, 1, slowest=60)
    (writer,) = draft.fleet.at(SECOND)
    _one_after_another(draft, {"host": FIRST}, {"host": SECOND}, pause=draft.pick(0, 60) + max(0, writer.behind))


def a_further_tenant_fails(draft: Draft) -> None:
    draft.hire(has_tenants=True, slowest=60, rate=40)
    first = {"part": "globex", "host": draft.pick(FIRST, ALL)}
    pause, was_idle = draft.in_turn((20, False), (120, True), (120, False))
    _one_after_another(draft, first, {"part": "hooli", "host": draft.pick(SECOND, ALL)}, pause=pause)
    if was_idle:  # then only its time shows that it has not failed with the first
        draft.add(0, "idle", draft.events[-1].at, part="hooli")


def the_rest_follows_a_tenant(draft: Draft) -> None:
    """The rest begins too late to be in the tenant's page, and too early to be seen working after it."""
    draft.hire(has_tenants=True, kinds=(SHIPPERS, FILES), slowest=15, rate=40)
    draft.change(ALL, every=5, lag=0)
    start = draft.start()
    draft.fail(start, 220, part="hooli")
    draft.fail(start + 35, 185, draft.pick(0.06, 0.15))
    draft.add(start + 52, "acknowledge")


def a_quiet_tenant_fails_first(draft: Draft) -> None:
    """Another tenant pages while its evidence grows. Retries may then let a window find it that lacks its start."""
    draft.hire(has_tenants=True, kinds=(SHIPPERS, FILES), slowest=15, rate=20)
    draft.change(ALL, lag=0)
    start = draft.start()
    draft.fail(start, 350, part=QUIET_TENANT)
    draft.fail(start + 70, 280, part="globex")
    draft.add(start + 150, "background", 200, part=QUIET_TENANT, storm=draft.in_turn(1, 4))


def a_rise_after_ten_better_minutes(draft: Draft) -> None:
    draft.hire(1, 1, slowest=30, rate=20, has_tenants=False)
    at = draft.fail(draft.start(), draft.long(), 0.7)
    draft.add(at, "acknowledge")
    at = draft.go_on(at, 630 + draft.long(), 0.1)
    draft.fail(at, draft.long(), 0.7)


def a_failure_follows_an_all_clear(draft: Draft) -> None:
    draft.hire(has_tenants=True, slowest=30, rate=40)
    behind, part, wait = draft.in_turn((120, "globex", 0), (0, "acme", 100), (0, "globex", 0), (300, "acme", 100))
    if behind:
        draft.make_punctual(FIRST, behind=behind)
    end = draft.fail(draft.start(), draft.long(FIRST), part="acme", host=FIRST)
    draft.may_acknowledge(end - 5)
    draft.fail(end + draft.long(FIRST), draft.long() + wait, part=part, host=draft.pick(FIRST, FIRST, SECOND))


def a_tenant_relapses(draft: Draft) -> None:
    """Another tenant keeps the alert open meanwhile."""
    draft.hire(has_tenants=True, slowest=15, rate=40)
    start, long = draft.start(), draft.long()
    draft.fail(start, long, part="globex")
    draft.fail(start, 3 * long + 100, part="hooli")
    draft.add(start + long, "acknowledge")
    draft.fail(start + 2 * long, long + 100, part="globex")


def a_failure_follows_a_mute(draft: Draft) -> None:
    draft.hire(slowest=60)
    start = draft.start()
    unmuted_at = draft.add(start, draft.pick("silence", "maintenance"), 80)
    (writer,) = draft.fleet.at(FIRST)
    end = unmuted_at + max(0, writer.behind) + writer.timeout + draft.long(FIRST) + 10
    since = draft.in_turn(start + 10, unmuted_at + 10)
    draft.fail(since, end - since, host=FIRST)


def a_lone_client_fails_first(draft: Draft) -> None:
    draft.hire(1, 7, 7, kinds=(CALLERS,), has_tenants=True, slowest=15, rate=200)
    draft.change(FIRST, gives_up=True)
    start, long = draft.start(), draft.long()
    end = draft.fail(start + long, long + 90, **draft.in_turn({"part": QUIET_TENANT}, {"share": 0.04}))
    draft.fail(start, end - start, host=FIRST)


PLOTS = (
    a_rise,
    a_further_writer_fails,
    a_further_tenant_fails,
    the_rest_follows_a_tenant,
    a_quiet_tenant_fails_first,
    a_rise_after_ten_better_minutes,
    a_failure_follows_an_all_clear,
    a_tenant_relapses,
    a_failure_follows_a_mute,
    a_lone_client_fails_first,
)
