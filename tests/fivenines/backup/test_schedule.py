"""Scheduled backups: when they are taken, which are deleted, and the ticket."""

import boto3
import pytest
from pyarrow import fs

from fivenines.backup.naming import backup_name, expired
from fivenines.backup.schedule import BackupSchedule, Outcome, run_job
from fivenines.config import ConfigError, load, parse
from fivenines.config.origin import Purpose
from fivenines_core.io.buckets import connect_to_bucket
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from tests.s3_server import s3_server

DAY = 86400


class World:
    """A schedule in virtual time."""

    def __init__(self, folder):
        self.folder, self.now, self.runs, self.outcome = folder, 10.0 * DAY, 0, Outcome("somewhere")
        self.configure("{to: /backups, every: 24h}")
        self.restart()

    def configure(self, backup):
        """Change the setting, as a reload does."""
        self.config = parse(f"state_dir: {self.folder}\nbackup: {backup}", "fivenines.yaml")

    def restart(self):
        """Start a new process on the same folder."""
        INTERNAL_PROBLEMS.reset()
        self.schedule = BackupSchedule(lambda: self.config, self.job, lambda: self.now)

    async def job(self, _config):
        """Count the run, and end as ``outcome`` says."""
        self.runs += 1
        if isinstance(self.outcome, Exception):
            raise self.outcome
        return self.outcome

    async def after(self, seconds):
        """Return the number of runs so far, and the open trouble."""
        self.now += seconds
        await self.schedule.step()
        (report,) = INTERNAL_PROBLEMS.reports()
        return self.runs, None if report.is_over else report.detail


async def test_a_restart_keeps_the_schedule_and_catches_up_once(tmp_path):
    world = World(tmp_path)
    assert await world.after(0) == (1, None)
    world.restart()
    assert await world.after(DAY - 1) == (1, None)
    assert await world.after(1) == (2, None)
    world.restart()
    assert await world.after(5 * DAY) == (3, None)
    assert await world.after(10) == (3, None)
    world.configure("/elsewhere")
    assert await world.after(10) == (4, None)
    assert await world.after(-3 * DAY) == (5, None)


async def test_a_failure_is_a_trouble_until_a_backup_succeeds(tmp_path):
    world = World(tmp_path)
    world.outcome = Outcome(problem="no space")
    assert await world.after(0) == (1, "no space")
    assert await world.after(599) == (1, "no space")
    world.outcome = OSError("too many open files")
    assert await world.after(1) == (2, "the backup could not be started: too many open files")
    world.outcome = Outcome("somewhere", "cannot delete")
    assert await world.after(600) == (3, "cannot delete")
    world.restart()
    assert await world.after(600) == (3, "cannot delete")
    world.outcome = Outcome("somewhere")
    assert await world.after(DAY) == (4, None)


def test_only_older_scheduled_backups_of_the_same_ledger_expire():
    own = [backup_name("aa", day * DAY, scheduled=True) for day in range(5)]
    others = [backup_name("bb", 0, scheduled=True), backup_name("aa", 0, scheduled=False), "notes.txt", f"{own[0]}.gpg"]
    assert set(expired([*own, *others], own[4], keep=2)) == set(own[:3])
    assert set(expired(own, own[0], keep=1)) == set(own[1:])  # after the clock was set back


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("{to: 'gs://bucket'}", "s3://BUCKET/PREFIX"),
        ("{to: backups, every: 24}", "less than a minute"),
        ("{to: backups, every: often}", "not a duration"),
        ("{to: backups, keep: 0}", "keep"),
        ("{to: backups, region: eu-west-1}", "belong to a bucket"),
        ("{to: backups, evry: 1d}", "every"),
    ],
)
def test_wrong_settings_are_refused_with_their_line(text, message):
    with pytest.raises(ConfigError, match=f"fivenines.yaml:1: .*{message}"):
        parse(f"backup: {text}", "fivenines.yaml")


@pytest.fixture
def credentials(monkeypatch):
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_EC2_METADATA_DISABLED"):
        monkeypatch.setenv(name, "true")
    for name in ("AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"):
        monkeypatch.delenv(name, raising=False)


@pytest.mark.usefixtures("credentials")
def test_a_bucket_at_aws_is_asked_for_its_region(monkeypatch):
    monkeypatch.setattr(fs, "resolve_s3_region", {"backups": "eu-north-1"}.__getitem__)
    assert connect_to_bucket("s3://backups/fivenines").region == "eu-north-1"
    assert connect_to_bucket("s3://other", region="eu-west-1").region == "eu-west-1"


@pytest.mark.slow
@pytest.mark.usefixtures("credentials")
async def test_the_child_process_writes_to_a_bucket_and_prunes(fivenines, original, empty, monkeypatch):
    with s3_server("127.77.9.1") as endpoint:
        s3 = boto3.client("s3", endpoint_url=endpoint, region_name="us-east-1")
        with (original / "fivenines.yaml").open("a") as file:
            file.write(f"backup: {{to: s3://backups/monitor, keep: 1, endpoint_url: '{endpoint}'}}\n")
        assert "bucket" in fivenines(original, "backup", status=2).stderr
        s3.create_bucket(Bucket="backups")
        fivenines(original, "backup")
        (manual,) = (entry["Key"] for entry in s3.list_objects_v2(Bucket="backups")["Contents"])
        old = f"monitor/{backup_name(manual.split('-')[1], 0, scheduled=True)}"
        s3.put_object(Bucket="backups", Key=old, Body=b"old")
        config = load(None)

        outcome = await run_job(config)

        assert outcome.problem is None
        keys = {entry["Key"] for entry in s3.list_objects_v2(Bucket="backups")["Contents"]} - {"monitor/"}
        assert keys == {manual, outcome.address.removeprefix("s3://backups/")}
        assert "overdue" in (await run_job(config, timeout_seconds=0)).problem
        monkeypatch.setenv("AWS_ENDPOINT_URL", endpoint)
        assert "does not exist" in fivenines(empty, "restore", "s3://backups/none.tar.gz", status=2).stderr
        assert outcome.address in fivenines(empty, "restore", "s3://backups/monitor").stdout
        fivenines(empty, "ledger", "verify")


@pytest.mark.parametrize("backup", ["{to: '${MISSING}'}", "{to: /backups, keep: '${MISSING}'}"])
async def test_a_collector_without_a_variable_of_the_backup_runs_and_opens_a_ticket(tmp_path, backup):
    world = World(tmp_path)
    world.config = parse(f"state_dir: {tmp_path}\nbackup: {backup}", "fivenines.yaml", Purpose(("collector",)))
    runs, trouble = await world.after(DAY)
    assert runs == 0
    assert "the variable MISSING is not set" in trouble
