"""Plots in which several parts or checks of one service fail at the same time."""

from tests.worlds.traffic.draft import MAIN, Draft
from tests.worlds.traffic.model import PARTS, WHOLE
from tests.worlds.world import KINDS, Destination


def _a_third_tenant_fails(draft: Draft) -> None:
    draft.scrape_often()
    draft.divide()
    is_acknowledged = draft.chance(0.7)
    step = draft.long if is_acknowledged else draft.long + 50
    for number, part in enumerate(draft.random.sample(list(PARTS), 3)):
        at = draft.start + number * step
        draft.fail(at, (3 - number) * step, 1.0, part=part)
        if is_acknowledged:
            draft.add(at + step - 10, "acknowledge")


def _the_rest_fails_too(draft: Draft) -> None:
    draft.scrape_often()
    draft.divide()
    if draft.chance(0.7):
        draft.fail(draft.start, 2 * draft.long, 1.0, part=draft.pick("globex", "initech"))
    else:
        draft.change(has_checks=True, has_extra_check=True)
        draft.add(draft.start, "error", seconds=2 * draft.long, spares_extra_check=True)
    draft.add(draft.start + draft.long - 10, "acknowledge")
    draft.fail(draft.start + draft.long, draft.long, draft.pick(0.05, 0.3))


def _a_share_changes(draft: Draft) -> None:
    """It triples, rises by 30 points, or falls and rises to what it was. Each time it is clearly worse."""
    draft.scrape_often()
    draft.change_traffic(rate=1000)
    steady, further = draft.pick((0.04, 0.13), (0.4, 0.85))
    worse_at = draft.start + draft.long
    draft.add(worse_at - 10, "acknowledge")
    if draft.chance(0.4):
        draft.fail(draft.start, draft.long, further)
        worse_at += draft.long
    draft.fail(worse_at, draft.long, further)
    draft.fail(draft.start, draft.end - draft.start, steady)


def _a_tenant_relapses(draft: Draft) -> None:
    draft.scrape_often()
    draft.divide()
    draft.fail(draft.start + 1, draft.long, 1.0, part="globex")
    draft.add(draft.end - 10, "acknowledge")
    draft.fail(draft.end + draft.long, draft.pick(70, 200, 200), 1.0, part="globex")
    draft.fail(draft.start, draft.end - draft.start, 1.0, part="initech")


def _a_check_relapses(draft: Draft) -> None:
    draft.scrape_often()
    draft.change(has_checks=True, has_extra_check=True)
    draft.add(draft.start + 1, "error", seconds=40, spares_first_check=True)
    draft.add(draft.end - 10, "acknowledge")
    pause = draft.pick(20, 20, 20, 60, 60, 60, 700, 1900)
    draft.add(draft.end + pause, "error", seconds=draft.pick(70, 150, 150), spares_first_check=True)
    draft.add(draft.start, "error", seconds=draft.end - draft.start, spares_extra_check=True)


def _two_tenants_are_silenced(draft: Draft) -> None:
    """They wake nobody, and hold back neither the page nor the all-clear of a third."""
    draft.scrape_often()
    draft.divide()
    seconds = 2 * draft.long + 130
    for part in ("acme", "initech"):
        draft.add(draft.start - 5, "silence", seconds=seconds + 20, part=part)
        draft.fail(draft.start, seconds, 1.0, part=part)
    draft.fail(draft.start + draft.long, draft.long, 1.0, part="globex")


def _work_on_a_tenant_is_excluded(draft: Draft) -> None:
    draft.scrape_often()
    draft.divide()
    draft.add(draft.start - 15, "maintenance", seconds=draft.long + 30, part="acme", is_excluded=True)
    draft.fail(draft.start, draft.long, 1.0, part="acme")
    draft.fail(draft.start + draft.long // 2, draft.long, 1.0, part="globex")


def _a_route_is_narrower_than_the_outage(draft: Draft) -> None:
    draft.scrape_often()
    draft.divide()
    draft.change(has_checks=True, has_extra_check=True)
    draft.narrow_routes = [
        Destination(f"for-{part or 'check'}", draft.pick(*KINDS), team=None, service=MAIN, part=part)
        for part in ("acme", "initech", WHOLE)
    ]
    match draft.pick("everything", "together", "one after the other"):
        case "everything":
            draft.go_down(draft.start, draft.long)
        case "together":
            draft.fail(draft.start, draft.long, 1.0, part="globex")
            draft.fail(draft.start, draft.long, 1.0, part="acme")
        case _:
            draft.fail(draft.start, 2 * draft.long, 1.0, part="globex")
            draft.fail(draft.start + draft.long, draft.long, 1.0, part="acme")


def _a_tenant_has_standing_errors(draft: Draft) -> None:
    """They are a ticket, and cost that tenant downtime, also while another is down."""
    draft.scrape_often()
    draft.divide()
    draft.change_traffic(rate=1000)
    draft.fail(draft.start, 290 + draft.long, 0.06, part="initech")
    if draft.chance(0.6):
        draft.fail(draft.start + 290, draft.long, 1.0, part="globex")


OVERLAPPING_PLOTS = (
    *(_a_third_tenant_fails, _the_rest_fails_too, _a_share_changes, _a_tenant_relapses, _a_check_relapses),
    *(_two_tenants_are_silenced, _work_on_a_tenant_is_excluded, _a_route_is_narrower_than_the_outage),
    _a_tenant_has_standing_errors,
)
