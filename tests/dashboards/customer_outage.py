"""A real alarm engine and console with 200 customers' pages, while the requests of the tenant birch fail."""

import asyncio
import contextlib
import json
from dataclasses import dataclass
from pathlib import Path

from typer.testing import CliRunner

from fivenines.cli import app
from tests.cfa.detectors.traffic.story import COUNTED, TrafficStory, failing
from tests.cfa.shell_world import running
from tests.dashboards.real_engine import Readers, readers_of

TOKEN = "operator-0123456789abcdef"
ODD_PART = 'api/Müller, <b>"A&B"</b> x=1'
SERVICES = {"api": {"counters": COUNTED}, "shop": {"needs": "db"}, "db": {}, "wiki": {}}
PAGES = {
    "acme-7f3k": {"title": "Status for Acme", "services": ["api/acme", "shop"]},
    "birch-2m9x": {"title": "Status for Birch", "services": ["api/birch"]},
    "odd-5q1z": {"title": "<b>Müller</b>", "services": [ODD_PART]},
    **{f"t{number}-k4": {"title": f"Tenant {number}", "services": [f"api/t{number}"]} for number in range(197)},
}


@dataclass
class CustomerOutage:
    """The running programs, the incident's id, and the commands' configuration."""

    readers: Readers
    incident: str
    config: Path

    async def command(self, *words):
        """Run a command of fivenines as the operator ann."""
        options = ["--config", str(self.config), "--cfa", self.readers.engine_url, "--by", "ann"]
        return await asyncio.to_thread(CliRunner().invoke, app, [*words, *options])

    async def pages_of_updates(self):
        """Return the names of the pages that are stored with each update."""
        incident = await self.readers.fetch(f"/v1/incidents/{self.incident}")
        return [entry["pages"] for entry in incident["timeline"] if entry["event"] == "published"]


@contextlib.asynccontextmanager
async def customer_outage(folder):
    """Play the outage, and serve its state."""
    (folder / "token").write_text(TOKEN)
    cfa = {"operator_token_file": str(folder / "token")}
    config = folder / "fivenines.yaml"
    config.write_text(json.dumps({"state_dir": str(folder), "cfa": cfa}))
    story = TrafficStory(
        SERVICES,
        cfa=cfa,
        console={"public_services": ["api", "shop"]},
        status_pages=PAGES,
        status_url="https://status.example",
    )
    story.play(30)
    story.play(60, failing(1.0, part="birch"))
    async with (
        readers_of(story.evaluator, folder, customer_pages=story.config.console.customer_pages) as readers,
        running(readers.engine.run()),
    ):
        yield CustomerOutage(readers, story.sent[-1].incident.id, config)
