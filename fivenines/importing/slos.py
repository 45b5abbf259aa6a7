"""Turn SLOs into services that read their counters from Prometheus (pure).

Each SLO of availability becomes a service. An SLO of latency becomes the ``slow`` of the one with the same requests.
If there is none, it becomes a service too, whose objective for availability is the default one.
"""

from collections import Counter
from collections.abc import Sequence

from collector.config.scrape import CountedRequests
from collector.config.selector import Matcher, format_matchers, match_all
from collector.ingest.status_labels import is_status_label
from collector.scrape.latency import unit_ms
from fivenines.importing.model import Entry, Findings, Settings
from fivenines.importing.slo_files import Slo
from fivenines.importing.slo_queries import Ratio, Selector, ratio_of
from fivenines.importing.slo_windows import DEFAULT_WINDOW, window_of
from fivenines.importing.texts import ALL_STATUSES, one_or_list, service_name
from fivenines_core.model.formatting import objective_percent

PAST = "62d"
"""On any day, this covers the whole of last month."""
_DOWNTIME_NOTE = (
    "an SLO divides failed requests by all requests, but fivenines judges its objective by downtime, so a quiet hour "
    "weighs more than before; the report shows both figures"
)
_ALERTS_NOTE = "the SLOs' alerts, labels and annotations are not imported; fivenines pages by its own rule"
_PAST_NOTE = (
    f"fivenines up reads the last {PAST} of requests, as far as Prometheus has kept them; "
    "fivenines report --month YYYY-MM then gives last month's report"
)
_SLOW_NOTE = "slow requests have no past, and are counted among the successful ones only"
_USUAL_FAILURES = Matcher("code", "=~", "5..")
_HTTP_SUCCESSES = ("200", "2xx")
_OTHER_SUCCESSES = ("ok", "OK", "success", "SUCCESS")


def import_slos(slos: Sequence[Slo], prometheus: str | None, findings: Findings) -> None:
    """Add an entry for each SLO to ``findings``, except for those that become another entry's ``slow``."""
    availabilities: list[tuple[Slo, Ratio]] = []
    latencies: list[tuple[Slo, Ratio]] = []
    for slo in slos:
        if slo.entry.omission:
            continue
        with slo.entry.translating():
            ratio = ratio_of(slo)
            if not prometheus:
                raise ValueError("add --prometheus URL, to say where its counters are")
            if ratio.subset.name.endswith("_bucket"):
                latencies.append((slo, ratio))
            else:
                slo.entry.settings["objective"] = objective_percent(slo.target)
                _write_service(slo, ratio, prometheus)
                availabilities.append((slo, ratio))

    merged = set()
    for slo, ratio in latencies:
        with slo.entry.translating():
            if _add_slow(slo, ratio, availabilities, prometheus or "") is not slo.entry:
                merged.add(slo.entry)
    _name_services([slo for slo, _ in availabilities])
    findings.entries += [slo.entry for slo in slos if slo.entry not in merged]
    if availabilities:
        findings.notes += [_DOWNTIME_NOTE, _ALERTS_NOTE, _PAST_NOTE]
    if any("slow" in slo.entry.settings for slo in slos):
        findings.notes.append(_SLOW_NOTE)


def _write_service(slo: Slo, ratio: Ratio, prometheus: str) -> None:
    counters = {"prometheus": prometheus, "total": str(ratio.total), **_failure_settings(ratio), "past": PAST}
    if len(ratio.grouping) == 1:
        counters["part"] = ratio.grouping[0]
    elif ratio.grouping:
        labels = ", ".join(ratio.grouping)
        slo.entry.changes.append(f"its requests are not divided by {labels}; choose one of these labels as part")
    window = window_of(slo)
    if window and window != DEFAULT_WINDOW:
        slo.entry.settings["window"] = window
    slo.entry.settings["counters"] = counters
    _note_differences(slo, slo.entry)


def _failure_settings(ratio: Ratio) -> Settings:
    """Return the setting ``bad`` or ``errors``."""
    total, subset = ratio.total, ratio.subset
    if subset.name != total.name:
        if ratio.is_subset_good:
            raise ValueError(f"its good requests have a counter of their own, {subset.name}; count the failed ones")
        return {"errors": str(subset)}
    for condition in total.matchers:
        if not _implies(subset, condition):
            raise ValueError(f"only its total has {format_matchers((condition,))}, so its queries count other requests")
    further = tuple(matcher for matcher in subset.matchers if matcher not in total.matchers)
    if not further:
        raise ValueError("both of its queries count the same requests")
    if ratio.is_subset_good:
        # A request has failed if it misses any one condition, and a list in ``bad`` means any of its entries.
        return {"bad": one_or_list([format_matchers((matcher.negated(),)) for matcher in further])}
    return {"bad": format_matchers(further)}


def _implies(selector: Selector, condition: Matcher) -> bool:
    """Return True if all that a selector counts surely meets a condition, as ``code=~"5.."`` does ``code!="404"``."""
    if condition in selector.matchers:
        return True
    label = condition.label
    own = tuple(matcher for matcher in selector.matchers if matcher.label == label)
    values = [matcher.value for matcher in own if matcher.operator == "="]
    if not values and is_status_label(label):
        values = [str(status) for status in ALL_STATUSES if match_all(own, {label: str(status)})]
    return bool(own and values) and all(condition.matches({label: value}) for value in values)


def _name_services(slos: Sequence[Slo]) -> None:
    """Name each service as its file does. If the file gives it several SLOs, their names are added."""
    slos_of_service = Counter(slo.service for slo in slos)
    for slo in slos:
        is_only_one = slo.service and slos_of_service[slo.service] == 1
        if is_only_one:
            name = slo.service
        elif slo.entry.name.startswith(slo.service):
            name = slo.entry.name
        else:
            name = f"{slo.service}-{slo.entry.name}"
        slo.entry.service = service_name(name)


def _add_slow(slo: Slo, ratio: Ratio, availabilities: list[tuple[Slo, Ratio]], prometheus: str) -> Entry:
    """Give a latency objective to the entry that counts the same requests, or else to its own. Return that entry."""
    if not ratio.is_subset_good:
        raise ValueError("it counts the fast requests as the bad ones")
    if _request_conditions(ratio.subset) != _request_conditions(ratio.total):
        raise ValueError("its bucket and its total count other requests")
    histogram = ratio.subset.name.removesuffix("_bucket")
    limit = f"{_limit_ms(ratio.subset):.12g} ms"
    entries = [
        other.entry
        for other, counted in availabilities
        if other.service == slo.service and _has_same_requests(counted.total, ratio.total)
    ]
    if entries:
        entry = min(entries, key=lambda each: "slow" in each.settings)
        if "slow" in entry.settings:
            raise ValueError(f"a service has one latency limit, and {entry.name} has one already")
        entry.notes.append(f"its slow is the SLO {slo.entry.name}")
        entry.changes += [f"{slo.entry.name}: {change}" for change in slo.entry.changes]
        _note_differences(slo, entry)
    else:
        entry = slo.entry
        failures = _presumed_failures(ratio)
        _write_service(slo, failures, prometheus)
        availabilities.append((slo, failures))
        entry.changes.append(
            f"no SLO counts its failures, so it has the default objective, and {entry.settings['counters']['bad']} "
            "counts as failed; fivenines config check --ask shows whether its histogram has that label"
        )
    entry.settings["slow"] = {"limit": limit, "objective": objective_percent(slo.target)}
    entry.settings["counters"]["duration"] = histogram
    return entry


def _presumed_failures(latency: Ratio) -> Ratio:
    """Return the failures among the requests of a latency SLO, which does not count them."""
    conditions = _request_conditions(latency.total)
    total = Selector(latency.total.name, tuple(each for each in latency.total.matchers if each in conditions))
    statuses = [each for each in latency.total.matchers if each not in conditions]
    # A wrong guess gives no wrong figure: the collector counts nothing if the label is missing, and says so.
    failure = _opposite_of_success(statuses[0]) if statuses else _USUAL_FAILURES
    failed = Selector(total.name, (*total.matchers, failure))
    return Ratio(total, failed, is_subset_good=False, grouping=latency.grouping)


def _opposite_of_success(status: Matcher) -> Matcher:
    """Return the condition for failed requests, given one that the successful ones meet."""
    if any(status.matches({status.label: value}) for value in _HTTP_SUCCESSES) and not _takes_any_word(status):
        return Matcher(status.label, "=~", "5..")
    if any(status.matches({status.label: value}) for value in _OTHER_SUCCESSES):
        return status.negated()
    raise ValueError(f"{format_matchers((status,))} selects no successful requests, and only those can be slow")


def _takes_any_word(status: Matcher) -> bool:
    """Return True for a condition such as ``result!="error"``, which 200 meets although it is no HTTP status."""
    return status.is_negative and not any(character.isdigit() for character in status.value)


def _has_same_requests(counter: Selector, histogram: Selector) -> bool:
    """Return True if the histogram can be the counter's ``duration``, which is read with the counter's conditions."""
    conditions = _request_conditions(counter)
    if conditions != _request_conditions(histogram):
        return False
    # Without conditions, only the start of a metric's name says what it counts.
    return bool(conditions) or _first_words(counter) == _first_words(histogram)


def _first_words(selector: Selector) -> list[str]:
    """Return the same two words for http_requests_total and http_request_duration_seconds_count."""
    return [word.removesuffix("s") for word in selector.name.split("_")[:2]]


def _request_conditions(selector: Selector) -> set[Matcher]:
    """Return the conditions that say which requests are meant, however they ended and however long they took."""
    return {matcher for matcher in selector.matchers if matcher.label != "le" and not is_status_label(matcher.label)}


def _limit_ms(bucket: Selector) -> float:
    """Return a bucket's bound. Prometheus 3 writes 1 as 1.0, so a pattern may allow both spellings."""
    written = "|".join(
        matcher.value for matcher in bucket.matchers if matcher.label == "le" and not matcher.is_negative
    )
    spellings = written.replace("\\", "").replace("(.0)?", "").split("|")
    try:
        (bound,) = set(map(float, spellings))
    except ValueError:
        raise ValueError('its bucket needs exactly one bound, such as le="0.25"') from None
    unit = unit_ms(CountedRequests(total=bucket.name, duration=bucket.name), [bound])
    if unit is None:
        raise ValueError(f"the name {bucket.name} does not say the unit of its bounds")
    return bound * unit


def _note_differences(slo: Slo, entry: Entry) -> None:
    if not entry.has_alerted and (slo.has_tickets or slo.entry.has_alerted):
        entry.changes.append(f"the alerts of {slo.entry.name} reach nobody, because notify: none stops tickets too")
    window = window_of(slo)
    if window is None:
        kind = "a calendar period of " if slo.follows_calendar else ""
        entry.notes.append(
            f"the error budget is not for {kind}{slo.window}, because a window is 7 to 90 days, month or quarter"
        )
    elif window != entry.settings.get("window", DEFAULT_WINDOW):
        entry.notes.append(
            f"the error budget of {slo.entry.name} is not for {window}, because a service has one window"
        )
    elif slo.follows_calendar:
        entry.notes.append(f"its budget begins anew on the first day of each {window}, in the file's time_zone")
