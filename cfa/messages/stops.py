"""Say which good requests have gone missing, what arrives instead, and where to look first (pure).

A stop's ``stop_kind`` says in which way they went missing: the servers are down (``crash``), the counts of some writers
no longer arrive (``lost_writer``), requests arrive but get a 4xx (``refusal``), or they do not arrive (``stop``).
Here, a server counts as a writer too.
"""

from cfa.phrases.names import MAX_NAME_CHARS, some_of
from fivenines_core.model.formatting import duration, failed_percent, join_names
from fivenines_core.model.part_wording import plural_label
from fivenines_core.model.plain_text import shorten
from fivenines_core.model.stops import still_counting
from fivenines_core.wire.traffic import FailingTraffic

NEARLY_ALL = 0.95
"""If this share is missing, "next to no requests" are left."""
TOGETHER_SECONDS = 30.0
"""Parts whose starts are at most so far apart are given one start, since counts date them only roughly."""
MAX_WRITER_CHARS = 100
"""The paths of files differ only at their end, so they get more room than other names."""

_CHECK_KEYS = "check for expired keys or tokens, changed permissions, and the identity provider"
_STEPS_BY_STATUS = {
    "HTTP 401": _CHECK_KEYS,
    "HTTP 402": "check whether those callers were meant to be suspended",
    "HTTP 403": _CHECK_KEYS,
    "HTTP 404": "check whether the proxy or the last deployment has dropped a route or an upstream",
    "HTTP 429": "find out in the log who is over the limit, and whether the limit is right",
}


def named_writers(traffic: FailingTraffic) -> str:
    """Name the first few of the writers that are down or lost."""
    return some_of([shorten(name, MAX_WRITER_CHARS) for name in traffic.lost_writers])


def is_plain_stop(stop: FailingTraffic) -> bool:
    """Return whether next to no requests arrive any more, for no known reason."""
    is_nearly_all = stop.missing_share is None or stop.missing_share >= NEARLY_ALL
    return stop.stop_kind in (None, "stop") and is_nearly_all and stop.only_part is None


def stop_title(stop: FailingTraffic) -> str:
    """Return a text such as ``requests have stopped``, or ``HTTP 404 for 80 % of requests``."""
    if stop.stop_kind == "crash":
        return "all active servers are down"
    if stop.stop_kind == "lost_writer":
        return f"no counts arrive from {named_writers(stop)}"
    if stop.stop_kind == "refusal":
        if stop.refusal and stop.is_limited_to_parts:
            return f"{stop.refusal.name} for {_named_parts(stop)}"
        if stop.refusal and not stop.only_part:
            return f"{stop.refusal.name} for {failed_percent(stop.refusal.share)} of requests"
        return f"{_whose_requests(stop)} are refused"
    if stop.only_part:
        return f"{_whose_requests(stop)} have stopped"
    if still_counting(stop):
        return f"{'no' if is_plain_stop(stop) else 'few'} requests at the {_source_names(stop)}"
    return "requests have stopped" if is_plain_stop(stop) else "most requests have stopped"


def stop_lead(stop: FailingTraffic, since: str) -> str:
    """Return the first paragraph about a stop. ``since`` is a phrase such as ``since 12:00 (3 min)``."""
    usual = f"{stop.stopped_per_minute or 0:,.0f}"
    if stop.stop_kind == "crash":
        return (
            f"All servers that had requests have refused connections or been down {since}: {named_writers(stop)}. "
            f"They had {usual} requests a minute."
        )
    if stop.stop_kind == "lost_writer":
        whose = "Its" if len(stop.lost_writers) == 1 else "Their"
        return (
            f"Nothing has arrived from {named_writers(stop)} {since}. {whose} {usual} requests a minute are missing "
            "from the total, so their failures would go unnoticed."
        )
    sentences = [_how_much_is_missing(stop, since, usual)]
    if stop.refusal:
        sentences.append(f"Of those that arrive, {failed_percent(stop.refusal.share)} get {stop.refusal.name}.")
    if stop.lost_writers:
        sentences.append(f"Down since about then: {named_writers(stop)}.")
    if stop.only_part and not stop.is_limited_to_parts:
        sentences.append(f"The other {plural_label(stop.part_word)} are served.")
    if others := still_counting(stop):
        sentences.append(f"The {join_names(others)} still count some.")
    if "checks" in stop.healthy_sources:
        sentences.append("The checks pass.")
    return " ".join(sentences)


def _how_much_is_missing(stop: FailingTraffic, since: str, usual: str) -> str:
    sources = _source_names(stop)
    if is_plain_stop(stop):
        return f"The {sources} have counted next to no requests {since}; {usual} a minute were expected."
    share = failed_percent(stop.missing_share or 0.0)
    which = f"the good {_whose_requests(stop)}" if stop.is_limited_to_parts else "all good requests"
    last_part_after = (stop.last_part_since or stop.since) - stop.since
    if last_part_after > TOGETHER_SECONDS:
        return (
            f"{share} of {which} are missing at the {sources}; {usual} a minute were expected. "
            f"The first {stop.part_word} has been refused {since}, and the last followed {duration(last_part_after)} later."
        )
    return f"{share} of {which} have been missing at the {sources} {since}; {usual} a minute were expected."


def stop_step(stop: FailingTraffic, *, may_log_be_broken: bool) -> str:
    """Say what to do first. ``may_log_be_broken`` is true if a log has the stop, while the checks pass."""
    if stop.stop_kind == "crash":
        return "start the servers again; check their log and the last deployment"
    if stop.stop_kind == "lost_writer":
        return "check that the server behind it runs, and that its log or counters are still written and sent"
    if stop.lost_writers:
        return f"check why {named_writers(stop)} went down, and why no other server has taken over"
    if stop.stop_kind == "refusal":
        status = stop.refusal.name if stop.refusal else ""
        return _STEPS_BY_STATUS.get(status, "find out in the log why they are refused; check the proxy's last change")
    if stop.only_part:
        return f"check whether that is intended, and whether this {stop.part_word} can be used from outside"
    if still_counting(stop):
        return "check that their log or counters are still being written"
    from_outside = "try it from outside; check DNS, the CDN, the certificate and the load balancer"
    if may_log_be_broken:
        return f"check that the log is still written, and its disk not full; then {from_outside}"
    return from_outside


def stop_recovery(stop: FailingTraffic) -> str:
    """Return the words for the end of a stop, such as ``requests are back``."""
    if stop.stop_kind == "lost_writer":
        return "all requests are counted again"
    if stop.stop_kind == "refusal":
        return f"{_whose_requests(stop)} succeed again"
    return f"{_whose_requests(stop)} are back"


def what_is_missing(stop: FailingTraffic) -> str:
    """Return a text such as ``requests``, ``good requests of tenant acme`` or ``counts from web1``."""
    if stop.stop_kind == "lost_writer":
        return f"counts from {named_writers(stop)}"
    return f"good {_whose_requests(stop)}" if stop.stop_kind == "refusal" else _whose_requests(stop)


def _whose_requests(stop: FailingTraffic) -> str:
    return f"requests of {_named_parts(stop)}" if stop.only_part or stop.is_limited_to_parts else "requests"


def _named_parts(stop: FailingTraffic) -> str:
    """Return a text such as ``tenant acme``, or ``tenants acme, birch, elm and 4 more``."""
    if stop.only_part:
        return f"{stop.part_word} {shorten(stop.only_part, MAX_NAME_CHARS)}"
    names = sorted(shorten(part.name, MAX_NAME_CHARS) for part in stop.worst_parts)
    if stop.part_count > len(names):
        names.append(f"{stop.part_count - len(names):,} more")
    return f"{plural_label(stop.part_word)} {join_names(names)}"


def _source_names(stop: FailingTraffic) -> str:
    return join_names(sorted(source.name for source in stop.sources))
