"""A certificate that ends soon is a ticket: whoever it belongs to has time, and its service has answered everybody."""

from dataclasses import replace

import numpy as np

from cfa.config import CfaConfig
from cfa.detectors.rules.expiring_certificates import RENEWED_SUCCESSES, CertificateExpiryDetector
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import IncidentEvent
from fivenines_core.wire.observation import Outcome, Vantage
from fivenines_core.wire.series import FeedEntry, Reading
from tests.cfa.services import failure, series
from tests.cfa.world import START

ENDS = "ends at 2027-01-09 12:00 UTC"


def answered(second: int, *, ends: str | None, check: str = "shop-tls", service: str = "shop") -> FeedEntry:
    """One success of a check; ``ends``: what it warns of."""
    one = series("az1-canary-1", service, check, "az1")
    warning = replace(
        failure(START + second, one), outcome=Outcome.SUCCESS, reason="certificate_expires_soon", detail=ends
    )
    reading = Reading(
        series=one, at=int(START) + second, counts={Outcome.SUCCESS: 1}, failures=() if ends is None else (warning,)
    )
    return FeedEntry(
        cursor=second + 1,
        received_at=START + second + 0.5,
        host=one.host,
        zone="az1",
        vantage=Vantage.CANARY,
        readings=(reading,),
    )


def renewed(judgement: Evaluator, second: int, **which: str) -> list[IncidentEvent]:
    """What is told while a check finds nothing to warn of any more."""
    return [
        event for n in range(RENEWED_SUCCESSES) for event in judgement.step(answered(second + n, ends=None, **which))
    ]


def test_it_is_one_ticket_from_the_first_warning_to_the_renewal_and_the_service_is_at_100_percent() -> None:
    """Also over a restart, and while only some of the name's addresses have the new certificate."""
    judgement = Evaluator(CfaConfig())
    (opened,) = judgement.step(answered(0, ends=ENDS))
    assert (opened.event, opened.notify, opened.incident.severity) == ("opened", None, "ticket")
    assert opened.incident.scope == {"service": "shop"}
    assert "shop-tls" in opened.incident.summary
    assert ENDS in opened.incident.summary
    judgement = Evaluator.restore(CfaConfig(), judgement.snapshot())
    for second in range(1, 60):
        assert judgement.step(answered(second, ends=None if second % 3 else ENDS)) == []
    good, bad, excluded = np.moveaxis(judgement.statistics.windows.sums, -1, 0)[:3]
    assert good.max() == 60
    assert not bad.any()
    assert not excluded.any()
    (closed,) = renewed(judgement, 60)
    assert (closed.event, closed.notify) == ("closed", None)


def test_a_second_certificate_is_news_of_the_same_ticket_and_a_closed_one_stays_closed() -> None:
    judgement = Evaluator(CfaConfig())
    (opened,) = judgement.step(answered(0, ends=ENDS))
    (more,) = judgement.step(answered(1, ends=ENDS, check="mail-tls", service="mail"))
    assert (more.event, more.incident.id, more.incident.blast_radius.tables) == (
        "updated",
        opened.incident.id,
        ("mail", "shop"),
    )
    (fewer,) = renewed(judgement, 2)
    assert "shop" not in fewer.incident.summary
    assert [one.event for one in judgement._resolve(opened.incident.id)] == ["closed"]
    assert judgement.step(answered(30, ends=ENDS, check="mail-tls", service="mail")) == []


def test_a_check_that_is_asked_no_more_keeps_no_ticket_open() -> None:
    judgement = Evaluator(CfaConfig())
    judgement.step(answered(0, ends=ENDS))
    later = answered(int(CertificateExpiryDetector.forget_seconds) + 1, ends=None, check="another")
    closed = [event.incident for event in judgement.step(later) if event.event == "closed"]
    assert {"service": "shop"} in [one.scope for one in closed]
