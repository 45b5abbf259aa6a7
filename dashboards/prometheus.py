"""Generate a Prometheus configuration that scrapes every component and adds the labels the dashboards use (pure)."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

import yaml

from fivenines_core.model.grouping import group_by

PROMETHEUS_URL = "http://127.0.0.1:9090"
SCRAPE_INTERVAL = "5s"
TOKEN_FILE = "fivenines_token"  # noqa: S105 (a file beside prometheus.yml)
HEADER = "# Use this file as it is, or copy its jobs into your own. Each credentials_file belongs beside it.\n"


@dataclass(frozen=True, slots=True, kw_only=True)
class ScrapeTarget:
    """One ``/metrics`` page. ``job`` is router, node, canary, collector, cfa or console; ``address`` is host:port."""

    job: str
    address: str
    component: str
    zone: str = ""


def prometheus_config(
    targets: Iterable[ScrapeTarget],
    access: Mapping[str, Mapping[str, object]],
    *,
    region: str = "local",
    scrape_interval: str = SCRAPE_INTERVAL,
) -> str:
    """Return the text of ``prometheus.yml``. A page's own labels override those added here (``honor_labels``).

    ``access`` has the token and TLS settings by job. Nothing is global, so that a job works when copied elsewhere.
    """
    jobs = group_by(targets, lambda target: target.job)
    config = {
        "scrape_configs": [
            {
                "job_name": job,
                "honor_labels": True,
                "scrape_interval": scrape_interval,
                **access.get(job, {}),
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
