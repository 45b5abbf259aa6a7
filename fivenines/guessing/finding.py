"""Turn the addresses that a user has typed into the settings of a source, or say why that is not possible (shell)."""

import asyncio
import re
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from collector.config.scrape_access import ScrapeAccess
from collector.config.selector import parse_selector
from collector.scrape.exposition import NotMetricsError
from collector.scrape.fetching import ScrapeError
from collector.scrape.network import Network
from fivenines.config.counters import server_url
from fivenines.guessing.candidates import Candidate, candidates_in
from fivenines.guessing.exploring import Explored, Explorer
from fivenines.guessing.known_programs import LATE_RESPONSE, PROGRAMS, UNREPORTED_BY_CALLERS
from fivenines.guessing.past import PAST
from fivenines.guessing.program import USUAL_ROUTES
from fivenines.guessing.unknown_programs import UNKNOWN
from fivenines_core.model.similar_names import similar_names
from fivenines_core.wire.traffic import TrafficSource

_PUSHED = re.compile(r"otlp:(?![0-9]+(?:/|$))(.+)")
"""Matches ``otlp:NAME``, but not ``otlp:9090``, which is a host and its port."""
_PUSHED_HEALTH_CHECKS = f'http.route=~"{USUAL_ROUTES}|/actuator/.*"'
_TIMEOUT_SECONDS = 30.0


@dataclass(frozen=True, slots=True)
class FoundSource:
    """A source of request counts, with the ``settings`` to write under ``counters`` or ``clients``.

    ``labels`` are those of its counter, or None for a log and for pushed metrics. The other fields are texts for the
    user: ``cannot_see`` says which failures the source misses, and ``tenant`` where the program records the tenant.
    """

    program: str
    counter: str
    settings: dict[str, Any]
    cannot_see: str
    labels: set[str] | None = None
    tenant: str = ""


class NotFoundError(Exception):
    """An address has no counter of requests. The message gives the cause and the remedy."""


class ChoiceNeededError(Exception):
    """The user must choose one of the ``candidates``."""

    def __init__(self, candidates: list[Candidate]) -> None:
        super().__init__()
        self.candidates = candidates


async def find_source(
    addresses: list[str], side: TrafficSource, total: str | None, ca_file: Path | None
) -> FoundSource:
    """Return one source for all the addresses. Raises one of this module's errors, or ``ValueError`` for bad input.

    An address is a metrics page, a Prometheus, or ``otlp:NAME`` for pushed metrics. ``side`` says whether the counts of
    the servers or of the clients are wanted. ``total`` is the counter that the user chose with ``--total``, if any.
    """
    if pushed := [match[1] for match in map(_PUSHED.fullmatch, addresses) if match]:
        if total or len(pushed) < len(addresses) or (side == "servers" and len(pushed) > 1):
            raise ValueError(f"otlp:{pushed[0]} takes the place of all other addresses, and of --total")
        return _pushed_source(pushed, side)
    urls = list(map(server_url, addresses))
    async with Network(_TIMEOUT_SECONDS).session() as session:
        explorer = Explorer(session, ScrapeAccess(ca_file=ca_file), total)
        places = await asyncio.gather(*(_explore(explorer, url) for url in urls))
    candidate = _only_candidate(places, side, total)
    settings = _address_settings(places) | candidate.settings(urlsplit(places[0].url).path)
    if ca_file and any(url.startswith("https:") for url in urls):
        settings["ca_file"] = str(ca_file)
    program = candidate.program
    labels = candidate.labels - {"__name__"}
    return FoundSource(program.name, candidate.selector, settings, program.cannot_see, labels, program.tenant)


def _pushed_source(names: list[str], side: TrafficSource) -> FoundSource:
    if side == "clients":
        return FoundSource("OpenTelemetry", f"requests to {', '.join(names)}", {"hosts": names}, UNREPORTED_BY_CALLERS)
    settings = {"service_name": names[0], "excluded": _PUSHED_HEALTH_CHECKS}
    return FoundSource("OpenTelemetry", f"requests served under the service.name {names[0]}", settings, LATE_RESPONSE)


async def _explore(explorer: Explorer, url: str) -> Explored:
    try:
        return await explorer.explore(url)
    except ScrapeError as failure:
        if failure.problem in ("http_401", "http_403"):
            remedy = "copy the program's settings from the manual's page 'Known programs', and add the login to them"
            raise NotFoundError(f"{url} needs a login; {remedy}") from failure
        cause = f"{failure.problem.replace('_', ' ')}: {failure}".removesuffix(": ")
        raise NotFoundError(f"{url} cannot be read ({cause}); give the address of its metrics page") from failure
    except NotMetricsError as error:
        raise NotFoundError(f"{url} cannot be read: {error}".replace("`total`", "--total")) from error


def _address_settings(places: list[Explored]) -> dict[str, Any]:
    urls = list(dict.fromkeys(place.url for place in places))
    if not any(place.is_prometheus for place in places):
        return {"scrape": urls[0] if len(urls) == 1 else urls}
    if len(urls) > 1:
        raise ValueError("name either one Prometheus or the servers' own pages, or requests would count twice")
    return {"prometheus": urls[0], "past": PAST}


def _only_candidate(places: list[Explored], side: TrafficSource, total: str | None) -> Candidate:
    names = sorted({name for place in places for name in place.metrics})
    metrics = {name: [sample for place in places for sample in place.metrics.get(name, ())] for name in names}
    candidates = candidates_in(metrics, side, total)
    # An unknown program's counter is only a guess, so the user must choose it even if it is the only one.
    is_confirmed = total or any(each.program.name != UNKNOWN for each in candidates)
    if not is_confirmed and (reason := _why_not_counting_yet(places[0])):
        raise NotFoundError(reason)
    if not candidates:
        raise NotFoundError(_why_none(places[0], total))
    if len(candidates) > 1 or not is_confirmed:
        raise ChoiceNeededError(candidates)
    return candidates[0]


def _why_not_counting_yet(place: Explored) -> str:
    """Explain the page of a known program that lacks its counter, or return nothing for any other."""
    if place.is_prometheus:
        return ""
    for program in PROGRAMS:
        if program.prefix and any(name.startswith(program.prefix) for name in place.names):
            return (
                f"{place.url} looks like {program.name}, but {program.counters[0]} has no requests. Send one through "
                f"it, and try again. If that does not help, its metrics are not set up. {program.set_up}"
            )
    return ""


def _why_none(place: Explored, total: str | None) -> str:
    by_hand = "If a second counter holds the failures, write total and errors into the file yourself."
    if total is None:
        return f"{place.url} has no counter with a status label. Many appear only with the first request. {by_hand}"
    name, _ = parse_selector(total)
    if name in place.names:
        return f"{total} selects no series with a status label at {place.url}. {by_hand}"
    similar = similar_names(name, place.names)
    return f"{place.url} has no counter {name}" + (f"; did you mean {similar[0]}?" if similar else "")
