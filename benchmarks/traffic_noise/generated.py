"""Invent small sites that have no outage, but the errors that real sites always have."""

from typing import NamedTuple

import numpy as np

from benchmarks.traffic_noise.traces import DAY, SAMPLE_SECONDS, Trace, merge, rows_of_part

SECONDS = 3 * DAY
ROUTES = 30
VISIT_SAMPLES = 6


class Site(NamedTuple):
    """``broken_routes`` has the failing share of some routes, by their rank in popularity."""

    name: str
    requests_per_second: float
    scattered_share: float
    broken_routes: dict[int, float]
    blips_per_day: float


SITES = (
    Site("api", requests_per_second=0.8, scattered_share=0.0003, broken_routes={27: 1.0}, blips_per_day=2),
    Site("shop", requests_per_second=0.4, scattered_share=0.001, broken_routes={6: 0.1}, blips_per_day=1),
    Site("wiki", requests_per_second=0.06, scattered_share=0.005, broken_routes={20: 1.0}, blips_per_day=0),
)


def generate_sites(seed: int) -> list[Trace]:
    """Return three days of each site."""
    random = np.random.default_rng(seed)
    return [_generate(site, random) for site in SITES]


def _generate(site: Site, random: np.random.Generator) -> Trace:
    seconds = np.arange(0, SECONDS, SAMPLE_SECONDS)
    daily_cycle = 1 + 0.7 * np.sin(2 * np.pi * (seconds / DAY + random.random()))
    # Requests come in visits, so one minute may be several times as busy as the next.
    visits = random.exponential(size=len(seconds) // VISIT_SAMPLES).repeat(VISIT_SAMPLES)
    expected = site.requests_per_second * SAMPLE_SECONDS * daily_cycle * visits
    # In a blip, such as a restart, all requests of one sample fail.
    is_blip = random.random(len(seconds)) < site.blips_per_day * SAMPLE_SECONDS / DAY
    popularity = np.arange(1, ROUTES + 1) ** -1.8

    routes = []
    for route, share in enumerate(popularity / popularity.sum()):
        requests = random.poisson(expected * share)
        failing_share = np.where(is_blip, 1.0, site.broken_routes.get(route, site.scattered_share))
        routes.append(rows_of_part(route, requests, random.binomial(requests, failing_share)))
    return Trace(name=site.name, kind="generated", seconds=SECONDS, rows=merge(*routes))
