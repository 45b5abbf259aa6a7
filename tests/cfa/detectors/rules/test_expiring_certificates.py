"""A certificate that expires soon opens a ticket and does not count as an outage."""

from collections.abc import Iterable

import numpy as np
import pytest

from cfa.config import CfaConfig
from cfa.detectors.rules.expiring_certificates import RENEWED_SUCCESSES, CertificateExpiryDetector, CertificateWarning
from cfa.engine.evaluator import Evaluator
from cfa.incidents.actions import RESOLVED
from cfa.incidents.incident import IncidentEvent
from fivenines_core.wire.series import FeedEntry
from tests.cfa.detectors.checks.story import Story
from tests.cfa.detectors.rules.certificate_samples import answered
from tests.cfa.on_call import messages

ENDS = "ends at 2027-01-09 12:00 UTC"


def renewed(evaluator: Evaluator, second: int, **which: str) -> list[IncidentEvent]:
    """Return the events of just enough successes without a warning."""
    seconds = (second + 8 * n for n in range(RENEWED_SUCCESSES))
    return certificate_events(evaluator, (answered(at, ends=None, **which) for at in seconds))


def certificate_events(evaluator: Evaluator, entries: Iterable[FeedEntry]) -> list[IncidentEvent]:
    return [event for entry in entries for event in evaluator.step(entry) if "certificates" in event.incident.id]


def test_one_ticket_lasts_from_the_first_warning_to_the_renewal_and_costs_no_availability() -> None:
    """Also over a restart, and while only some of the name's addresses have the new certificate."""
    evaluator = Evaluator(CfaConfig())
    (opened,) = evaluator.step(answered(0, ends=ENDS))
    assert (opened.event, opened.incident.severity) == ("opened", "ticket")
    assert opened.incident.scope == {"service": "shop"}
    assert "shop-tls" in opened.incident.summary
    assert ENDS in opened.incident.summary
    evaluator = Evaluator.restore(CfaConfig(), evaluator.snapshot())
    for second in range(1, 60):
        assert evaluator.step(answered(second, ends=None if second % 3 else ENDS)) == []
    good, bad, excluded = np.moveaxis(evaluator.statistics.windows.sums, -1, 0)[:3]
    assert good.max() == 60
    assert not bad.any()
    assert not excluded.any()
    (closed,) = renewed(evaluator, 60)
    assert (closed.event, messages([opened, closed])) == ("closed", [])


def test_a_services_second_certificate_updates_its_ticket_and_a_closed_one_stays_closed() -> None:
    evaluator = Evaluator(CfaConfig())
    (opened,) = evaluator.step(answered(0, ends=ENDS))
    (other,) = evaluator.step(answered(0, ends=ENDS, check="mail-tls", service="mail"))
    (more,) = evaluator.step(answered(1, ends=ENDS, check="cart-tls"))
    assert (other.event, more.event, more.incident.id) == ("opened", "updated", opened.incident.id)
    (fewer,) = renewed(evaluator, 2)
    assert fewer.incident.blast_radius.checks == ("cart-tls",)
    assert [one.event for one in evaluator._resolve(opened.incident.id, RESOLVED)] == ["closed"]
    assert evaluator.step(answered(160, ends=ENDS, check="cart-tls")) == []


def test_each_team_is_notified_only_of_its_own_service_and_not_while_that_is_muted() -> None:
    names = ("shop", "mail", "blog")
    hooks = [{"name": n, "kind": "webhook", "url": f"http://{n}.test/", "severities": ["ticket"]} for n in names]
    routes = [{"tables": [name], "to": [name]} for name in names]
    story = Story({name: {} for name in names}, cfa={"destinations": hooks, "routes": routes})
    story.maintain("blog", 3_600)
    story.deliver("az1", [answered(0, ends=ENDS, check=name, service=name).readings[0] for name in names])
    story.restart()
    story.run(160, lambda probe: False if probe.service == "shop" else None, step=4)
    received = [
        [(sent.incident.state, *sent.incident.blast_radius.resources) for sent in story.to(name)] for name in names
    ]
    assert received == [[("open", "shop"), ("closed", "shop")], [("open", "mail")], []]


def test_a_shared_ticket_of_an_earlier_release_keeps_its_services(monkeypatch) -> None:
    evaluator, mail = Evaluator(CfaConfig()), {"check": "mail-tls", "service": "mail"}
    with monkeypatch.context() as earlier:
        earlier.setattr(CertificateWarning, "owner", "")
        opened, _ = certificate_events(evaluator, [answered(0, ends=ENDS), answered(1, ends=ENDS, **mail)])
    evaluator = Evaluator.restore(CfaConfig(), evaluator.snapshot())
    events = renewed(evaluator, 2) + renewed(evaluator, 160, **mail)
    assert [event.event for event in events] == ["updated", "closed"]
    assert {event.incident.id for event in events} == {opened.incident.id}


def test_a_check_that_no_longer_runs_keeps_no_ticket_open() -> None:
    evaluator = Evaluator(CfaConfig())
    evaluator.step(answered(0, ends=ENDS))
    later = answered(int(CertificateExpiryDetector.forget_seconds) + 1, ends=None, check="another")
    closed = [event.incident for event in evaluator.step(later) if event.event == "closed"]
    assert {"service": "shop"} in [one.scope for one in closed]


@pytest.mark.parametrize(("every", "closes_after"), [(2, 150), (60, 1200)])
def test_the_ticket_stays_open_between_repeated_warnings_and_closes_after_renewal(every, closes_after) -> None:
    evaluator = Evaluator(CfaConfig())
    expiring = (answered(at, ends=None if at % 60 else ENDS) for at in range(0, 181, every))
    assert [event.event for event in certificate_events(evaluator, expiring)] == ["opened"]
    quiet = (answered(180 + at, ends=None) for at in range(every, closes_after, every))
    assert certificate_events(evaluator, quiet) == []
    (closed,) = certificate_events(evaluator, [answered(180 + closes_after, ends=None)])
    assert closed.event == "closed"


def test_addresses_with_different_certificates_do_not_update_the_ticket_in_turn() -> None:
    evaluator, later = Evaluator(CfaConfig()), "ends at 2027-01-11 12:00 UTC"
    both = (answered(at, ends=later if at % 60 else ENDS) for at in range(0, 300, 30))
    assert [event.event for event in certificate_events(evaluator, both)] == ["opened"]
    (update,) = certificate_events(evaluator, (answered(at, ends=later) for at in range(300, 1000, 30)))
    assert update.event == "updated"
    assert later in update.incident.summary


def test_a_check_that_moves_to_another_service_is_not_renewed() -> None:
    entries = [answered(0, ends=ENDS), answered(1, ends=ENDS, service="mail")]
    _, closed, opened = certificate_events(Evaluator(CfaConfig()), entries)
    assert (closed.reason, opened.incident.scope) == ("no_recent_results", {"service": "mail"})
