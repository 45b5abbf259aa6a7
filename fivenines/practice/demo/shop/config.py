"""Add the sample shop's services, which ``shop.yaml`` describes, to the demo's configuration (shell)."""

import json
from pathlib import Path

import yaml

from fivenines.config import Config
from fivenines.config.shorthand import expand_shorthand
from fivenines.practice.demo.shop.names import SERVICE, SERVICES
from fivenines_core.model.listening import listener_url
from fivenines_core.model.secret_digest import secret_digest

TABLE = "sessions"
PLACEHOLDER_URL = "http://127.0.0.1:8094"
"""The shop's URL in ``shop.yaml``, which is replaced with the configured address."""
JOB_TOKEN = "demo-shop-job-not-a-secret"  # noqa: S105
"""The token with which the shop's recurring job reports its runs. It must match ``shop.yaml``."""


def can_run_shop(config: Config) -> bool:
    """Return whether the user's settings allow the shop to run.

    It runs only in the first region, with sample traffic on. Its table must exist, its services' names must be free,
    and the store's addresses and credentials must be the default ones.
    """
    cluster, traffic = config.cluster, config.traffic
    has_table = TABLE in traffic.tables and any(table.name == TABLE for table in cluster.tables)
    has_custom_connection = config.canary.endpoints or traffic.routers or cluster.credentials
    is_wanted = traffic.requests_per_second > 0 and cluster.region == cluster.region_names[0]
    are_names_free = config.cfa.inventory.services.keys().isdisjoint(SERVICES)
    return is_wanted and has_table and not has_custom_connection and are_names_free


def has_shop(resolved: Config) -> bool:
    """Return whether a resolved configuration monitors the shop."""
    job = resolved.cfa.jobs.get(SERVICE)
    return job is not None and job.token_sha256 == secret_digest(JOB_TOKEN)


def shop_yaml(resolved: Config) -> str:
    """Return the shop's part of ``fivenines.yaml``, or "" if this demo has no shop."""
    return _read(resolved) if has_shop(resolved) else ""


def _read(config: Config) -> str:
    text = Path(__file__).with_name("shop.yaml").read_text()
    return text.replace(PLACEHOLDER_URL, listener_url(config.traffic.admin_host, config.traffic.admin_port))


def with_shop(config: Config) -> Config:
    """Add the shop's checks, counters and job to the settings of the canaries, collector and alarm engine (``cfa``).

    Its alert settings and its latency objective are added too. The top-level ``services`` stays empty, because that is how a demo is recognised.
    """
    shop = Config.model_validate_json(json.dumps(expand_shorthand(yaml.safe_load(_read(config)))))
    canary, cfa = config.canary, config.cfa
    checks = (check.model_copy(update={"locations": canary.zones}) for check in shop.canary.checks)
    added = {
        "services": {**cfa.services, **shop.cfa.services},
        "objectives": cfa.objectives.model_copy(update={"slow": {**cfa.objectives.slow, **shop.cfa.objectives.slow}}),
        "jobs": {**cfa.jobs, **shop.cfa.jobs},
        "alerts": cfa.alerts.model_copy(update={"services": {**cfa.alerts.services, **shop.cfa.alerts.services}}),
    }
    canary = canary.model_copy(update={"checks": (*canary.checks, *checks)})
    counters = (*config.collector.service_counters, *shop.collector.service_counters)
    collector = config.collector.model_copy(update={"service_counters": counters})
    return config.model_copy(update={"canary": canary, "collector": collector, "cfa": cfa.model_copy(update=added)})
