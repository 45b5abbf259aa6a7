"""Generate a Prometheus configuration that scrapes every component and adds the labels the dashboards use (pure)."""

from collections.abc import Iterable
from dataclasses import dataclass

import yaml

SCRAPE_INTERVAL = "5s"
TOKEN_FILE = "fivenines_token"  # noqa: S105 (a file beside prometheus.yml)
HEADER = (
    "# Scrapes every part of one region. The collector shows its results only to a reader with a token:\n"
    "# put collector.read_token_file (of `fivenines up`: .fivenines/secrets/collector_token) where credentials_file says.\n"
)


@dataclass(frozen=True, slots=True, kw_only=True)
class ScrapeTarget:
    """One ``/metrics`` page. ``job`` is router, node, canary, collector, cfa or console; ``address`` is host:port."""

    job: str
    address: str
    component: str
    zone: str = ""


def default_targets() -> tuple[ScrapeTarget, ...]:
    """Return the default addresses of all components, with three zones of two routers and three storage nodes."""
    targets = []
    for i in range(1, 4):
        zone = f"az{i}"
        routers = [("router", f"127.0.{i}.{j}:8000", f"{zone}-router-{j}") for j in (1, 2)]
        nodes = [("node", f"127.0.{i}.{10 + j}:9100", f"{zone}-node-{j}") for j in (1, 2, 3)]
        canary = [("canary", f"127.0.0.1:{8090 + i}", f"{zone}-canary-1")]
        targets += [
            ScrapeTarget(job=job, address=address, component=name, zone=zone)
            for job, address, name in [*routers, *nodes, *canary]
        ]
    regional = (("collector", 8081), ("cfa", 8082), ("console", 8080))
    targets += [ScrapeTarget(job=job, address=f"127.0.0.1:{port}", component=job) for job, port in regional]
    return tuple(targets)


def prometheus_config(
    targets: Iterable[ScrapeTarget],
    *,
    region: str = "local",
    scrape_interval: str = SCRAPE_INTERVAL,
    token_file: str = TOKEN_FILE,
) -> str:
    """Return the text of ``prometheus.yml``. A page's own labels override those added here (``honor_labels``)."""
    jobs: dict[str, list[ScrapeTarget]] = {}
    for target in targets:
        jobs.setdefault(target.job, []).append(target)
    config = {
        "global": {"scrape_interval": scrape_interval, "scrape_timeout": scrape_interval},
        "scrape_configs": [
            {
                "job_name": job,
                "honor_labels": True,
                **({"authorization": {"credentials_file": token_file}} if job == "collector" else {}),
                "static_configs": [_static_config(target, region) for target in members],
            }
            for job, members in jobs.items()
        ],
    }
    return HEADER + yaml.safe_dump(config, sort_keys=False)


def _static_config(target: ScrapeTarget, region: str) -> dict[str, object]:
    """Return the static config of one target. A component that is in no zone gets no zone label."""
    labels = {"region": region, "component": target.component} | ({"zone": target.zone} if target.zone else {})
    return {"targets": [target.address], "labels": labels}
