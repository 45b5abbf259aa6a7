"""Word the doubts about counters that cannot be believed, whatever the settings (pure).

A direct scrape and Prometheus share them.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

from collector.config.selector import Matcher, format_matchers
from collector.scrape.breakdown import readable

RETURN_REMEMBERED_SECONDS = 86_400.0
"""The doubt about series that come and go lasts this long, because they may be those of rare failures."""
_PLACE_LABELS = ("cluster", "namespace", "pod", "instance")


def doubt_about_workers(instances: Sequence[str]) -> str:
    """Return why these instances are not counted."""
    return (
        f"the requests of {_first_of(instances)} are not counted, because several processes respond there in turn, "
        "each with its own counters; let workers share them, as in Python's multiprocess mode, "
        "or have Prometheus scrape each process at its own address"
    )


def doubts_about_changes(returned_at: float, now: float, restarting: Sequence[str] = ()) -> tuple[str, ...]:
    """Return the doubts about a series that came back at ``returned_at``, and about instances that keep falling."""
    doubts = []
    if now - returned_at < RETURN_REMEMBERED_SECONDS:
        doubts.append(
            "a series of the counter comes and goes, so failures may be missed; make the exporter keep idle series, "
            "as with ttl: 0 in statsd_exporter or a long flush_period_secs in Vector"
        )
    if restarting:
        doubts.append(
            f"the counters of {_first_of(restarting)} fall again and again, and each fall counts as a restart; "
            "unless it keeps crashing, give each process its own address, or let workers share their counters"
        )
    return tuple(doubts)


def doubts_about_jobs(all_labels: Iterable[Mapping[str, str]]) -> Iterator[str]:
    """Yield a doubt if Prometheus scrapes one instance under several jobs, as for a service and its headless twin."""
    jobs_by_place: defaultdict[tuple[str, ...], set[str]] = defaultdict(set)
    for labels in all_labels:
        if labels.get("instance") and labels.get("job"):
            jobs_by_place[tuple(labels.get(label, "") for label in _PLACE_LABELS)].add(labels["job"])
    for (*_, instance), jobs in jobs_by_place.items():
        if len(jobs) > 1:
            first, second = map(readable, sorted(jobs)[:2])
            condition = format_matchers((Matcher("job", "=", first),))
            yield (
                f"{readable(instance)} is scraped by the jobs {first} and {second}, so its requests may count twice; "
                f"select one job in total, as with {condition}"
            )
            return


def _first_of(instances: Sequence[str]) -> str:
    first = readable(instances[0]) or "an instance"
    return first if len(instances) == 1 else f"{first} and {len(instances) - 1:,} more"
