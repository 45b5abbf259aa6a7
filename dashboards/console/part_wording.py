"""Word the figures of a service's parts, such as its tenants, for the console and the terminal (pure)."""

from dashboards.console import wording
from dashboards.console.ages import CURRENT_SECONDS
from fivenines_core.model import uptime_wording
from fivenines_core.model.formatting import duration, join_names
from fivenines_core.model.part_wording import plural_label
from fivenines_core.wire.api_parts import Part, PartOutage, Parts, PartWithOutages


def heading(parts: Parts) -> str:
    """Return the heading of the list of parts, such as ``Tenants``."""
    return plural_label(parts.label).capitalize()


def period(parts: Parts) -> str:
    """Name the longest time that the listed parts' figures cover; empty if they have none."""
    seconds = max((part.watched_seconds for part in parts.parts), default=0.0)
    return wording.measured(seconds) if seconds else ""


def summary(parts: Parts) -> str:
    """Return the sentence on the parts that missed their objective, or say why there are no figures."""
    plural = plural_label(parts.label)
    if parts.computed_at is None and parts.problem:
        return f"The uptime of the {plural} is unknown: {parts.problem}."
    if parts.computed_at is None:
        return f"The uptime of the {plural} is being computed."
    text = parts.summary or f"No {parts.label} has had requests"
    age = parts.at - parts.computed_at
    if parts.problem:
        return f"{text} (as of {duration(age)} ago: {parts.problem})."
    return f"{text} (as of {duration(age)} ago)." if age > CURRENT_SECONDS else f"{text}."


def allowance(part: Part) -> str:
    """Compare the downtime with what the objective allows: ``down 7 s in the 2 h measured; 30 days allow 1 min``."""
    if part.downtime_seconds is None:
        return "not watched"
    down = wording.downtime(
        part.downtime_seconds, is_estimate=part.uptime_estimated, estimated_seconds=part.estimated_downtime_seconds
    )
    allowed = duration(part.downtime_allowed_seconds or 0.0)
    return f"{down} {wording.measured(part.watched_seconds)}; 30 days allow {allowed}"


def requests(part: PartWithOutages) -> str:
    """Return ``20 of 2,000 failed``."""
    text = f"{part.failed_requests:,} of {part.requests:,} failed"
    age = part.at - part.counted_at
    return f"{text} (as of {duration(age)} ago)" if age > CURRENT_SECONDS else text


def cause(outage: PartOutage) -> str:
    """Return ``5 % of requests failed for 1 h (servers and clients)``."""
    if outage.kind == "estimated":
        return outage.summary or "estimated from failed probes"
    if outage.kind == "recorded":  # no source saw it, and its summary says who recorded it and why
        return outage.summary
    text = outage.summary or outage.kind
    if "checks" not in outage.seen_by:
        text += f" for {duration(outage.ended_at - outage.began_at)}"
    text += f" ({join_names(outage.seen_by)})"
    return f"{text}; still failing" if outage.is_ongoing else text


def basis(outage: PartOutage) -> list[str]:
    """Return how much of an outage is estimated, and its failed requests."""
    return uptime_wording.basis(outage.failed_requests, outage.estimated_downtime_seconds, outage.downtime_seconds)


def remaining_downtime(part: PartWithOutages, shown: int) -> str:
    """Return the line below a list of the newest ``shown`` outages, with the downtime that they leave out, if any."""
    seconds_by_kind = {
        "earlier outages": part.earlier_seconds + sum(outage.downtime_seconds for outage in part.outages[shown:]),
        "scattered failed requests": part.scattered_seconds,
    }
    rest = " and ".join(f"{duration(seconds)} in {kind}" for kind, seconds in seconds_by_kind.items() if round(seconds))
    return f"and {rest}" if rest and part.outages else rest
