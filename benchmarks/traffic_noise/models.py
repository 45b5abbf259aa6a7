"""Model two large services by adding up copies of small sites, each of which starts at a random time."""

from collections.abc import Sequence

import numpy as np

from benchmarks.traffic_noise.traces import DAY, HOUR, SAMPLE_SECONDS, Counts, Rows, Trace, merge, rows_of_part

BUSY_API = "api-x100"
MANY_TENANTS = "tenants-1000"
COPIES = 100
TENANTS = 1_000
SITES_OF_LARGEST_TENANT = 20
HALF_HOUR_SAMPLES = 1_800 // SAMPLE_SECONDS
OUTAGE_MARGIN_SECONDS = 300
MAX_FAILED_IN_ORDINARY_HOUR = 100


def build_models(sites: Sequence[Trace], seconds: int = 3 * DAY) -> list[Trace]:
    """Return a hundred times the busiest site, and a service whose tenants are sites."""
    # The sites alone decide the models, so that different seeds plant their outages in the same traffic.
    random = np.random.default_rng(sum(site.seconds for site in sites))
    backgrounds = [_without_outages(site) for site in sites]
    busiest = max(backgrounds, key=lambda site: site.rows["requests"].sum() / site.seconds)
    samples = seconds // SAMPLE_SECONDS
    return [
        Trace(name=BUSY_API, kind="model", seconds=seconds, rows=_multiply(busiest, samples, random)),
        Trace(name=MANY_TENANTS, kind="model", seconds=seconds, rows=_as_tenants(backgrounds, samples, random)),
    ]


def _without_outages(site: Trace) -> Trace:
    """Keep only a site's everyday errors, or else some copy would always be having an outage."""
    background = site.head(site.seconds)
    for since, until in site.outages:
        background.between(since - OUTAGE_MARGIN_SECONDS, until + OUTAGE_MARGIN_SECONDS)["failed"] = 0
    for since in range(0, site.seconds, HOUR):
        hour = background.between(since, since + HOUR)
        if hour["failed"].sum() > MAX_FAILED_IN_ORDINARY_HOUR:
            hour["failed"] = 0
    return background


def _multiply(site: Trace, samples: int, random: np.random.Generator) -> Rows:
    starts = random.integers(site.samples, size=COPIES)
    routes = []
    for route in np.unique(site.rows["part"]):
        original = site.by_sample(route)
        total = np.zeros((2, samples), np.int64)
        for start in starts:
            total += _looped(original, start, samples)
        routes.append(rows_of_part(route, *total))
    return merge(*routes)


def _as_tenants(sites: Sequence[Trace], samples: int, random: np.random.Generator) -> Rows:
    """The second tenant is half as large as the first, the third a third, and so on."""
    originals = [site.by_sample() for site in sites]
    tenants = []
    for tenant in range(TENANTS):
        total = np.zeros((2, samples), np.int64)
        sites_left = SITES_OF_LARGEST_TENANT / (tenant + 1)
        while sites_left > 0:
            # A tenth of a site is one that is used in every tenth half hour, which keeps its bursts as they are.
            used_half_hours = random.random(samples // HALF_HOUR_SAMPLES) < sites_left
            is_used = np.roll(used_half_hours.repeat(HALF_HOUR_SAMPLES), random.integers(HALF_HOUR_SAMPLES))
            chosen = int(random.integers(len(sites)))
            start = int(random.integers(sites[chosen].samples))
            total += _looped(originals[chosen], start, samples) * is_used
            sites_left -= 1
        tenants.append(rows_of_part(tenant, *total))
    return merge(*tenants)


def _looped(counts: Counts, start: int, samples: int) -> Counts:
    return counts.take(np.arange(start, start + samples), axis=1, mode="wrap")
