"""A canary joins a pair of centres with one command, and outages page whichever machine is down."""

import json
import subprocess
from contextlib import ExitStack
from pathlib import Path
from urllib.request import urlopen

import pytest
import yaml

from tests.end_to_end.reload_support import FIVENINES, notifications, until
from tests.ports import free_port
from tests.site import site

pytestmark = [pytest.mark.end_to_end, pytest.mark.proof(part="deployments")]
COMPONENTS = ("collector", "gateway", "cfa")


class Machine:
    """A folder, and the processes that run in it."""

    def __init__(self, folder: Path, stack: ExitStack):
        folder.mkdir()
        self.folder, self.stack, self.processes = folder, stack, []
        self.ports = {component: free_port() for component in COMPONENTS}

    def url(self, component):
        """Return a component's address."""
        return f"{'https' if component == 'gateway' else 'http'}://127.0.0.1:{self.ports[component]}"

    def configure(self, pair, token, **settings):
        """Write the file of one of the two machines in ``pair``."""
        other = next(machine for machine in pair if machine is not self)
        settings["collector"] = {"port": self.ports["collector"], "token_file": token}
        settings["gateway"] = {"listen": f"127.0.0.1:{self.ports['gateway']}", "peer": other.url("gateway")}
        settings["cfa"] = {
            "port": self.ports["cfa"],
            "collector": pair[0].url("collector"),
            "more_ledgers": [pair[1].url("collector")],
            "collector_token_file": token,
            "pair": {"name": self.folder.name, "peer": other.url("cfa"), "token_file": token},
        }
        (self.folder / "fivenines.yaml").write_text(yaml.safe_dump(settings))

    def spawn(self, *words):
        """Start a command that runs until the test ends."""
        with (self.folder / f"{words[0]}.log").open("a") as log:
            process = self.stack.enter_context(
                subprocess.Popen([FIVENINES, *words], cwd=self.folder, stdout=log, stderr=log)
            )
        self.stack.callback(process.kill)
        self.processes.append(process)
        return process

    def start(self):
        """Start the components of a centre."""
        for component in COMPONENTS:
            self.spawn(component, "run")

    def crash(self):
        """Kill all processes."""
        for process in self.processes:
            process.kill()
            process.wait()

    def run(self, *words):
        """Return a command's JSON output."""
        command = [FIVENINES, *words, "--json"]
        return json.loads(subprocess.run(command, cwd=self.folder, stdout=subprocess.PIPE, check=False).stdout)

    def has_copied(self):
        """Return True once this machine's engine, as the standby, has copied the state of the other."""
        with urlopen(f"{self.url('cfa')}/metrics", timeout=10) as response:
            return b"\ncfa_follower_lag_seconds" in response.read()

    def states(self):
        """Return the state of each location."""
        return {row["name"]: row["state"] for row in self.run("locations")["locations"]}


def test_a_joined_canary_outlives_either_machine(tmp_path):
    (token := tmp_path / "token").write_text("the-write-token")
    with site() as shop, site() as hook, ExitStack() as stack:
        first, second, far = (Machine(tmp_path / name, stack) for name in ("first", "second", "far"))
        services = {"shop": {"url": shop.url(), "from": "far", "page_after": "2s"}}
        for machine in (first, second):
            machine.configure((first, second), str(token), services=services, notify=[{"webhook": hook.url()}])
            machine.start()
        until(lambda: all((machine.folder / ".fivenines/gateway/peer.json").exists() for machine in (first, second)))
        added = first.run("locations", "add", "far")
        canary = far.spawn("join", added["url"], "--token", added["token"])
        until(lambda: second.states().get("far") == "ok")

        services["blog"] = {"url": shop.url("/blog"), "from": "far"}
        for machine in (first, second):
            machine.configure((first, second), str(token), services=services, notify=[{"webhook": hook.url()}])
            machine.run("config", "reload")
        until(lambda: "far" in second.run("config", "reload")["canaries"]["applied"])

        first.crash()
        second.run("locations", "add", "later")
        shop.status = 500
        until(lambda: any("shop" in incident["title"] for incident in notifications(hook, "trigger")))

        first.start()
        until(lambda: first.states().get("later") == "waiting")
        until(first.has_copied)
        second.crash()
        shop.status = 200
        until(lambda: any("shop" in incident["title"] for incident in notifications(hook, "resolve")))

        second.start()
        until(lambda: second.states().get("far") == "ok")
        second.run("locations", "remove", "far")
        until(lambda: canary.poll() is not None)
        assert "revoked" in (far.folder / "join.log").read_text()
        until(lambda: "far" not in first.states())
