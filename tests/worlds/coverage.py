"""Count how often each rule was really tested, and choose the seeds that CI plays."""

from collections import Counter
from collections.abc import Iterable, Mapping

from tests.worlds.record import Record
from tests.worlds.rules.oracle import Verdict
from tests.worlds.world import UNOWNED

RULES = (
    # Pages, and what follows them.
    *("paged", "paged_once_seen", "paged_after_silence", "paged_after_maintenance", "paged_after_restore"),
    *("paged_after_resolve", "paged_when_worse", "paged_beyond_needs", "stays_down"),
    *("escalation", "escalation_says_why", "not_escalated", "fallback", "reminder", "acknowledgement"),
    *("broken_destination", "needless_broken"),
    # Tickets.
    *("ticket", "learned_late", "monitoring_down", "needless_ticket", "ticket_out_of_hours"),
    # All-clears.
    *("all_clear", "false_all_clear", "unproven_recovery", "return_held", "partial_failure_held"),
    # Needless messages.
    *("needless_not_theirs", "needless_muted", "needless_blip", "needless_acknowledged", "needless_return"),
    *("needless_reminder", "needless_recovered", "needless_early", "needless_fallback", "needless_repeated"),
    *("needless_separate", "one_page_after_mute", "pagerduty_is_asked", "duplicate"),
    # The requests that destinations get.
    *("stray_resolve", "ticket_key", "acknowledged_for_all", "destination_retry_after"),
    "alertmanager_page",
    # The requests that services get.
    *("request_rate", "retries", "retry_after", "planned_probe", "first_probe", "outdated_probe"),
    # The words of messages.
    *("true_start", "true_end", "true_duration", "true_cost", "true_state"),
    # Downtime.
    *("missing_downtime", "false_downtime", "excluded_downtime", "downtime_sum", "uptime", "watched_time"),
    *("sampled_downtime", "verdict"),
)
"""Every rule of the oracle, apart from ``no_exception``, which every world tests."""

Situation = tuple[str, ...]


def worlds_by_rule(verdicts: Iterable[Verdict], rules: Iterable[str] = RULES) -> Counter[str]:
    """Return in how many worlds each rule was tested."""
    counts = Counter(dict.fromkeys(rules, 0))
    for verdict in verdicts:
        counts.update(verdict.tested.keys())
    return counts


def situations(record: Record, verdict: Verdict) -> set[Situation]:
    """Return what a world exercises: each rule that it tests, alone and together with each thing that happens in it."""
    world = record.world
    services = {service.name: service for service in world.services}
    happenings = {act.kind for act in record.acts}
    for event in world.events:
        service = services.get(event.subject)
        details = [event.repeat, event.is_excluded and "excluded", event.covers_team and "team", event.only]
        if service:
            details += [service.is_job and "job", service.needs and "follower", service.writes and "writes"]
            details += [service.addresses > 1 and "addresses", service.gives_up and "gives up"]
            details += [service.team == UNOWNED and "unowned"]
        happenings |= {event.kind, *(f"{event.kind} {detail}" for detail in details if detail)}
    happenings |= {each.kind for each in world.destinations} | {f"{world.locations} locations"}
    return {(rule,) for rule in verdict.tested} | {(rule, each) for rule in verdict.tested for each in happenings}


def choose_shards(found: Mapping[int, set[Situation]], costs: Mapping[int, float], size: int) -> list[list[int]]:
    """Return two lists of seeds that together have as many situations as possible, for their cost.

    Each list first gets two worlds for every rule.
    """
    left = dict(found)
    seen: Counter[Situation] = Counter()
    shards: list[list[int]] = [[], []]

    def gain(seed: int, shard: list[int]) -> tuple[int, float]:
        lacking = sum(sum((rule,) in found[each] for each in shard) < 2 for rule in RULES if (rule,) in found[seed])
        # A situation is worth having several times, because not every world that has it shows a given fault.
        novelty = sum(0.4 ** seen[situation] for situation in found[seed])
        return lacking, novelty / costs[seed]

    for shard in shards * size:
        best = max(left, key=lambda seed: gain(seed, shard))
        shard.append(best)
        seen.update(left.pop(best))
    return [sorted(shard) for shard in shards]


def cheapest_cover(rules: Mapping[int, set[str]], costs: Mapping[int, float]) -> list[int]:
    """Return a few cheap seeds that together test each of the rules that any seed tests."""
    lacking = set().union(*rules.values())
    chosen = []
    while lacking:
        best = max(rules, key=lambda seed: len(rules[seed] & lacking) / costs[seed])
        chosen.append(best)
        lacking -= rules[best]
    return sorted(chosen)
