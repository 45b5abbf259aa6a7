"""Make a world with traffic from a seed.

Its first service has one of the ``PLOTS``. A neighbour, usually of another team, may fail too. On top of that come
background errors, mutes, acknowledgements, gaps in the counters, and mishaps of fivenines.
"""

from tests.worlds.traffic.draft import BOTH, NEIGHBOUR, Draft
from tests.worlds.traffic.model import CHECKS, CLIENTS, PARTS, PROBED_PART, RARE_PART, SERVERS, SMALL_CLIENT, WHOLE
from tests.worlds.traffic.overlapping import OVERLAPPING_PLOTS
from tests.worlds.world import World

# --- Plots ---


def _some_requests_fail(draft: Draft) -> None:
    draft.fail(draft.start, draft.long, draft.pick(0.02, 0.05, 0.2, 0.6), storm=draft.pick(1, 1, 3))


def _one_source_sees_it(draft: Draft) -> None:
    draft.change_traffic(sources=BOTH)
    draft.fail(draft.start, draft.long, draft.pick(0.05, 0.2, 1.0), sources=(draft.pick(*BOTH),))


def _only_checks_see_it(draft: Draft) -> None:
    draft.change(has_checks=True)
    draft.add(draft.start, "error", seconds=draft.long)


def _all_see_it(draft: Draft) -> None:
    draft.change(has_checks=True)
    draft.change_traffic(sources=BOTH)
    draft.go_down(draft.start, draft.pick(20, 45, draft.long), storm=draft.pick(1, 5))


def _servers_crash(draft: Draft) -> None:
    draft.change_traffic(sources=BOTH)
    draft.go_down(draft.start, draft.long, sources=(CLIENTS,), storm=draft.pick(1, 5))
    draft.add(draft.start, "reset", seconds=draft.long, sources=(SERVERS,))


def _one_part_fails(draft: Draft) -> None:
    draft.divide()
    draft.fail(draft.start, draft.long, draft.pick(0.3, 1.0), part=draft.pick(*PARTS))


def _one_zone_fails(draft: Draft) -> None:
    draft.change_traffic(sources=draft.pick((SERVERS,), BOTH), servers=3)
    draft.fail(draft.start, draft.long, draft.pick(0.3, 1.0), host=draft.pick("server1", "server2"))


def _one_client_fails(draft: Draft) -> None:
    draft.change_traffic(sources=BOTH, clients=3, rate=100)
    host = draft.pick(SMALL_CLIENT, SMALL_CLIENT, "client2")
    draft.fail(draft.start, draft.long + 40, 1.0, sources=(CLIENTS,), host=host)


def _probes_outnumber_requests(draft: Draft) -> None:
    draft.locations = 3
    draft.change(has_checks=True, every=1, within=1)
    draft.change_traffic(sources=(SERVERS,), label="route", rate=3)
    draft.fail(draft.start, draft.long, 0.8, part=draft.pick("", "", PROBED_PART))


def _blip(draft: Draft) -> None:
    draft.fail(draft.start, draft.pick(2, 5, 9), draft.pick(0.3, 1.0))


def _scattered_failures(draft: Draft) -> None:
    draft.fail(draft.start, 600, draft.pick(0.0005, 0.003))


def _gets_worse(draft: Draft) -> None:
    draft.divide()
    worse_at, seconds = draft.start + draft.long, draft.long + 60
    part, share = draft.pick(("", 0.05), ("initech", 1.0))
    draft.fail(draft.start, draft.long + seconds, share, part=part)
    if draft.chance(0.6):
        draft.add(worse_at - 10, "acknowledge")
    if draft.chance(0.3):
        draft.go_down(worse_at, seconds)
    else:
        draft.fail(worse_at, seconds, 0.8, part=draft.pick("", "globex"))


def _returns(draft: Draft) -> None:
    share = draft.pick(0.2, 1.0)
    draft.fail(draft.start, draft.long, share)
    draft.fail(draft.end + draft.long + draft.delay, draft.pick(70, draft.long + 130), share)
    draft.has_return = True


def _another_failure_follows(draft: Draft) -> None:
    draft.divide()
    draft.change_traffic(sources=BOTH)
    pause = 60 + 2 * draft.delay
    if draft.chance(0.5):
        draft.fail(draft.start, draft.long, 0.2, sources=(CLIENTS,))
        draft.fail(draft.end + pause, draft.long, 0.05)
    else:
        draft.fail(draft.start, draft.long, 1.0, part="initech")
        draft.fail(draft.end + pause, draft.long, 1.0, part="globex")


def _a_part_is_silenced(draft: Draft) -> None:
    draft.divide()
    silenced = draft.pick("acme", "initech")
    draft.add(draft.start - 5, "silence", seconds=draft.pick(1, 3) * draft.long, part=silenced)
    draft.fail(draft.start, 2 * draft.long, 1.0, part=silenced)
    if draft.chance(0.6):
        draft.fail(draft.start + draft.long, draft.long, draft.pick(0.2, 1.0), part=draft.pick("", "globex"))


def _add_needed_service(draft: Draft) -> None:
    draft.services[NEIGHBOUR] = draft.new_service(NEIGHBOUR, draft.pick("red", "red", "blue"), "192.0.2.2")
    draft.change(NEIGHBOUR, page_after=3)
    draft.change(needs=NEIGHBOUR)


def _a_needed_service_fails(draft: Draft) -> None:
    _add_needed_service(draft)
    if draft.chance(0.25):
        draft.fail(draft.start, 2 * draft.long, 0.1, NEIGHBOUR)
        draft.fail(draft.start + draft.long, draft.long, 0.6)
        return
    draft.go_down(draft.start, draft.long, NEIGHBOUR)
    later = draft.pick(2, 2, draft.long // 2)
    draft.fail(draft.start + later, draft.long - later + draft.pick(0, 20), draft.pick(0.3, 1.0))


def _a_needed_service_is_outlasted(draft: Draft) -> None:
    _add_needed_service(draft)
    draft.go_down(draft.start, draft.long + 30, NEIGHBOUR)
    draft.fail(draft.start + draft.pick(2, draft.long - 20, draft.long - 20), 3 * draft.long, draft.pick(0.3, 1.0))


def _counters_vanish(draft: Draft) -> None:
    seconds = draft.pick(100, 400)
    draft.fail(draft.start, draft.long + draft.pick(30, seconds + 60), 0.3)
    draft.add(draft.start + draft.long, "unreadable", seconds=seconds, sources=BOTH)


def _requests_stop(draft: Draft) -> None:
    draft.fail(draft.start, draft.long, draft.pick(0.3, 1.0))
    draft.add(draft.end, "idle", seconds=draft.pick(120, 450))


def _a_failing_part_leaves(draft: Draft) -> None:
    draft.divide()
    draft.fail(draft.start, draft.long, 1.0, part="initech")
    draft.add(draft.end, "idle", seconds=400, part="initech")


def _other_sources_or_parts_follow(draft: Draft) -> None:
    """After the all-clear, more or fewer sources see a failure, or it hits more or fewer parts. That is no flapping."""
    draft.scrape_often()
    draft.divide()
    draft.change_traffic(sources=BOTH)
    variants = [{}, draft.pick({"sources": (CLIENTS,)}, {"part": "globex"})]
    draft.random.shuffle(variants)
    draft.fail(draft.start, draft.long, 1.0, **variants[0])
    draft.fail(draft.end + draft.long, draft.long, 1.0, **variants[1])


def _the_default_wait_is_longer(draft: Draft) -> None:
    draft.scrape_often()
    draft.scrape_every = 2
    draft.change(page_after=None, objective=0.999)
    draft.fail(draft.start, draft.pick(36, draft.long), draft.pick(0.05, 1.0, 1.0, 1.0))


def _a_mild_failure_lasts(draft: Draft) -> None:
    """Only a longer window, or a part's lower limit, makes this a page."""
    draft.divide()
    draft.change_traffic(rate=1000)
    part, share, seconds = draft.pick((WHOLE, 0.0135, 120), (WHOLE, 0.01, 300), ("initech", 0.14, 30))
    draft.fail(draft.start, seconds + draft.long, share, part=part)


def _a_quiet_part_dies(draft: Draft) -> None:
    draft.divide()
    draft.change_traffic(rare_every=20)
    draft.fail(draft.start, 300 + draft.long, 1.0, part=RARE_PART)


def _the_balancer_fails(draft: Draft) -> None:
    draft.put_behind_balancer()
    if draft.chance(0.7):
        draft.fail(draft.start, draft.long, draft.pick(0.6, 1.0), sources=(CLIENTS,))
    else:  # it only passes on one tenant's errors, which cost the others nothing
        draft.fail(draft.start, draft.long, 1.0, part="acme")


PLOTS = (
    *(_some_requests_fail, _one_source_sees_it, _only_checks_see_it, _all_see_it, _all_see_it, _servers_crash),
    *(_one_part_fails, _one_zone_fails, _one_client_fails, _probes_outnumber_requests, _blip, _scattered_failures),
    *(_gets_worse, _returns, _another_failure_follows, _a_part_is_silenced, _a_needed_service_fails),
    *(_a_needed_service_is_outlasted, _counters_vanish, _requests_stop),
    *(_a_failing_part_leaves, _other_sources_or_parts_follow, _the_default_wait_is_longer, _a_mild_failure_lasts),
    *(_a_quiet_part_dies, _the_balancer_fails),
    *OVERLAPPING_PLOTS,
)


# --- What may happen in any plot ---


def _add_neighbour(draft: Draft) -> None:
    draft.services[NEIGHBOUR] = draft.new_service(NEIGHBOUR, draft.pick("red", "blue", "blue"), "192.0.2.2")
    at = draft.start + draft.pick(-15, 0, 0, 40, draft.long)
    draft.fail(at, draft.long, draft.pick(0.2, 1.0), NEIGHBOUR)


def _add_operation(draft: Draft) -> None:
    name = draft.pick(*draft.services)
    kind = draft.pick("acknowledge_own", "silence", "maintenance")
    if kind == "acknowledge_own":
        draft.add(draft.start + draft.long - 15, kind, name)
        return
    seconds = draft.pick(60, draft.long // 2, 2 * draft.long)
    is_excluded = kind == "maintenance" and draft.chance(0.6)
    draft.add(draft.start + draft.pick(-18, -18, 20, 70), kind, name, seconds, is_excluded=is_excluded)


def _add_gap(draft: Draft) -> None:
    source = draft.pick(*draft.main.traffic.sources)
    host = draft.pick("", *draft.main.traffic.hosts(source))
    kind, seconds = draft.pick(("reset", 0), ("reset", 5), ("unreadable", 10), ("unreadable", 50))
    draft.add(draft.random.randint(draft.start - 10, draft.end), kind, seconds=seconds, sources=(source,), host=host)


def _add_mishap(draft: Draft) -> None:
    at = draft.random.randint(draft.start, draft.end + 20)
    kind = draft.pick("change", "rename", "rename", "kill", "kill", "restart", "pause", "clock", "clock_ahead")
    has_mute = any(each.kind in ("silence", "maintenance") for each in draft.events)
    if kind == "rename" and draft.narrow_routes:  # they have the old name
        return
    if kind in ("change", "rename"):
        draft.add(at, kind, draft.pick(*draft.services))
    elif kind in ("kill", "restart", "pause"):
        draft.add(at, kind, draft.pick("", "centre"), draft.pick(2, 20, 90))
    elif not has_mute:  # a step of the clock would move its end
        draft.add(at, kind, "", draft.pick(5, 45, 600))


def world_with_traffic(seed: int) -> World:
    """Return a seed's world. Consecutive seeds take the plots in turn."""
    draft = Draft(seed)
    PLOTS[seed % len(PLOTS)](draft)
    if NEIGHBOUR not in draft.services and draft.chance(0.35):
        _add_neighbour(draft)
    for addition, probability in ((_add_gap, 0.25), (_add_operation, 0.35), (_add_mishap, 0.4)):
        if draft.chance(probability):
            addition(draft)
    if draft.main.has_checks and draft.chance(0.1):
        draft.change_traffic(uptime_from=(CHECKS,))
    seconds = draft.end + 2 * draft.delay + (720 if draft.has_return else 120)
    if draft.chance(0.7):
        draft.add_background(seconds)
    return draft.world(seconds)
