"""The only place where the alarm engine imports :mod:`cfa.dynamodb` (wiring).

The imports are lazy, so that an engine without DynamoDB tables loads none of that code.
"""

# ruff: noqa: PLC0414

from cfa.config import CfaConfig
lazy from cfa.delivery.committing.commit import Committer
lazy from cfa.dynamodb.bulk.runner import CounterPipeline
lazy from cfa.dynamodb.bulk.source import CountersSource
lazy from cfa.dynamodb.migrations.counter_incidents import adopt_counter_incident as adopt_counter_incident
lazy from cfa.dynamodb.migrations.service_rows import move_service_rows as move_service_rows
lazy from cfa.dynamodb.probes.alert import ProbeAlert as ProbeAlert
lazy from cfa.dynamodb.probes.table_probes import TableProbeDetector as TableProbeDetector
lazy from cfa.dynamodb.tables.alert import CounterAlert as CounterAlert
lazy from cfa.dynamodb.tables.alert import first_failing_slot as first_failing_slot
lazy from cfa.dynamodb.tables.counter_set import CounterSet as CounterSet
lazy from cfa.dynamodb.tables.describe import is_from_bulk_counters as is_from_bulk_counters
lazy from cfa.dynamodb.tables.policy import THIRTY_DAYS as THIRTY_DAYS
lazy from cfa.dynamodb.tables.request_failures import RequestFailureDetector as RequestFailureDetector
lazy from cfa.dynamodb.tables.routes import TablesApi as TablesApi
lazy from cfa.dynamodb.tables.slow import SlowResponseDetector as SlowResponseDetector
lazy from cfa.dynamodb.tables.suspects import newly_failing_tables as newly_failing_tables
lazy from cfa.dynamodb.tables.table_index import VANTAGES as VANTAGES
lazy from cfa.feeds.collector_client import CollectorClient
lazy from cfa.state.database import EngineDatabase
lazy from cfa.statistics.objective import Objective


def table_probe_detector_class() -> type[TableProbeDetector]:
    """Return the class of the detector for failed probes of tables."""
    return TableProbeDetector


async def open_counter_pipeline(
    config: CfaConfig,
    objective: Objective,
    database: EngineDatabase,
    collector: CollectorClient,
    committer: Committer,
) -> CounterPipeline:
    """Return the second loop, which evaluates the bulk counters of very many tables, restored from its checkpoint."""
    settings = (config.region, objective, config.false_pages_each, config.table_groups)
    return await CounterPipeline.open(
        config.data_dir / "tables", database, CountersSource(collector), settings, committer
    )
