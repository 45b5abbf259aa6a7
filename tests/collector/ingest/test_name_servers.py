"""A canary on another machine tells the collector of its silent name servers."""

from collector.ingest.name_servers import CanaryNameServers
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.io.name_servers import report_silence
from fivenines_core.wire.canary_report import CanaryReport
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.series import Health


def batch(**fields):
    report = CanaryReport(version="1", digest="", checks=1, **fields)
    health = Health(host="paris-1", zone="paris", at=0.0, untrusted=False, report=report)
    return Batch(host="paris-1", zone="paris", boot="b", sequence=1, sent_at=0.0, health=health)


def problems():
    return [(each.component, each.detail) for each in INTERNAL_PROBLEMS.reports() if not each.is_over]


def test_the_problem_follows_the_canarys_reports():
    canaries = CanaryNameServers()
    canaries.record_batch(batch(machine="edge", silent_name_servers=("10.0.0.2",)))
    assert problems() == [("machine edge", "no answer from 10.0.0.2")]
    canaries.record_batch(batch(machine="edge"))
    assert problems() == []


def test_a_canary_that_notices_nothing_does_not_end_the_problem_of_its_machine():
    canaries = CanaryNameServers()
    canaries.record_batch(batch(machine="centre"))
    report_silence("centre", ("10.0.0.2",))
    canaries.record_batch(batch(machine="centre"))
    assert problems() == [("machine centre", "no answer from 10.0.0.2")]


def test_a_first_report_without_silent_name_servers_is_no_problem():
    CanaryNameServers().record_batch(batch(machine="edge"))
    assert problems() == []
