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
    shares = draft.pick((0.08, 1.0), (0.06, 0.33), (0.5, 1.0), (0.06, 0.4, 1.0))
    _one_after_another(draft, *({"share": share} for share in shares))


def a_further_writer_fails(draft: Draft) -> None:
    draft.hire(1, 4, 1, slowest=60)
    _one_after_another(draft, {"host": FIRST}, {"host": SECOND}, pause=draft.pick(0, 60))


def a_further_tenant_fails(draft: Draft) -> None:
    draft.hire(has_tenants=True, slowest=60, rate=40)
    first = {"part": "globex", "host": draft.pick(FIRST, ALL)}
    _one_after_another(draft, first, {"part": "hooli", "host": draft.pick(SECOND, ALL)}, pause=draft.pick(20, 120))


def the_rest_follows_a_tenant(draft: Draft) -> None:
    """The rest begins too late to be in the tenant's page, and too early to be seen working after it."""
    draft.hire(has_tenants=True, kinds=(SHIPPERS, FILES), slowest=15, rate=40)
    draft.change(ALL, every=5, lag=0)
    start = draft.start()
    draft.fail(start, 220, part="hooli")
    draft.fail(start + 35, 185, draft.pick(0.06, 0.15))
    draft.add(start + 52, "acknowledge")


def a_quiet_tenant_fails_first(draft: Draft) -> None:
    """Another tenant pages while its evidence grows."""
    draft.hire(has_tenants=True, kinds=(SHIPPERS, FILES), slowest=15, rate=30)
    draft.change(ALL, lag=0)
    start = draft.start()
    draft.fail(start, 350, part=QUIET_TENANT)
    draft.fail(start + 65, 285, part="globex")


def a_rise_after_ten_better_minutes(draft: Draft) -> None:
    draft.hire(1, 1, slowest=30, rate=20, has_tenants=False)
    at = draft.fail(draft.start(), draft.long(), 0.7)
    draft.add(at, "acknowledge")
    at = draft.go_on(at, 630 + draft.long(), 0.1)
    draft.fail(at, draft.long(), 0.7)


def a_failure_follows_an_all_clear(draft: Draft) -> None:
    draft.hire(has_tenants=True, slowest=30, rate=40)
    if draft.chance(0.5):
        draft.make_punctual(FIRST, behind=draft.pick(120, 300))
    end = draft.fail(draft.start(), draft.long(FIRST), part="acme", host=FIRST)
    draft.may_acknowledge(end - 5)
    part, wait = draft.pick(("globex", 0), ("globex", 0), ("acme", 100))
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
    since = draft.pick(start + 10, unmuted_at + 10)
    draft.fail(since, end - since, host=FIRST)


def a_lone_client_fails_first(draft: Draft) -> None:
    draft.hire(1, 7, 7, kinds=(CALLERS,), has_tenants=True, slowest=15, rate=200)
    draft.change(FIRST, gives_up=True)
    start, long = draft.start(), draft.long()
    end = draft.fail(start + long, long + 90, **draft.pick({"part": QUIET_TENANT}, {"share": 0.04}))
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
