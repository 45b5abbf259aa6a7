"""The only place where the alarm engine imports :mod:`cfa.dynamodb` (wiring).

The imports are local, so that an engine without DynamoDB tables loads none of that code.
"""

# ruff: noqa: PLC0414, PLC0415

from typing import TYPE_CHECKING

from cfa.config import CfaConfig

if TYPE_CHECKING:
    from cfa.delivery.committing.commit import Committer
    from cfa.dynamodb.bulk.runner import CounterPipeline
    from cfa.dynamodb.probes.alert import ProbeAlert as ProbeAlert
    from cfa.dynamodb.probes.table_probes import TableProbeDetector as TableProbeDetector
    from cfa.feeds.collector_client import CollectorClient
    from cfa.state.database import EngineDatabase
    from cfa.statistics.objective import Objective


def table_probe_detector_class() -> type[TableProbeDetector]:
    """Return the class of the detector for failed probes of tables."""
    from cfa.dynamodb.probes.table_probes import TableProbeDetector

    return TableProbeDetector


async def open_counter_pipeline(
    config: CfaConfig,
    objective: Objective,
    database: EngineDatabase,
    collector: CollectorClient,
    committer: Committer,
) -> CounterPipeline:
    """Return the second loop, which evaluates the bulk counters of very many tables, restored from its checkpoint."""
    from cfa.dynamodb.bulk.runner import CounterPipeline
    from cfa.dynamodb.bulk.source import CountersSource

    settings = (config.region, objective, config.false_pages_each, config.table_groups)
    return await CounterPipeline.open(
        config.data_dir / "tables", database, CountersSource(collector), settings, committer
    )
