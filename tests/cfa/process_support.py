"""Settings and an HTTP helper for a running alarm engine."""

from pathlib import Path
from typing import Any

import aiohttp

from cfa.config import CfaConfig, Destination
from tests.ports import free_port


async def get(config: CfaConfig, path: str) -> tuple[int, Any]:
    async with aiohttp.ClientSession() as session, session.get(f"http://{config.host}:{config.port}{path}") as answer:
        return answer.status, await (answer.text() if path == "/metrics" else answer.json())


def config_for(tmp_path: Path, collector: str, *destinations: Destination, **changes: Any) -> CfaConfig:
    return CfaConfig(
        host="127.77.7.1",
        port=free_port("127.77.7.1"),
        collector=collector,
        data_dir=tmp_path,
        destinations=destinations,
        **changes,
    )
