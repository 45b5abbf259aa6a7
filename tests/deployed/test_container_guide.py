"""The commands of docs/guide/containers.md, with the real images in a real engine."""

import contextlib
import json
import os
import re
import shutil
import subprocess
import sys

import pytest
import yaml
from prometheus_client.parser import text_string_to_metric_families

from canary.kinds.registry import KINDS
from tests.canary.kinds.servers import PASSWORD
from tests.dashboards.peers import missing, program
from tests.deployed import images
from tests.deployed.engine import builder, engine, wait_for
from tests.end_to_end.machines import WORLD, blocks, blocks_in

pytestmark = pytest.mark.proof(part="installations")

PAGE = "guide/containers.md"
CENTRE = "fivenines"
CANARY = "fivenines-canary"
SHOP = "fivenines-shop"
SHORT_WATCHDOG = "--env FIVENINES_WATCHDOG_SECONDS=20"


class Site:
    """A checkout's deploy/up, and a container that is both the shop and the receiver of pages."""

    def __init__(self, host):
        self.host = host
        shutil.copytree(images.ROOT / "deploy/up", host.folder / "deploy/up", ignore=shutil.ignore_patterns("*.env"))
        self.file = host.folder / "deploy/up/fivenines.yaml"
        options = ["--detach", "--name", SHOP, "--no-healthcheck", "--entrypoint", "python"]
        host.docker("run", *options, CANARY, "-c", WORLD, "8000")
        self.shop = f"http://{self.address(SHOP)}:8000"
        self.edit("https://shop.example/health", f'{{url: "{self.shop}/health", every: 2s}}')
        self.edit("https://hooks.example", self.shop)

    def address(self, container):
        """Where other containers reach this one."""
        (network,) = self.host.inspect(container)["NetworkSettings"]["Networks"].values()
        return network["IPAddress"]

    def edit(self, old, new):
        """Replace a text in the configuration."""
        text = self.file.read_text()
        assert old in text
        self.file.write_text(text.replace(old, new))

    def follow(self, heading):
        """Run the first commands under a heading, and return all that they print."""
        return self.host.run("exec 2>&1\n" + blocks(PAGE, heading)[0])

    def start(self, options=""):
        """Start the centre as the guide does."""
        self.host.run(with_options(blocks(PAGE, "Start")[1], options))
        self.wait_until_healthy(CENTRE)

    def join(self, options="", join_options=""):
        """Add the location az1 and start its canary, as the guide does."""
        section = blocks(PAGE, "Add a canary on another machine")
        add, start, _ = (block.replace("mon.example.org", self.address(CENTRE)) for block in section)
        token = self.host.run(add).splitlines()[-1]
        start = start.replace("=TOKEN", f"={token}").strip()
        self.host.run(f"{with_options(start, options)} {join_options}")
        self.wait_until_connected()

    def wait_until_connected(self):
        """Wait until the canary's status is good."""
        status = blocks(PAGE, "Add a canary on another machine")[2]
        wait_for("the canary to connect", lambda: self.host.call("sh", "-c", status).returncode == 0)

    def wait_until_healthy(self, container):
        """Wait until the image's health check passes."""
        wait_for(f"{container} to be healthy", lambda: self.host.is_healthy(container))

    def fivenines(self, command):
        """The output of a command in the centre. Exit status 1 only means that an incident is open."""
        result = self.host.call("docker", "exec", CENTRE, "fivenines", *command.split())
        assert result.returncode in (0, 1), result.stderr
        return result.stdout

    def notifications(self, kind):
        """The notifications of this kind about the shop. A slow restart causes others, about fivenines itself."""
        posts = map(json.loads, self.host.docker("logs", SHOP).splitlines())
        return [post for post in posts if post["notify"] == kind and "-service-shop" in json.dumps(post)]

    def break_the_shop(self):
        """Return the page that follows."""
        wait_for("a probe", lambda: "GET /health" in self.host.logs(SHOP))
        self.host.docker("exec", SHOP, "touch", "broken")
        return wait_for("a page", lambda: self.notifications("trigger"))[0]


def with_options(command, options):
    return command.replace("docker run ", f"docker run {options} ")


@contextlib.contextmanager
def site_with(folder, centre_image):
    with engine(folder, {CENTRE: centre_image, CANARY: images.canary_image()}) as host:
        yield Site(host)


@pytest.fixture
def site(tmp_path):
    with site_with(tmp_path, images.full_image()) as site:
        site.follow("Start")
        yield site


def test_the_canarys_image_adds_at_most_120_mb(tmp_path):
    commands = [images.BUILD_FULL.format(tag=CENTRE), images.BUILD_CANARY.format(tag=CANARY)]
    assert blocks(PAGE, "Build the images")[0].splitlines() == commands
    with builder(tmp_path) as host:
        sizes = host.docker("image", "inspect", "--format", "{{.Size}}", images.base_image(), images.canary_image())
    base, canary = map(int, sizes.split())
    assert canary - base <= 120_000_000


def test_no_image_holds_the_examples_into_which_users_write_secrets(tmp_path):
    search = ["/opt", "/usr/local", "-name", "fivenines.yaml", "-o", "-name", "two-machines.yaml"]
    with engine(tmp_path, {CENTRE: images.full_image(), CANARY: images.canary_image()}) as host:
        for image in (CENTRE, CANARY):
            assert not host.docker("run", "--rm", "--network", "none", "--entrypoint", "find", image, *search)


def test_a_read_only_container_pages_reloads_and_restores_after_an_edit(site):
    site.edit(f"{site.shop}/pages", "${HOOK}")
    site.file.with_suffix(".env").write_text(f"HOOK={site.shop}/pages\n")
    site.start()
    assert site.host.inspect(CENTRE)["HostConfig"]["ReadonlyRootfs"]
    site.host.run(f"{program('curl')} --fail --noproxy '*' --max-time 60 http://127.0.0.1:8080/")
    assert "shop" in json.dumps(site.break_the_shop())
    assert "is healthy" in site.follow("Health")

    # The first scheduled backup must not become the newest one.
    wait_for("a scheduled backup", lambda: site.host.docker("exec", CENTRE, "find", "/var/backups", "-name", "f*.gz"))
    site.fivenines("silence add --scope service=shop --for 1h --comment saved")
    site.follow("Back up")
    site.fivenines("silence add --scope service=shop --for 2h --comment later")
    site.edit("services:\n", f'services:\n  cart: {{url: "{site.shop}/cart", every: 2s}}\n')
    wait_for("the edit to apply by itself", lambda: "GET /cart" in site.host.logs(SHOP))
    site.follow("Change the configuration")

    assert "/var/lib/fivenines/config-from-backup" in site.follow("Restore")
    site.wait_until_healthy(CENTRE)
    silences = site.fivenines("silence list --json")
    assert "saved" in silences
    assert "later" not in silences
    assert "cart" in site.fivenines("status")


def test_an_upgrade_from_the_last_release_keeps_an_open_incident(tmp_path):
    new_image = images.full_image()
    with site_with(tmp_path, images.released_image()) as site:
        old_guide = site.host.run(f"git -C '{images.ROOT}' show {images.LAST_RELEASE}:docs/guide/containers.md")
        site.host.run("".join(blocks_in(old_guide, "Start")))
        incident = re.search(r"i-\d{8}-\d{6}-service-shop", json.dumps(site.break_the_shop()))[0]
        site.fivenines(f"incidents ack {incident} --by marta")

        site.host.docker("tag", new_image, CENTRE)
        site.follow("Upgrade")
        site.start()
        assert "marta" in site.fivenines(f"incidents show {incident}")
        assert not site.notifications("resolve")

        site.host.docker("exec", SHOP, "rm", "broken")
        resolutions = wait_for("the resolution", lambda: site.notifications("resolve"))
        assert incident in json.dumps(resolutions)
        assert len(site.notifications("trigger")) == 1


def freeze_until_restarted(site, container):
    (process,) = json.loads(site.host.docker("exec", container, "fivenines", "health", "--json"))["processes"]
    started = site.host.inspect(container)["State"]["StartedAt"]
    site.host.docker("exec", container, "sh", "-c", f"kill -STOP {process['pid']}")
    assert site.host.call("docker", "exec", container, "fivenines", "health").returncode != 0
    wait_for(f"a restart of {container}", lambda: site.host.inspect(container)["State"]["StartedAt"] != started)
    site.wait_until_healthy(container)


def test_a_frozen_canary_and_a_frozen_centre_are_restarted(site):
    site.start(SHORT_WATCHDOG)
    site.join(SHORT_WATCHDOG)
    freeze_until_restarted(site, CANARY)
    site.wait_until_connected()
    freeze_until_restarted(site, CENTRE)


def passed_services(enter):
    """The services whose checks have succeeded, from the canary's own metrics."""
    metrics = subprocess.check_output([*enter, program("curl"), "-s", "--noproxy", "*", "127.0.0.1:8091/metrics"])
    samples = [sample for family in text_string_to_metric_families(metrics.decode()) for sample in family.samples]
    attempts = [sample for sample in samples if sample.name == "canary_probe_attempts_total" and sample.value]
    passed = {sample.labels["endpoint"] for sample in attempts if sample.labels["outcome"] == "success"}
    print("attempts:", sorted({(sample.labels["endpoint"], sample.labels["outcome"]) for sample in attempts}))
    return {check.partition("-")[0] for check in passed}


def test_the_small_image_runs_every_kind_of_check(site):
    program("redis-server")
    program("pg_ctlcluster", "postgres")
    if os.geteuid() != 0:
        missing("entering a container's network needs root")
    (site.file.parent / "own.py").write_text("async def check(context):\n    return True\n")
    variables = site.file.with_suffix(".env")
    variables.write_text(f"DB_PASSWORD={PASSWORD}\nAWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=secret\n")
    site.start()
    site.join(
        f"--volume {site.file.parent}:/etc/fivenines:ro --env-file {variables}",
        "--allow-command true --allow-python /etc/fivenines/own.py --health-port 127.0.0.1:8091",
    )
    assert "Probe from this machine" in site.host.docker("run", "--rm", CANARY)
    assert "use the image fivenines" in site.host.call("docker", "run", "--rm", CANARY, "report").stderr

    # The targets are this machine's programs, on the canary's loopback.
    enter = ["nsenter", f"--net=/proc/{site.host.inspect(CANARY)['State']['Pid']}/ns/net"]
    serve = [*enter, sys.executable, "-m", "tests.deployed.check_targets"]
    with subprocess.Popen(serve, cwd=images.ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as targets:
        services = json.loads(targets.stdout.readline())
        services["command"] = {"run": ["true"]}
        services["python"] = {"python": "/etc/fivenines/own.py:check"}
        assert set(services) == {*KINDS, "dynamodb"}
        for name, service in services.items():
            service["from"] = "az1"
            if name in KINDS:
                service["every"] = "5s"
        config = yaml.safe_load(site.file.read_text())
        site.file.write_text(yaml.safe_dump(config | {"services": services}))
        site.follow("Change the configuration")
        wait_for("every check to pass", lambda: set(services) <= passed_services(enter))
