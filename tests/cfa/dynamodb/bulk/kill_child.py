"""A collector or alarm engine to be killed: ``kill_child.py collector|cfa DATA_DIR PORT [COLLECTOR]``."""

import asyncio
import sys
from pathlib import Path

if __name__ == "__main__":
    part, data_dir, port, *more = sys.argv[1:]
    if part == "collector":
        from collector import process as collector
        from collector.config import CollectorConfig

        asyncio.run(collector.run(CollectorConfig(port=int(port), data_dir=Path(data_dir))))
    else:
        from cfa import process as server
        from cfa.config import CfaConfig
        from cfa.dynamodb.bulk import runner

        runner.CHECKPOINT_SECONDS, runner.MAX_CHECKPOINT_TIME_FRACTION = 0.0, 1e9
        config = CfaConfig(port=int(port), data_dir=Path(data_dir), collector=more[0], counters_feed=more[0])
        asyncio.run(server.run(config))
