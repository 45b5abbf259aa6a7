"""Plots in which tenants are locked out, or a caller is over its quota. They have the writers of ``missing/``."""

from tests.worlds.missing.draft import FIVE_MINUTES, Draft
from tests.worlds.writers.draft import FOREVER
from tests.worlds.writers.model import FILES, INSTANCES, PAGES, REPLICAS, SHIPPERS

LOGS, COUNTERS = (SHIPPERS, FILES), (PAGES, INSTANCES, REPLICAS)
SMALL_TENANTS = ("hooli", "initech", "umbrella")


def _hire(draft: Draft, **fields) -> int:
    """Let logs or counters have the requests, and return a time by which they have shown five ordinary minutes."""
    draft.hire(1, 1, kinds=draft.pick(LOGS, COUNTERS), slowest=30, **fields)
    return draft.start() + FIVE_MINUTES


def _hire_for_small_tenants(draft: Draft, *, are_busy: bool = True) -> int:
    """The three have a quarter of the requests. Each has 500 or more in five minutes, or else 130 to 200."""
    start = _hire(draft, rate=20 if are_busy else 4, has_tenants=True)
    draft.enlarge("initech", 2)
    draft.enlarge("umbrella", 36)
    return start


def _lock_out(draft: Draft, tenants: tuple[str, ...], at: int, seconds: int, *, step: int = 0) -> int:
    """Refuse all requests of some tenants, each a ``step`` after the one before. Return when the last is served again."""
    status = draft.pick(403, 403, 401)
    starts = [at + number * step for number in range(len(tenants))]
    for tenant, start in zip(tenants, starts, strict=True):
        draft.add(start, "requests_refused", seconds, share=1.0, part=tenant, status=status)
    return starts[-1] + seconds


def _await_all_clear(draft: Draft, end: int) -> None:
    draft.last_until(end + draft.delay() + 120)


def tenants_are_locked_out(draft: Draft) -> None:
    """That begins and ends at once, or for one after the other."""
    are_busy, step = draft.in_turn((True, 0), (False, 0), (True, 50), (False, 30))
    start = _hire_for_small_tenants(draft, are_busy=are_busy)
    long = 2 * step + draft.long_loss()
    draft.may_acknowledge(start + long)
    _await_all_clear(draft, _lock_out(draft, SMALL_TENANTS, start, long + draft.pick(10, 10, 200), step=step))


def a_lesser_lock_out(draft: Draft) -> None:
    """One or two busy tenants are locked out, or two quiet ones, or three that have a twentieth of the requests."""
    tenants, are_busy, has_giant = draft.in_turn(
        (("hooli",), True, False),
        (("initech", "umbrella"), False, False),
        (("hooli", "initech"), True, False),
        (SMALL_TENANTS, False, True),
    )
    start = _hire_for_small_tenants(draft, are_busy=are_busy)
    if has_giant:
        draft.enlarge("acme", 14)
    _await_all_clear(draft, _lock_out(draft, tenants, start, draft.long_loss()))


def a_refusal_is_resolved_by_hand(draft: Draft) -> None:
    """It was intended, and stays. Later, most of what is left may be refused too, or may fail."""
    is_of_tenants, sequel = draft.in_turn(
        (False, "nothing"),
        (True, "refusal"),
        (False, "failure"),
        (True, "nothing"),
        (False, "refusal"),
        (True, "failure"),
    )
    if is_of_tenants:
        start = _hire_for_small_tenants(draft)
        _lock_out(draft, SMALL_TENANTS, start, FOREVER)
    else:
        start = _hire(draft, rate=20, has_tenants=False)
        draft.add(start, "requests_refused", FOREVER, share=0.75, status=403)
    resolved_at = draft.add(start + draft.long_loss(), "resolve")
    later = resolved_at + draft.pick(60, FIVE_MINUTES + 60)
    if sequel == "refusal":
        draft.refuse(later, draft.long_loss(), 0.9, status=404)
    elif sequel == "failure":
        draft.fail(later, draft.long() + 60)
    draft.last_until(resolved_at + draft.long_loss() + 120)


def a_caller_is_over_its_quota(draft: Draft) -> None:
    """It has two thirds of the requests, or nearly all. Three small tenants over theirs are nobody's business."""
    share = draft.in_turn(0.65, 0.92, 0.65, None)
    status = draft.pick(429, 429, 402)
    if share is None:
        start, seconds = _hire_for_small_tenants(draft), draft.long_loss()
        for tenant in SMALL_TENANTS:
            draft.refuse(start, seconds, 1.0, part=tenant, status=status)
    else:
        start = _hire(draft, rate=draft.pick(10, 20), has_tenants=False)
        draft.refuse(start, draft.long_loss() + draft.pick(0, 150), share, status=status)


def an_outage_follows_a_quota(draft: Draft) -> None:
    """While the ticket is open, the other callers' requests fail or are refused. The caller may be a known tenant."""
    does_fail, has_tenants = draft.in_turn((True, False), (False, False), (False, True), (True, True))
    start = _hire(draft, rate=10, has_tenants=has_tenants)
    later = start + draft.long_loss() + draft.pick(0, 120)
    if does_fail:
        end = draft.fail(later, draft.long(), draft.pick(0.5, 1.0))
    else:
        end = draft.refuse(later, draft.long_loss(), 0.9, status=403)
    caller = {"share": 0.65}
    if has_tenants:
        draft.enlarge("acme", 2)
        caller = {"share": 1.0, "part": "acme"}
    draft.refuse(start, end - start, status=draft.pick(429, 429, 402), **caller)


PLOTS = (
    tenants_are_locked_out,
    a_lesser_lock_out,
    a_refusal_is_resolved_by_hand,
    a_caller_is_over_its_quota,
    an_outage_follows_a_quota,
)
